#include "lib/nodes/undo_list.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace quorumlock::nodes {
namespace {

using namespace std::chrono_literals;
using ::testing::UnorderedElementsAre;

Instant at(Nanos since) { return Instant{since}; }

std::vector<std::string> due(UndoList& undos, Instant now) {
    std::vector<std::string> names;
    undos.take_due(now, [&](const auto& undo) { names.emplace_back(undo.resource.view()); });
    return names;
}

TEST(UndoList, hands_out_what_is_due_and_forgets_it) {
    UndoList undos;
    undos.add("a", Token{}, 1s, {}, at(10s));
    undos.add("b", Token{}, 1s, {}, at(30s));
    undos.add("c", Token{}, 1s, {}, at(20s));
    EXPECT_EQ(undos.next_event(true), at(10s));
    EXPECT_EQ(undos.next_event(false), std::nullopt) << "nothing can be done without a connection";
    EXPECT_THAT(due(undos, at(20s)), UnorderedElementsAre("a", "c"));
    EXPECT_EQ(undos.size(), 1u);
    EXPECT_EQ(undos.next_event(true), at(30s));
}

TEST(UndoList, a_new_connection_makes_all_due_and_gives_each_an_end) {
    UndoList undos;
    undos.add("a", Token{}, 16s, {}, Instant::max());
    UndoPlan ends_sooner;
    ends_sooner.until = at(101s);
    undos.add("b", Token{}, 16s, ends_sooner, Instant::max());
    EXPECT_TRUE(due(undos, at(100s)).empty());
    undos.on_ready(at(100s), Former::killed);
    EXPECT_EQ(undos.next_event(false), at(101s));
    undos.drop_ended(at(101s));
    EXPECT_EQ(undos.next_event(false), at(118s)) << "ttl, a sixteenth of it, and a second";
    EXPECT_THAT(due(undos, at(101s)), UnorderedElementsAre("a"));
    EXPECT_TRUE(undos.empty());
    EXPECT_EQ(undos.next_event(true), std::nullopt);
}

TEST(UndoList, what_is_sure_is_done_when_answered_once) {
    UndoPlan plan;
    EXPECT_EQ(plan.next_repetition(10s), std::nullopt);
}

TEST(UndoList, what_is_unsure_is_repeated_at_1_s_and_at_ttl) {
    // Rule N6
    UndoPlan plan{Instant::max(), at(100s), true, 0};
    EXPECT_EQ(plan.next_repetition(10s), at(101s));
    EXPECT_EQ(plan.next_repetition(10s), at(110s));
    EXPECT_EQ(plan.next_repetition(10s), std::nullopt);
    UndoPlan brief{Instant::max(), at(100s), true, 0};
    EXPECT_EQ(brief.next_repetition(50ms), at(100s) + 50ms);
    EXPECT_EQ(brief.next_repetition(50ms), at(101s));
    EXPECT_EQ(brief.next_repetition(50ms), std::nullopt);
}

TEST(UndoList, what_is_unsure_is_of_use_until_what_its_last_repetition_meets_has_ended) {
    // Rule N6
    const UndoPlan sure, unsure{Instant::max(), at(100s), true, 0};
    EXPECT_EQ(sure.end(at(105s), 10s), lease_end(at(105s), 10s));
    EXPECT_EQ(unsure.end(at(105s), 10s), lease_end(at(110s), 10s));
    EXPECT_EQ(unsure.end(at(105s), 50ms), lease_end(at(105s), 50ms));
    EXPECT_EQ(unsure.end(at(100s), 50ms), lease_end(at(101s), 50ms));
}

TEST(UndoList, an_unsure_connection_begins_the_repetitions_anew) {
    UndoList undos;
    undos.add("a", Token{}, 10s, {Instant::max(), at(1s), true, 2}, at(5s));
    undos.add_unanswered(Token{}, 10s);
    undos.on_ready(at(100s), Former::unsure);
    undos.take_due(at(100s), [](const UndoList::Undo& undo) {
        EXPECT_TRUE(undo.plan.unsure);
        EXPECT_EQ(undo.plan.times, 0);
        EXPECT_EQ(undo.plan.answers_since, at(100s));
        EXPECT_EQ(undo.plan.until, lease_end(at(110s), 10s)) << "of what its last repetition meets";
    });
}

TEST(UndoList, a_killed_connection_says_nothing_of_an_unsure_one_before_it) {
    UndoList undos;
    const UndoPlan unsure{at(300s), at(90s), true, 1};
    undos.add("waits", Token{}, 200s, unsure, at(290s));
    undos.add("was on its way", Token{}, 200s, unsure, Instant::max());
    undos.on_ready(at(100s), Former::killed);
    EXPECT_EQ(due(undos, at(100s)), std::vector<std::string>{"was on its way"});
    undos.take_due(at(290s), [](const UndoList::Undo& undo) {
        EXPECT_EQ(undo.resource.view(), "waits");
        EXPECT_TRUE(undo.plan.unsure);
        EXPECT_EQ(undo.plan.times, 1);
        EXPECT_EQ(undo.plan.until, at(300s));
    });
    EXPECT_TRUE(undos.empty());
}

TEST(UndoList, another_process_has_nothing_of_any_connection) {
    UndoList undos;
    undos.add("a", Token{}, 200s, {at(300s), at(90s), true, 1}, at(290s));
    undos.on_ready(at(100s), Former::replaced);
    undos.take_due(at(100s), [](const UndoList::Undo& undo) { EXPECT_FALSE(undo.plan.unsure); });
    EXPECT_TRUE(undos.empty());
}

Token token(char digit) {
    Token token;
    token.hex.fill(digit);
    return token;
}

// Some undos may be overtaken by an acquire that a broken connection still carries: rule N6.

TEST(UndoList, knows_what_an_unkillable_connection_carried_and_for_how_long) {
    UndoList undos;
    undos.add_unanswered(token('a'), 10s);
    undos.add_unanswered(token('b'), 20ms);
    EXPECT_TRUE(undos.needs_kill());
    undos.on_ready(at(100s), Former::unsure);
    EXPECT_FALSE(undos.needs_kill());
    EXPECT_TRUE(undos.plan_for(token('a'), at(110s) - 1ns).unsure);
    EXPECT_EQ(undos.plan_for(token('a'), at(105s)).answers_since, at(100s));
    EXPECT_FALSE(undos.plan_for(token('a'), at(110s)).unsure);
    EXPECT_TRUE(undos.plan_for(token('b'), at(101s) - 1ns).unsure) << "a second at least";
    EXPECT_FALSE(undos.plan_for(token('b'), at(101s)).unsure);
    EXPECT_FALSE(undos.plan_for(token('c'), at(100s)).unsure);
}

TEST(UndoList, a_kill_ends_what_the_last_connection_carried_and_no_more) {
    UndoList undos;
    undos.add_unanswered(token('a'), 10s);
    undos.on_ready(at(100s), Former::unsure);
    undos.add_unanswered(token('b'), 10s);
    EXPECT_TRUE(undos.needs_kill());
    undos.on_ready(at(101s), Former::killed);
    EXPECT_FALSE(undos.needs_kill());
    EXPECT_TRUE(undos.plan_for(token('a'), at(105s)).unsure);
    EXPECT_FALSE(undos.plan_for(token('b'), at(105s)).unsure);
}

TEST(UndoList, a_restart_ends_what_all_connections_carried) {
    UndoList undos;
    undos.add_unanswered(token('a'), 10s);
    undos.on_ready(at(100s), Former::unsure);
    undos.add_unanswered(token('b'), 10s);
    undos.on_ready(at(101s), Former::replaced);
    EXPECT_FALSE(undos.plan_for(token('a'), at(105s)).unsure);
    EXPECT_FALSE(undos.plan_for(token('b'), at(105s)).unsure);
}

TEST(UndoList, an_undo_that_waited_for_a_killed_connection_is_repeated_for_an_earlier_one) {
    UndoList undos;
    undos.add_unanswered(token('a'), 10s);
    undos.on_ready(at(100s), Former::unsure);
    undos.add("a", token('a'), 10s);
    undos.on_ready(at(101s), Former::killed);
    undos.take_due(at(101s), [](const UndoList::Undo& undo) { EXPECT_TRUE(undo.plan.unsure); });
    EXPECT_TRUE(undos.empty());
}

TEST(UndoList, a_second_unsure_connection_does_not_prolong_the_first) {
    UndoList undos;
    undos.add_unanswered(token('a'), 10s);
    undos.on_ready(at(100s), Former::unsure);
    undos.on_ready(at(105s), Former::unsure);
    EXPECT_TRUE(undos.plan_for(token('a'), at(109s)).unsure);
    EXPECT_FALSE(undos.plan_for(token('a'), at(110s)).unsure);
}

}  // namespace
}  // namespace quorumlock::nodes
