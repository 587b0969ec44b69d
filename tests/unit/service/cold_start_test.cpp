// How a service uses the identities of its servers: first connections to servers that have just
// started, acquires that wait for the end of a quarantine, and one vote for each server. Rules G1
// and G2.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <quorumlock/observer.h>

#include "tests/support/handshake_world.h"

namespace quorumlock::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class Notices final : public Observer {
  public:
    void on_notice(const NoticeEvent& event) override { texts.emplace_back(event.resource); }
    void on_gauges(const Gauges& gauges) override { quarantined = gauges.quarantined; }
    std::vector<std::string> texts;
    std::size_t quarantined = 0;
};

class Identified : public ::testing::Test {
  protected:
    /// Quarantines last max_ttl, its drift and a second: 3022 ms.
    static constexpr Nanos kGuard = 3022ms;

    ServiceOptions with(RestartGuard guard) const {
        ServiceOptions options;
        options.restart_guard = guard;
        options.max_ttl = 2s;
        options.observer = notices;
        return options;
    }
    void start_all_now() {
        for (ReportedIdentity& server : world.servers) server.started = env.now();
    }
    void none_answers() {
        for (int i = 0; i < 3; ++i) {
            world.scripted[i].mode = ScriptedNode::Mode::fail;
            world.scripted[i].change(false, true);
        }
    }
    void start_now(int node) {
        world.servers[static_cast<std::size_t>(node)].started = env.now();
        world.scripted[node].mode = ScriptedNode::Mode::normal;
        world.meet(node);
    }
    void start_again(int node) {
        ReportedIdentity& server = world.servers[static_cast<std::size_t>(node)];
        server = {.run_id = server.run_id + "'", .started = env.now(), .restarted = true};
        world.meet(node);
    }
    Operation<Lock> acquire(Nanos wait) {
        auto operation = world.locks->acquire("r", {.ttl = 1s, .wait = wait});
        env.run();
        return operation;
    }

    const std::shared_ptr<Notices> notices = std::make_shared<Notices>();
    HandshakeWorld world;
    VirtualEnv& env = world.env;
};

// ---- a cold start ----

class ColdStart : public Identified, public ::testing::WithParamInterface<RestartGuard> {};

TEST_P(ColdStart, a_node_that_hangs_costs_a_second_if_it_may_be_older) {
    start_all_now();
    world.open(with(GetParam()));
    auto operation = world.locks->try_acquire("r", {.ttl = 1s});
    world.meet(0);
    world.meet(1);
    env.advance(99ms);
    EXPECT_FALSE(operation.done());
    env.advance(1ms);
    EXPECT_EQ(operation.done(), GetParam() == RestartGuard::off) << "the third one may be older";
    env.advance(900ms);
    ASSERT_TRUE(operation.done());
    EXPECT_EQ(operation.get().has_value(), GetParam() == RestartGuard::off) << "and have a lock";
}

TEST_P(ColdStart, new_servers_grant_at_once_and_without_a_warning_unless_strict) {
    start_all_now();
    world.open(with(GetParam()));
    world.meet_all();
    EXPECT_EQ(acquire(0s).get().has_value(), GetParam() != RestartGuard::strict);
    EXPECT_THAT(notices->texts, IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(, ColdStart,
                         ::testing::Values(RestartGuard::automatic, RestartGuard::strict,
                                           RestartGuard::off),
                         [](const auto& mode) {
                             return mode.param == RestartGuard::automatic ? "automatic"
                                    : mode.param == RestartGuard::strict  ? "strict"
                                                                          : "off";
                         });

TEST_F(Identified, a_minority_that_has_just_started_is_not_a_cold_start) {
    world.servers[1].started = env.now();
    world.open(with(RestartGuard::automatic));
    world.meet_all();
    EXPECT_THAT(notices->texts, IsEmpty());
    EXPECT_TRUE(acquire(0s).get());
    EXPECT_EQ(world.scripted[1].keys.count("r"), 0U) << "it is quarantined";
}

TEST_F(Identified, the_observer_knows_how_many_servers_are_quarantined) {
    world.open(with(RestartGuard::automatic));
    world.meet_all();
    EXPECT_EQ(notices->quarantined, 0U);
    start_again(1);
    env.run();
    EXPECT_EQ(notices->quarantined, 1U);
    env.advance(kGuard + 1s);
    EXPECT_EQ(notices->quarantined, 0U);
}

// Docker Compose, systemd and Kubernetes start applications and servers in any order.
TEST_F(Identified, servers_that_start_after_the_service_grant_at_once) {
    world.open(with(RestartGuard::automatic));
    none_answers();
    env.advance(10s);
    EXPECT_EQ(acquire(0s).get().error().code(), Errc::no_quorum);
    auto operation = acquire(10s);
    start_now(0);
    env.advance(1s);
    start_now(1);
    env.advance(500ms);
    EXPECT_FALSE(operation.done()) << "the third one may be older";
    const auto refused = acquire(0s).get();
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), HasSubstr("start the missing ones, or try again in"));
    start_now(2);
    env.advance(300ms);  // the longest pause between two tries
    ASSERT_TRUE(operation.done());
    const auto lock = operation.get();
    ASSERT_TRUE(lock);
    EXPECT_EQ(lock->votes(), 3);
    EXPECT_THAT(notices->texts, IsEmpty());
}

TEST_F(Identified, one_old_server_beside_young_ones_shows_that_they_have_restarted) {
    world.open(with(RestartGuard::automatic));
    none_answers();
    env.advance(10s);
    start_now(0);
    start_now(1);
    env.advance(50ms);
    world.scripted[2].mode = ScriptedNode::Mode::normal;
    world.meet(2);
    env.advance(1s);
    EXPECT_EQ(acquire(0s).get().error().code(), Errc::no_quorum);
    EXPECT_THAT(notices->texts, IsEmpty());
}

// A server that refuses INFO hides its age.
TEST_F(Identified, servers_of_unknown_age_vote_at_once_and_rule_out_a_first_start) {
    for (ReportedIdentity& server : world.servers) server.started = Instant::max();
    world.open(with(RestartGuard::automatic));
    world.meet_all();
    EXPECT_TRUE(acquire(0s).get());

    HandshakeWorld mixed;
    mixed.servers[0].started = mixed.servers[1].started = mixed.env.now();
    mixed.servers[2].started = Instant::max();
    mixed.open(with(RestartGuard::automatic));
    mixed.meet_all();
    auto lock = mixed.locks->try_acquire("r", {.ttl = 1s});
    mixed.env.run();
    const auto refused = lock.get();
    ASSERT_FALSE(refused) << "the third one may have a lock";
    EXPECT_EQ(refused.error().code(), Errc::no_quorum);
    EXPECT_THAT(notices->texts, IsEmpty());
}

// ---- waiting for the end of a quarantine ----

TEST_F(Identified, an_acquire_waits_out_the_quarantine_of_all_servers) {
    start_all_now();
    world.open(with(RestartGuard::strict));
    world.meet_all();
    auto operation = acquire(60s);
    env.advance(kGuard + kCutOffPrimaryGrants - 1ns);
    EXPECT_FALSE(operation.done());
    env.advance(1ns + 300ms);  // the longest pause between two tries
    ASSERT_TRUE(operation.done());
    auto lock = operation.get();
    ASSERT_TRUE(lock);
    EXPECT_TRUE(lock->held());
    EXPECT_EQ(world.scripted.holding("r"), 3);
}

TEST_F(Identified, an_acquire_waits_out_the_quarantine_of_a_majority_that_restarts) {
    world.open(with(RestartGuard::automatic));
    world.meet_all();
    start_again(0);
    start_again(2);
    auto operation = acquire(10s);
    env.advance(kGuard - 1ns);
    EXPECT_FALSE(operation.done());
    env.advance(1ns + 300ms);
    ASSERT_TRUE(operation.done());
    EXPECT_TRUE(operation.get());
    EXPECT_THAT(notices->texts, IsEmpty()) << "nothing is started for the first time";
}

TEST_F(Identified, a_shorter_wait_reports_the_quarantine) {
    world.open(with(RestartGuard::automatic));
    world.meet_all();
    start_again(0);
    start_again(2);
    for (const Nanos wait : {Nanos{0}, Nanos{2s}}) {
        auto operation = acquire(wait);
        env.advance(wait);
        ASSERT_TRUE(operation.done());
        const auto lock = operation.get();
        ASSERT_FALSE(lock);
        EXPECT_EQ(lock.error().code(), Errc::no_quorum);
        EXPECT_EQ(lock.error().nodes()[0].cause, "is guarded");
        EXPECT_EQ(lock.error().nodes()[2].cause, "is guarded");
        EXPECT_THAT(lock.error().message(), ::testing::ContainsRegex("so try again in [0-9.]+ s$"));
    }
    EXPECT_EQ(world.scripted.holding("r"), 0) << "the one that has a vote was undone";
}

// ---- one server, one vote ----

class Twice : public Identified {
  protected:
    template <class T>
    void expect_duplicate(Operation<T> operation) {
        env.run();
        const Result<T> result = operation.get();
        ASSERT_FALSE(result);
        EXPECT_EQ(result.error().code(), Errc::duplicate_node);
        EXPECT_THAT(result.error().message(), AllOf(HasSubstr("node0"), HasSubstr("node2")));
    }
};

TEST_F(Twice, a_server_named_twice_fails_every_verb_but_nodes) {
    world.servers[2].run_id = world.servers[0].run_id;
    world.open(with(RestartGuard::automatic));
    auto early = acquire(10s);
    world.meet_all();
    const std::string token(32, 'a');
    expect_duplicate(std::move(early));
    expect_duplicate(world.locks->try_acquire("r", {.ttl = 1s}));
    expect_duplicate(world.locks->extend("r", token, 1s));
    expect_duplicate(world.locks->release("r", token));
    expect_duplicate(world.locks->inspect("r"));
    for (int i = 0; i < 3; ++i) EXPECT_THAT(world.scripted[i].log, IsEmpty()) << "nobody is asked";
    auto nodes = world.locks->nodes();
    auto closed = world.locks->close();
    env.run();
    EXPECT_TRUE(nodes.get());
    EXPECT_TRUE(closed.get());
}

TEST_F(Twice, one_that_turns_out_to_be_another_later_only_has_no_vote) {
    world.open(with(RestartGuard::off));
    world.meet_all();
    world.servers[2].run_id = world.servers[0].run_id;
    world.meet(2);
    auto lock = acquire(0s).get();
    ASSERT_TRUE(lock);
    EXPECT_EQ(lock->votes(), 2);
    EXPECT_EQ(world.scripted[2].keys.count("r"), 0U);
}

}  // namespace
}  // namespace quorumlock::testing
