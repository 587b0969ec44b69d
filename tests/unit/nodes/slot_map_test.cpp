// Who owns a slot, whom a member replaces, and when the map is asked for. Rules G1 and N15.
#include "lib/nodes/redis/cluster/slot_map.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace quorumlock::nodes {
namespace {

class SlotMapTest : public ::testing::Test {
  protected:
    using Predecessor = SlotMap::Predecessor;
    using State = SlotMap::State;
    static constexpr std::size_t kLast = kClusterSlots - 1;

    explicit SlotMapTest(bool follows_promotions = true) : map(follows_promotions) {}

    std::vector<SlotMap::Change> show(const std::vector<SlotMap::Range>& ranges,
                                      bool may_be_stale = false) {
        return map.on_map(ranges, may_be_stale);
    }
    Predecessor of_former_replica(int member, bool has_known_owners = false) const {
        return map.predecessor(member, {.has_history = true, .has_known_owners = has_known_owners});
    }
    static auto is_change(int member, bool had_no_slots, bool has_new_last_slot) {
        return ::testing::FieldsAre(member, had_no_slots, has_new_last_slot);
    }

    SlotMap map;
    const int a = map.add_member(), b = map.add_member(), c = map.add_member();
};

TEST_F(SlotMapTest, a_map_replaces_all_owners_and_may_leave_slots_without_one) {
    EXPECT_EQ(map.owner(0), SlotMap::kNobody);
    show({{0, 99, a}, {100, kLast, b}});
    EXPECT_EQ(map.owner(99), a);
    EXPECT_EQ(map.owner(kLast), b);
    show({{0, 49, c}, {100, kLast, b}});
    EXPECT_EQ(map.owner(49), c);
    EXPECT_EQ(map.owner(50), SlotMap::kNobody);
    EXPECT_FALSE(map.has_slots(a));
}

TEST_F(SlotMapTest, a_redirection_counts_until_the_next_map) {
    show({{0, kLast, a}});
    map.on_moved(7, b);
    EXPECT_EQ(map.owner(7), b);
    EXPECT_EQ(map.owner(8), a);
    EXPECT_TRUE(map.has_slots(b));
    show({{0, kLast, a}});
    EXPECT_EQ(map.owner(7), a);
    EXPECT_FALSE(map.has_slots(b));
}

TEST_F(SlotMapTest, reports_new_owners_and_new_last_slots) {
    using ::testing::ElementsAre;
    EXPECT_THAT(show({{0, 0, a}, {1, kLast, b}}),
                ElementsAre(is_change(a, true, true), is_change(b, true, true)));
    EXPECT_THAT(show({{0, 5, a}, {6, kLast, b}}),
                ElementsAre(is_change(a, false, true), is_change(b, false, false)));
    EXPECT_EQ(map.last_slot(a), 5U);
    map.on_moved(0, c);
    EXPECT_THAT(show({{0, 5, c}}), ElementsAre(is_change(c, false, true)));
    EXPECT_THAT(show({{0, 5, a}}), ElementsAre(is_change(a, true, false)));
}

TEST_F(SlotMapTest, is_asked_for_until_it_is_trusted_and_all_owners_serve) {
    map.suspect();
    EXPECT_EQ(map.state(), State::unknown);
    EXPECT_TRUE(map.needs_map(/*all_owners_serve=*/true));
    show({{0, kLast, a}}, /*may_be_stale=*/true);
    EXPECT_FALSE(map.needs_map(/*all_owners_serve=*/true));
    EXPECT_TRUE(map.needs_map(/*all_owners_serve=*/false));
    map.suspect();
    show({{0, kLast, a}}, /*may_be_stale=*/true);
    EXPECT_EQ(map.state(), State::suspect);
    EXPECT_TRUE(map.needs_map(/*all_owners_serve=*/true));
    show({{0, kLast, a}});
    EXPECT_EQ(map.state(), State::trusted);
}

TEST_F(SlotMapTest, a_successor_replaces_a_primary_only_if_that_was_used) {
    show({{0, kLast, a}});
    show({{0, kLast, b}});
    EXPECT_EQ(of_former_replica(b), Predecessor::none);
    map.on_admitted(b);
    show({{0, kLast, c}});
    EXPECT_EQ(of_former_replica(c), Predecessor::used);
    EXPECT_EQ(map.predecessor(c, {.has_history = false}), Predecessor::none);
}

TEST_F(SlotMapTest, a_successor_that_was_never_reached_and_a_gap_hide_no_predecessor) {
    show({{0, kLast, a}});
    map.on_admitted(a);
    show({{0, kLast, b}});
    show({});
    show({{0, kLast, c}});
    EXPECT_EQ(of_former_replica(c), Predecessor::used);
}

TEST_F(SlotMapTest, a_resharding_replaces_nobody) {
    show({{0, kLast, a}});
    map.on_admitted(a);
    show({{0, 99, b}, {100, kLast, a}});
    EXPECT_EQ(of_former_replica(b), Predecessor::none);
}

TEST_F(SlotMapTest, only_a_map_shows_whom_a_former_replica_replaces) {
    show({{0, kLast, a}});
    map.on_admitted(a);
    map.on_moved(7, b);
    EXPECT_EQ(of_former_replica(b), Predecessor::unknown);
    show({{0, kLast, a}});
    EXPECT_EQ(of_former_replica(b), Predecessor::unknown);
    EXPECT_EQ(of_former_replica(b, /*has_known_owners=*/true), Predecessor::none);
    show({{0, kLast, b}});
    EXPECT_EQ(of_former_replica(b), Predecessor::used);
}

class SlotMapWithoutPromotions : public SlotMapTest {
  protected:
    SlotMapWithoutPromotions() : SlotMapTest(/*follows_promotions=*/false) {}
};

TEST_F(SlotMapWithoutPromotions, knows_no_predecessors) {
    show({{0, kLast, a}});
    map.on_admitted(a);
    EXPECT_EQ(of_former_replica(b), Predecessor::none);
    show({{0, kLast, b}});
    EXPECT_EQ(of_former_replica(b), Predecessor::none);
}

}  // namespace
}  // namespace quorumlock::nodes
