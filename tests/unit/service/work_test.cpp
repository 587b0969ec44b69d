// A lock lasts as long as the work under it, whatever happens to its service. Rules R6, R10 and Y1.
#include <atomic>
#include <future>
#include <memory>
#include <optional>
#include <thread>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <quorumlock/election.h>
#include <quorumlock/handover.h>
#include <quorumlock/named_locks.h>

#include "lib/env/system.h"
#include "lib/recipes/candidacy.h"
#include "lib/service/handles/service_ref.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

struct WorkWorld : ServiceWorld {
    using Kind = detail::Closing::Kind;

    explicit WorkWorld(ServiceOptions options = {}) : ServiceWorld(3, std::move(options), true) {
        open();
    }
    Lock take(const std::string& name, detail::Use use, Nanos ttl = 10s) {
        Lock lock = after(0s, locks->acquire(name, {.ttl = ttl, .renew = true})).value();
        detail::ServiceRef::set_use(lock, use);
        return lock;
    }
    Result<void> close(Kind kind, std::uint32_t exiting = 0) {
        return after(10ms, detail::ServiceRef(*locks).close({kind, exiting}));
    }
};

TEST(Work, a_release_by_token_ends_a_lock_before_or_after_a_close) {
    WorkWorld world;
    const Lock before = world.take("before", detail::Use::handle);
    const Lock after = world.take("after", detail::Use::handle);
    bool ended = false;
    detail::ServiceRef(*world.locks).when_closed([&] { ended = true; });
    EXPECT_TRUE(world.after(0s, world.locks->release("before", before.token())));
    ASSERT_TRUE(world.close(WorkWorld::Kind::by_user));
    EXPECT_FALSE(ended);
    EXPECT_TRUE(world.after(10ms, world.locks->release("after", after.token())));
    EXPECT_EQ(world.holding("after"), 0);
    EXPECT_TRUE(ended);
}

TEST(Work, outlasts_a_close_and_the_service_ends_with_it) {
    WorkWorld world;
    Lock bare = world.take("bare", detail::Use::handle);
    Lock block = world.take("block", detail::Use::work);
    auto waiting = world.locks->acquire("block", {.wait = 1h});
    bool ended = false;
    detail::ServiceRef(*world.locks).when_closed([&] { ended = true; });
    ASSERT_TRUE(world.close(WorkWorld::Kind::by_user));
    EXPECT_EQ(waiting.get().error().code(), Errc::closed);
    EXPECT_TRUE(world.after(1min, bare.release()));
    EXPECT_EQ(world.after(1min, world.locks->last_run("job")).error().code(), Errc::closed);
    EXPECT_TRUE(block.held());
    EXPECT_FALSE(block.lost().stop_requested());
    EXPECT_TRUE(world.after(0s, block.extend(1min)));
    EXPECT_FALSE(ended);
    EXPECT_TRUE(world.after(10ms, detail::end_block(block)));
    EXPECT_EQ(world.holding("block"), 0);
    EXPECT_TRUE(ended);
}

TEST(Shutdown, waits_for_every_lock_and_at_its_limit_names_them_and_takes_none) {
    WorkWorld world({.prefix = "app:"});
    Lock bare = world.take("bare", detail::Use::handle);
    Lock block = world.take("block", detail::Use::work);
    auto waiting = world.locks->acquire("block", {.wait = 1h});
    auto patient = world.locks->shutdown(Nanos::max());
    auto usual = world.locks->shutdown();
    EXPECT_EQ(world.after(24s, std::move(waiting)).error().code(), Errc::closed);
    EXPECT_FALSE(usual.done());
    const Error late = world.after(1s, std::move(usual)).error();
    EXPECT_EQ(late.code(), Errc::timed_out);
    EXPECT_THAT(late.message(), ::testing::EndsWith(R"(held: "bare", "block")"));
    ASSERT_TRUE(world.close(WorkWorld::Kind::by_user));
    EXPECT_TRUE(world.after(1min, block.release()));
    EXPECT_TRUE(bare.held());
    EXPECT_FALSE(patient.done());
    bare = Lock();
    EXPECT_TRUE(world.after(10ms, std::move(patient)));
    EXPECT_EQ(world.holding("app:bare"), 0);
    EXPECT_TRUE(world.after(0s, world.locks->shutdown(0s)));
}

TEST(Shutdown, refuses_a_negative_limit_and_shortens_a_long_list) {
    WorkWorld world;
    EXPECT_EQ(world.after(0s, world.locks->shutdown(-1s)).error().code(), Errc::invalid_argument);
    std::vector<Lock> held(23);
    for (int i = 0; Lock & each : held) each = world.take(std::to_string(++i), detail::Use::handle);
    EXPECT_THAT(world.after(1ms, world.locks->shutdown(0s)).error().message(),
                ::testing::EndsWith(" and 3 more"));
}

TEST(Shutdown, and_a_close_only_warn_of_a_minority) {
    for (const bool closes : {false, true}) {
        for (const bool is_minority : {false, true}) {
            std::string log;
            WorkWorld world({.on_warning = [&](std::string_view line) { log += line; }});
            world.nodes[1]->undo_hangs = true;
            world.nodes[2]->undo_hangs = !is_minority;
            (void)world.take("r", detail::Use::handle);
            const auto result =
                world.after(2s, closes ? world.locks->close() : world.locks->shutdown(0s));
            EXPECT_EQ(result.has_value(), is_minority);
            EXPECT_EQ(log.starts_with("node1 had not confirmed"), is_minority) << log;
        }
    }
}

TEST(Work, that_keeps_a_closed_service_alive_is_named_once) {
    for (const auto kind : {WorkWorld::Kind::by_user, WorkWorld::Kind::by_host}) {
        std::vector<std::string> log;
        WorkWorld world({.on_warning = [&](std::string_view line) { log.emplace_back(line); }});
        const Lock block = world.take("block", detail::Use::work);
        const Lock tick = world.take("tick", detail::Use::until_expiry);
        ASSERT_TRUE(world.close(kind));
        EXPECT_EQ(log.empty(), kind == WorkWorld::Kind::by_host);
        world.env.advance(1min);
        EXPECT_THAT(log, ::testing::ElementsAre(::testing::EndsWith(R"(: "block")")));
    }
}

TEST(Work, keeps_others_out_until_it_or_the_exiting_process_has_ended) {
    for (const bool ends : {false, true}) {
        WorkWorld world;
        Lock block = world.take("block", detail::Use::work);
        for (int i = 0; i < 2; ++i) ASSERT_TRUE(world.close(WorkWorld::Kind::before_exit));
        EXPECT_FALSE(block.held());
        world.env.advance(20s);
        EXPECT_EQ(world.holding("block"), 3);
        if (ends) block = Lock();
        if (!ends) (void)world.close(WorkWorld::Kind::at_exit);
        world.env.advance(600ms);
        EXPECT_EQ(world.holding("block"), 0);
        EXPECT_FALSE(world.nodes[0]->ready());
    }
}

TEST(Shutdown, keeps_its_limit_while_the_process_exits) {
    WorkWorld world;
    const Lock block = world.take("block", detail::Use::work);
    ASSERT_TRUE(world.close(WorkWorld::Kind::before_exit));
    auto stopping = world.locks->shutdown(1s);
    world.env.advance(1s);
    ASSERT_TRUE(stopping.done());
    EXPECT_THAT(stopping.get().error().message(), ::testing::EndsWith(R"(held: "block")"));
    EXPECT_EQ(world.holding("block"), 3);
}

TEST(Work, keeps_its_keys_if_a_close_ends_its_extension) {
    WorkWorld world;
    Lock block = world.take("block", detail::Use::work);
    world.set_all(ScriptedNode::Mode::apply_and_hang);
    auto extending = block.extend(1min);
    world.env.run();
    world.set_all(ScriptedNode::Mode::normal);
    ASSERT_TRUE(world.close(WorkWorld::Kind::under_work));
    EXPECT_EQ(extending.get().error().code(), Errc::closed);
    for (ScriptedNode* const node : world.nodes) node->wake();
    world.env.advance(1s);
    EXPECT_EQ(world.holding("block"), 3);
}

TEST(Work, that_loses_its_lock_after_a_close_is_notified) {
    WorkWorld world;
    Lock block = world.take("block", detail::Use::work);
    const std::stop_token lost = block.lost();
    ASSERT_TRUE(world.close(WorkWorld::Kind::by_user));
    world.scripted.forget("block");
    world.env.advance(10s);
    EXPECT_TRUE(lost.stop_requested());
    EXPECT_EQ(world.after(0s, detail::end_block(block)).error().code(), Errc::lost);
    EXPECT_FALSE(world.nodes[0]->ready()) << "nothing is left to linger for";
}

TEST(Work, under_an_adopted_lock_keeps_the_claim_too) {
    WorkWorld world;
    Lock sent = world.take("r", detail::Use::handle);
    const Lock block = world.after(0s, adopt(*world.locks, hand_over(sent).value())).value();
    ASSERT_TRUE(detail::begin_block(block));
    ASSERT_TRUE(world.close(WorkWorld::Kind::by_user));
    world.env.advance(1min);
    EXPECT_THAT(world.nodes[0]->keys, ::testing::SizeIs(2));
    for (const auto& [name, key] : world.nodes[0]->keys) EXPECT_EQ(world.holding(name), 3) << name;
}

TEST(Work, of_another_thread_gets_a_moment_at_the_exit) {
    for (const bool is_ours : {false, true}) {
        WorkWorld world;
        const Lock bare = world.take("bare", detail::Use::handle);
        const Lock block = world.take("block", detail::Use::work);
        ASSERT_TRUE(world.close(WorkWorld::Kind::at_exit, is_ours ? env::thread_tag() : 0));
        EXPECT_FALSE(block.held());
        EXPECT_EQ(world.holding("bare"), 0);
        world.env.advance(400ms);
        EXPECT_EQ(world.holding("block"), is_ours ? 0 : 3);
        world.env.advance(200ms);
        EXPECT_EQ(world.holding("block"), 0);
    }
}

TEST(Work, no_close_and_no_exit_releases_a_lock_that_is_kept_until_its_expiry) {
    using Kind = WorkWorld::Kind;
    for (const Kind first : {Kind::by_user, Kind::by_host, Kind::at_exit}) {
        WorkWorld world;
        Lock tick = world.try_acquire("tick", 5min).value();
        if (first == Kind::by_host) (void)detail::begin_block(tick);
        detail::ServiceRef::set_use(tick, detail::Use::until_expiry);
        ASSERT_TRUE(world.close(first));
        ASSERT_TRUE(world.close(Kind::now));
        tick = Lock();
        world.env.advance(4min);
        EXPECT_EQ(world.holding("tick"), 3);
    }
}

TEST(Work, an_exit_leaves_a_lock_for_the_rest_of_the_time_that_its_holder_asked_for) {
    for (const auto kind : {WorkWorld::Kind::now, WorkWorld::Kind::at_exit}) {
        WorkWorld world;
        const Lock over = world.take("over", detail::Use::work, 1h);
        const Lock kept = world.take("kept", detail::Use::work, 1h);
        const Lock too_long = world.take("too long", detail::Use::work, 1h);
        detail::ServiceRef::keep_at_exit(over, 3s);
        detail::ServiceRef::keep_at_exit(kept, 10s);
        detail::ServiceRef::keep_at_exit(too_long, Nanos::max());
        world.env.advance(4s);
        ASSERT_TRUE(world.close(kind));
        world.env.advance(1s);
        EXPECT_EQ(world.holding("over"), 0);
        world.env.advance(4s);
        EXPECT_EQ(world.holding("kept"), 3);
        world.env.advance(2s);
        EXPECT_EQ(world.holding("kept"), 0);
        EXPECT_EQ(world.holding("too long"), 3);
        world.env.advance(1h);
        EXPECT_EQ(world.holding("too long"), 0);
    }
}

TEST(Work, on_users_own_nodes_keeps_its_keys_if_the_service_is_destroyed) {
    const ScriptedNodes nodes(3);
    std::optional<LockService> locks = LockService::open("", {.nodes = nodes.factories()}).value();
    const Lock block = locks->acquire("block").get().value();
    ASSERT_TRUE(detail::begin_block(block));
    locks.reset();
    EXPECT_FALSE(block.held());
    for (int i = 0; i < nodes.size(); ++i) EXPECT_EQ(nodes[i].count("undo"), 0U);
}

TEST(Work, a_destroyed_service_renews_it_and_calls_none_of_the_users_functions) {
    struct Counter : Observer {
        void on_release(const ReleaseEvent&) override { ++releases; }
        std::atomic<int> releases = 0;
    };
    const auto counter = std::make_shared<Counter>();
    std::optional<LockService> locks =
        LockService::open("memory:", {.node_timeout = 20s, .observer = counter}).value();
    const auto result = locks->with_lock("r", {.renew = {5ms}}, [&](Lock& lock) {
        locks.reset();
        for (const Instant before = lock.validity_end(); lock.validity_end() == before;)
            ASSERT_TRUE(lock.held());
    });
    EXPECT_TRUE(result);
    EXPECT_EQ(counter->releases, 0);
}

TEST(Work, a_destroyed_service_has_called_the_functions_of_its_election) {
    std::optional<LockService> locks = LockService::open("memory:", {.node_timeout = 20s}).value();
    std::promise<void> leading;
    std::vector<std::string> calls;
    const auto lead = [&](std::uint64_t, const std::stop_token& stop) {
        leading.set_value();
        while (!stop.stop_requested()) std::this_thread::yield();
        calls.emplace_back("term");
    };
    const Election election(*locks, "e",
                            {.on_lost = [&] { calls.emplace_back("lost"); },
                             .on_end = [&](const Error&) { calls.emplace_back("end"); },
                             .on_term = lead});
    leading.get_future().wait();
    locks.reset();
    EXPECT_THAT(calls, ::testing::ElementsAre("term", "lost", "end"));
}

TEST(Work, of_execute_keeps_its_lock) {
    LockService locks = LockService::open("memory:", {.node_timeout = 20s}).value();
    const auto run = NamedLocks::over(locks).execute(
        "r", [&](Lock& lock) { return locks.close().get() && lock.held(); });
    EXPECT_TRUE(run->value());
}

TEST(Work, a_close_waits_a_moment_for_the_leader_that_it_stops) {
    for (const bool stops : {true, false}) {
        WorkWorld world;
        const auto candidacy =
            std::make_shared<detail::Candidacy>(detail::ServiceRef(*world.locks), "e", 10s, [] {});
        candidacy->stand();
        world.env.run();
        ASSERT_EQ(candidacy->next().kind, detail::Candidacy::Event::Kind::elected);
        auto closing = world.locks->close();
        world.env.advance(50ms);
        EXPECT_FALSE(closing.done());
        if (stops) (void)candidacy->give_up();
        world.env.advance(stops ? 10ms : 60ms);
        EXPECT_TRUE(closing.done());
        EXPECT_EQ(world.holding("e"), stops ? 0 : 3);
        candidacy->withdraw();
    }
}

TEST(Work, a_leader_that_keeps_failing_pauses_longer_each_time) {
    using Event = detail::Candidacy::Event;
    WorkWorld world;
    const auto candidacy =
        std::make_shared<detail::Candidacy>(detail::ServiceRef(*world.locks), "e", 10s, [] {});
    const auto fail_after = [&](Nanos term) {
        world.env.advance(term);
        EXPECT_TRUE(candidacy->recover());
        EXPECT_FALSE(candidacy->leads());
        EXPECT_EQ(candidacy->next().kind, Event::Kind::lost);
        EXPECT_EQ(world.holding("e"), 3) << "its work may still run";
        candidacy->stand();
        int seconds = 0;
        for (; candidacy->next().kind != Event::Kind::elected && seconds < 100; ++seconds) {
            world.env.advance(1ms);
            EXPECT_EQ(world.holding("e"), 0);
            world.env.advance(1s);
        }
        return seconds;
    };
    candidacy->stand();
    world.env.run();
    ASSERT_EQ(candidacy->next().kind, Event::Kind::elected);
    for (const int pause : {1, 2, 4, 8, 16, 16}) EXPECT_EQ(fail_after(1s), pause);
    EXPECT_EQ(fail_after(2min), 1);
    candidacy->withdraw();
    EXPECT_FALSE(candidacy->recover());
}

TEST(Work, a_candidate_that_is_refused_stands_again_unless_it_has_on_end) {
    WorkWorld world;
    world.set_all(ScriptedNode::Mode::fail);
    for (auto* node : world.nodes) node->cause = {CauseClass::rejected, "WRONGPASS"};
    const Election unwatched(*world.locks, "a", {});
    const Election watched(*world.locks, "b", {.on_end = [](const Error&) {}});
    world.env.advance(1min);
    world.set_all(ScriptedNode::Mode::normal);
    world.env.advance(20s);
    EXPECT_TRUE(unwatched.leads());
    EXPECT_FALSE(watched.leads());
}

}  // namespace
}  // namespace quorumlock::testing
