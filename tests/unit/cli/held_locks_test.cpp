#include "tools/cli/locks/held_locks.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include <quorumlock/token.h>

#include "tools/cli/locks/locks_table.h"

namespace quorumlock::cli {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr Instant kSeenAt{1000s};
constexpr Nanos kSeenWall = 1'766'120'012s;
const std::string kAnn = std::string(32, 'a') + " 1766120000 host1, pid 1 (ann)";
const std::string kBob = std::string(32, 'b') + " 1766120010 host2, pid 2 (bob)";

/// A lock on five servers. Servers without a key in `keys` have nothing.
nodes::FoundLock on(std::vector<nodes::LockKey> keys) {
    keys.resize(5);
    return {std::move(keys), kSeenAt};
}
std::vector<HeldLock> listed(const nodes::FoundLocks& found, const LockFilter& filter = {}) {
    return held_locks(found, kSeenAt, kSeenWall, filter);
}

TEST(HeldLocks, a_majority_holds_with_its_number_and_until_it_is_none) {
    nodes::FoundLocks found;
    found.by_name["r"] = on({{kAnn, kSeenAt + 9s, 7},
                             {kAnn, kSeenAt + 7s, 7},
                             {kAnn, kSeenAt + 5s, 7},
                             {kAnn, kSeenAt + 3s, 9},
                             {kBob, kSeenAt + 30s, 8}});
    const auto locks = listed(found);
    ASSERT_EQ(locks.size(), 1U);
    EXPECT_TRUE(locks[0].held);
    EXPECT_EQ(locks[0].seen.held_by, "host1, pid 1 (ann)");
    EXPECT_EQ(locks[0].seen.held_for, 12s);
    EXPECT_EQ(locks[0].seen.votes, 4);
    EXPECT_EQ(locks[0].seen.remaining, 5s);
    EXPECT_EQ(locks[0].last_fence, 7U) << "the third of 9, 8, 7, 7, 7";
    EXPECT_THAT(locks_table(locks, 9, 5, 0),
                HasSubstr("host1, pid 1 (ann)  12 s      ?        5 s        "
                          "4 of 5  7\n"));
}

TEST(HeldLocks, no_holder_so_far_has_more_than_the_last_number_whatever_server_is_lost) {
    const auto last = [](std::vector<std::uint64_t> counters) {
        nodes::FoundLocks found;
        std::vector<nodes::LockKey> keys;
        for (const std::uint64_t counter : counters) keys.push_back({kAnn, {}, counter});
        found.by_name["r"] = on(std::move(keys));
        return listed(found).at(0).last_fence;
    };
    // Three servers have reached the holder's number, 5. The counters of two are already higher.
    EXPECT_EQ(last({5, 5, 5, 8, 9}), 5U);
    EXPECT_EQ(last({5, 5, 5, 3, 4}), 5U);
    EXPECT_EQ(last({0, 5, 5, 3, 4}), 5U);
    EXPECT_EQ(last({0, 0, 5, 3, 4}), 5U);
    EXPECT_EQ(last({0, 0, 0, 3, 4}), 0U) << "it may have been any";
}

TEST(HeldLocks, a_minority_is_shown_when_asked_for_and_may_hold_if_servers_are_unresponsive) {
    nodes::FoundLocks found;
    found.by_name["r"] =
        on({{kAnn, kSeenAt + 9s, 7}, {kBob, kSeenAt + 9s, 8}, {kBob, kSeenAt + 9s, 8}});
    EXPECT_TRUE(listed(found).empty());
    const auto locks = listed(found, {.minorities = true});
    ASSERT_EQ(locks.size(), 2U);
    EXPECT_FALSE(locks[0].held || locks[1].held);
    EXPECT_THAT(locks_table(locks, 9, 5, 0), HasSubstr("2 of 5, left over  8\n"));
    const std::string one_unresponsive = locks_table(locks, 9, 5, 1);
    EXPECT_THAT(one_unresponsive, HasSubstr("1 of 5, left over "));
    EXPECT_THAT(one_unresponsive, HasSubstr("2 of 5, perhaps held "));
}

TEST(HeldLocks, are_filtered_by_holder_and_time) {
    nodes::FoundLocks found;
    for (const auto& [name, value] : {std::pair("x", kAnn), std::pair("y", kBob)}) {
        found.by_name[name] = on({{value, {}, 1}, {value, {}, 1}, {value, {}, 1}});
    }
    EXPECT_EQ(listed(found).size(), 2U);
    ASSERT_EQ(listed(found, {.holder = "(bob"}).size(), 1U);
    EXPECT_EQ(listed(found, {.holder = "(bob"})[0].name, "y");
    ASSERT_EQ(listed(found, {.longer_than = 11s}).size(), 1U);
    EXPECT_EQ(listed(found, {.longer_than = 11s})[0].name, "x");
    EXPECT_TRUE(listed(found, {.longer_than = 12s}).empty());
}

TEST(HeldLocks, without_a_label_the_counter_limits_the_age) {
    const auto locks = [](std::int64_t counter, const LockFilter& filter) {
        const nodes::LockKey key{std::string(32, 'c'), {}, static_cast<std::uint64_t>(counter)};
        nodes::FoundLocks found;
        // A waiter has just counted on a server that the holder lacks.
        found.by_name["r"] = on({key, key, key, {"", {}, kSeenWall / 1us}});
        return listed(found, filter);
    };
    constexpr std::int64_t kTenMinutesOld = (kSeenWall - 10min) / 1us;
    // The counter may be that of an earlier holder, so it can only rule a lock out.
    EXPECT_EQ(locks(kTenMinutesOld, {.longer_than = 8min}).at(0).doubt, Doubt::age);
    EXPECT_EQ(locks(kTenMinutesOld, {.longer_than = 570s}).at(0).doubt, Doubt::age);
    EXPECT_TRUE(locks(kTenMinutesOld, {.longer_than = 10min}).empty());
    EXPECT_EQ(locks(kTenMinutesOld, {.holder = "ann"}).at(0).doubt, Doubt::holder);
    for (const std::int64_t no_time : {std::int64_t{0}, std::int64_t{7}, 2 * kTenMinutesOld}) {
        EXPECT_EQ(locks(no_time, {.longer_than = 1h}).at(0).doubt, Doubt::age);
    }
}

TEST(HeldLocks, an_old_reader_is_found_among_new_ones) {
    const std::string old = std::string(32, 'a').replace(0, 1, "g");
    const std::string young = std::string(32, 'b').replace(0, 1, "g");
    const std::string expired = std::string(32, 'c').replace(0, 1, "g");
    const nodes::LockKey shared{std::string(kReaders.view()) + " readers", kSeenAt + 9s, 7};
    const nodes::SetCopy set{true,
                             {{old + " 1766120000 host1", -3},
                              {young + " 1766120011", -2},
                              {expired + " 1766110000 host3", -1},
                              {expired, 500},
                              {old, 5000},
                              {young, 10'000},
                              {"~", 10'000}}};
    nodes::FoundLocks found;
    // The young reader has missed the third server.
    found.by_name["r"] = on({shared, shared, {old + " readers 1766120000 host1", kSeenAt + 4s, 7}});
    found.sets[{nodes::SetKind::readers, "r"}].copies = {set, set, {}, {}, {}};
    const auto locks = listed(found, {.longer_than = 5s});
    ASSERT_EQ(locks.size(), 1U);
    EXPECT_EQ(locks[0].readers, 2U);
    ASSERT_EQ(locks[0].holders.size(), 1U);
    EXPECT_EQ(locks[0].holders[0].who, "host1");
    EXPECT_EQ(locks[0].holders[0].remaining, 4s);
}

TEST(HeldLocks, as_json_have_no_tokens) {
    nodes::FoundLocks found;
    found.by_name["r"] = on({{kAnn, kSeenAt + 9s, 7}, {kAnn, kSeenAt + 9s, 7}, {kAnn, {}, 7}});
    const auto json = locks_json(listed(found), 9);
    EXPECT_EQ(
        json.dump(),
        R"json([{"resource":"r","held":true,"held_by":"host1, pid 1 (ann)","label":"ann",)json"
        R"json("held_for_ms":12000.0,"remaining_ms":9000.0,"votes":3,"last_fence":7}])json");
    EXPECT_TRUE(locks_json(listed(found), 0).empty());
}

TEST(HeldLocks, a_name_cannot_tear_the_table_apart) {
    nodes::FoundLocks found;
    found.by_name["a\n" + std::string(4000, 'x')] =
        on({{kAnn, {}, 1}, {kAnn, {}, 1}, {kAnn, {}, 1}});
    const std::string table = locks_table(listed(found), 9, 5, 0);
    EXPECT_THAT(table, HasSubstr("\na\\x0axxx"));
    EXPECT_THAT(table, HasSubstr("xxx...  host1"));
    EXPECT_LT(table.size(), 500U);
}

}  // namespace
}  // namespace quorumlock::cli
