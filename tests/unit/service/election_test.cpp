#include <quorumlock/election.h>

#include <sys/wait.h>
#include <unistd.h>

#include <optional>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

using ::testing::ElementsAre;

/// The events of a candidate, in order.
struct Candidate {
    explicit Candidate(ServiceWorld& world, Nanos ttl = 1s)
        : election(std::in_place, *world.locks, "jobs",
                   ElectionOptions{.ttl = ttl,
                                   .on_elected = [this](std::uint64_t) { say("elected"); },
                                   .on_lost = [this] { say("lost"); },
                                   .on_end =
                                       [this](const Error& why) {
                                           say("end: " + std::string(errc_name(why.code())));
                                       }}) {}
    void say(const std::string& word) {
        reported.push_back(word);
        if (word == resign_at) election->resign();
        if (word == destroy_at) election.reset();
    }
    std::vector<std::string> reported;
    std::string resign_at, destroy_at;
    std::optional<Election> election;
};

struct ElectionWorld : ServiceWorld {
    ElectionWorld() : ServiceWorld(3, {}, true) { open(); }
    void lose() {
        scripted.forget("jobs");
        env.advance(1s);
    }
};

TEST(Election, one_leads_until_it_resigns_and_the_next_has_a_larger_term) {
    ElectionWorld world;
    Candidate first(world);
    world.env.run();
    Candidate second(world);
    world.env.advance(10s);
    EXPECT_TRUE(first.election->leads());
    EXPECT_FALSE(second.election->leads());
    EXPECT_EQ(second.election->term(), 0U);
    const std::uint64_t term = first.election->term();
    EXPECT_GT(term, 0U);
    first.election->resign();
    EXPECT_FALSE(first.election->leads());
    world.env.advance(1s);
    EXPECT_GT(second.election->term(), term);
    EXPECT_THAT(first.reported, ElementsAre("elected"));
    EXPECT_THAT(second.reported, ElementsAre("elected"));
}

TEST(Election, a_leader_that_loses_the_lead_is_notified_and_takes_part_again) {
    ElectionWorld world;
    Candidate one(world);
    world.env.run();
    const std::uint64_t term = one.election->term();
    world.lose();
    EXPECT_THAT(one.reported, ElementsAre("elected", "lost", "elected"));
    EXPECT_GT(one.election->term(), term);
}

TEST(Election, a_lead_that_ended_too_early_is_not_reported) {
    ElectionWorld world;
    // The callback thread is busy when the lock is acquired.
    world.locks->acquire("other").then([&](auto) { world.env.skip(2s); });
    Candidate one(world);
    world.env.run();
    EXPECT_TRUE(one.election->leads());
    EXPECT_THAT(one.reported, ElementsAre("elected"));
    EXPECT_EQ(world.nodes[0]->count("acquire"), 3U) << "only the second lead was reported";
}

TEST(Election, waits_while_too_few_servers_reply) {
    ElectionWorld world;
    world.set_all(ScriptedNode::Mode::hang);
    Candidate one(world);
    world.env.advance(1h);
    EXPECT_TRUE(one.reported.empty());
    world.set_all(ScriptedNode::Mode::normal);
    world.env.advance(10s);
    EXPECT_THAT(one.reported, ElementsAre("elected"));
}

TEST(Election, may_be_ended_by_each_of_its_functions) {
    for (const char* word : {"elected", "lost"}) {
        for (const bool destroy : {false, true}) {
            SCOPED_TRACE(word);
            ElectionWorld world;
            Candidate one(world);
            (destroy ? one.destroy_at : one.resign_at) = word;
            world.env.run();
            world.lose();
            EXPECT_EQ(one.reported.back(), word);
            world.env.advance(10s);
            EXPECT_EQ(world.holding("jobs"), 0);
            EXPECT_EQ(one.reported.back(), word);
        }
    }
}

TEST(Election, ends_with_its_service) {
    ElectionWorld world;
    Candidate leader(world);
    world.env.run();
    Candidate waits(world);
    world.env.run();
    world.locks.reset();
    world.env.advance(10s);
    EXPECT_THAT(leader.reported, ElementsAre("elected", "lost", "end: closed"));
    EXPECT_THAT(waits.reported, ElementsAre("end: closed"));
    EXPECT_FALSE(leader.election->leads());
}

TEST(Election, ends_where_an_option_is_out_of_its_bounds) {
    ElectionWorld world;
    Candidate one(world, 1h);
    world.env.run();
    EXPECT_THAT(one.reported, ElementsAre("end: invalid_argument"));
}

TEST(Election, ends_where_no_lock_can_ever_be_acquired) {
    ElectionWorld world;
    world.env.random_fails = true;
    Candidate one(world);
    world.env.run();
    EXPECT_THAT(one.reported, ElementsAre("end: no_quorum"));
}

TEST(Election, a_forked_child_does_not_lead) {
    LockService locks = LockService::open("memory:").value();
    std::promise<void> elected;
    Election election(locks, "jobs", {.on_elected = [&](std::uint64_t) { elected.set_value(); }});
    elected.get_future().wait();
    ASSERT_TRUE(election.leads());
    const pid_t child = ::fork();
    if (child == 0) {
        const bool led = election.leads() || election.term() != 0;
        election.resign();
        ::_exit(led ? 1 : 0);
    }
    int status = -1;
    ASSERT_EQ(::waitpid(child, &status, 0), child);
    EXPECT_EQ(status, 0);
    EXPECT_TRUE(election.leads());
}

}  // namespace
}  // namespace quorumlock::testing
