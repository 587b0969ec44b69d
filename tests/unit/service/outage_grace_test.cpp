// Calls outlast a short outage, and keep their limits. Rules A10, A12, A13, R2, R13 and T6.
#include <gtest/gtest.h>

#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/observer.h>

#include "lib/service/handles/service_ref.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

class OutageGrace : public ::testing::Test {
  protected:
    using Mode = ScriptedNode::Mode;

    void open(const ServiceOptions& options = {}, int nodes = 1, bool is_up = true) {
        world = std::make_unique<ServiceWorld>(nodes, options, false, true);
        node().is_ready = is_up;
        world->open();
    }
    ScriptedNode& node() { return *world->nodes[0]; }
    LockService& locks() { return *world->locks; }
    Lock hold(Nanos ttl = 30s) { return world->try_acquire("r", ttl).value(); }
    void set_up(bool is_up) {
        node().mode = is_up ? Mode::normal : Mode::fail;
        node().change(is_up, true);
    }
    void end_block_in_outage() {
        open();
        Lock lock = hold();
        set_up(false);
        node().unconfirmed_undos = 1;
        EXPECT_TRUE(world->after(0s, detail::end_block(lock)));
    }
    template <class T>
    Result<T> across_outage(Operation<T> call) {
        world->env.advance(3s);
        EXPECT_FALSE(call.done());
        set_up(true);
        return world->after(5ms, std::move(call));
    }
    template <class T>
    Nanos time_to_fail(Operation<T> call, Errc code = Errc::no_quorum) {
        const Instant began = world->env.now();
        for (world->env.run(); !call.done();) world->env.advance(5ms);
        const Result<T> result = call.get();
        EXPECT_TRUE(!result && result.error().code() == code);
        return world->env.now() - began;
    }

    std::unique_ptr<ServiceWorld> world;
};

TEST_F(OutageGrace, a_try_asks_again_with_a_fresh_token_and_a_whole_ttl) {
    open();
    set_up(false);
    const Result<Lock> lock = across_outage(locks().acquire("r"));
    ASSERT_TRUE(lock) << lock.error();
    ASSERT_EQ(node().tokens.size(), 2U);
    EXPECT_NE(node().tokens[0], lock->token());
    EXPECT_GT(lock->remaining(), 29s);
}

TEST_F(OutageGrace, it_counts_from_the_start_of_the_outage) {
    open();
    set_up(false);
    world->env.advance(3s);
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 2s);
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 0s);
    set_up(true);
    ASSERT_TRUE(hold().held());
    set_up(false);
    EXPECT_EQ(time_to_fail(locks().acquire("s")), 5s) << "a new outage";
    set_up(true);
    world->env.advance(2s);
    set_up(false);
    EXPECT_EQ(time_to_fail(locks().acquire("s")), 5s) << "also without a call in between";
}

TEST_F(OutageGrace, a_server_that_connects_but_does_not_vote_ends_no_outage) {
    open();
    node().mode = Mode::fail;
    node().cause = {CauseClass::busy, "BUSY"};
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 5s);
    EXPECT_LT(node().tokens.size(), 50U);
    node().change(false, true);
    node().change(true, true);
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 0s);
}

TEST_F(OutageGrace, calls_keep_their_limits) {
    const auto limit = [this](const ServiceOptions& service, const AcquireOptions& call) {
        open(service);
        set_up(false);
        return time_to_fail(locks().acquire("r", call));
    };
    EXPECT_LE(limit({}, {.wait = 100ms}), 100ms);
    EXPECT_EQ(limit({}, {.ttl = 2s}), 0s);
    EXPECT_EQ(limit({}, {.ttl = 4s}), 2s);
    EXPECT_EQ(limit({.node_timeout = 200ms}, {}), 200ms);
    EXPECT_EQ(limit({.node_timeout = 1min}, {}), 5s);
    EXPECT_EQ(limit({.outage_grace = 0s}, {}), 0s);
    EXPECT_EQ(limit({.outage_grace = 12s}, {}), 12s);
    const ServiceOptions inherits{
        .node_timeout = 1s, .outage_grace = 12s, .node_timeout_inherited = true};
    EXPECT_EQ(limit(inherits, {}), 12s);
    EXPECT_EQ(limit(inherits, {.ttl = 4s}), 2s);
    EXPECT_EQ(limit(inherits, {.ttl = 2s}), 1s);
}

TEST_F(OutageGrace, a_deadline_that_has_passed_asks_once) {
    open();
    const auto late_try = [this] {
        return detail::ServiceRef(locks()).acquire("r", {}, {}, {.has_deadline = true});
    };
    EXPECT_TRUE(world->after(0s, late_try()));
    node().cause = {CauseClass::broken, "the connection was reset"};
    set_up(false);
    EXPECT_EQ(time_to_fail(late_try()), 0s);
    EXPECT_EQ(node().tokens.size(), 2U);
}

TEST_F(OutageGrace, a_longer_grace_covers_the_start) {
    open({.outage_grace = 10s}, 1, false);
    set_up(false);
    EXPECT_TRUE(across_outage(locks().acquire("r")));
    open({.outage_grace = 10s}, 1, false);
    set_up(false);
    world->env.advance(4s);
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 6s);
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 0s);
}

TEST_F(OutageGrace, a_server_that_is_loading_at_the_start_gets_the_grace) {
    open({}, 1, false);
    node().cause = {CauseClass::busy, "LOADING"};
    set_up(false);
    EXPECT_TRUE(across_outage(locks().acquire("r")));
}

TEST_F(OutageGrace, a_short_wait_works_beside_a_server_that_is_frozen_at_the_start) {
    world = std::make_unique<ServiceWorld>(3);
    node().is_ready = node().is_settled = false;
    node().mode = Mode::hang;
    world->open();
    EXPECT_TRUE(world->after(40ms, locks().acquire("r", {.wait = 80ms})));
}

TEST_F(OutageGrace, a_process_that_was_paused_tries_the_servers_first) {
    open();
    set_up(false);
    auto before_pause = locks().acquire("r");
    world->env.advance(1s);
    world->env.skip(1min);
    auto without_grace = locks().acquire("s", {.ttl = 2s});
    auto inspection = locks().inspect("t");
    world->env.advance(600ms);
    set_up(true);
    EXPECT_TRUE(world->after(5ms, std::move(before_pause)));
    EXPECT_TRUE(without_grace.get());
    EXPECT_TRUE(inspection.get().value().nodes.at(0).answered);

    set_up(false);
    world->env.skip(1min);
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 2s) << "the outage lasts";
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 0s);
}

TEST_F(OutageGrace, only_the_release_of_a_block_lets_a_close_wait_for_the_grace) {
    const auto time_to_close = [this](const ServiceOptions& options, bool ends_block) {
        open(options);
        Lock lock = hold();
        set_up(false);
        node().unconfirmed_undos = 1;
        world->env.advance(1s);
        if (ends_block) {
            auto ending = detail::end_block(lock);
            world->env.run();
            EXPECT_TRUE(ending.done() && ending.get());
        }
        return time_to_fail(locks().close(), Errc::timed_out);
    };
    EXPECT_EQ(time_to_close({}, true), 4s);
    EXPECT_EQ(time_to_close({}, false), 1s);
    EXPECT_EQ(time_to_close({.drain_timeout = 200ms}, true), 200ms);
    EXPECT_EQ(time_to_close({.node_timeout = 2s}, true), 3s) << "the call's time, and its own";
}

TEST_F(OutageGrace, a_shutdown_keeps_its_timeout_while_the_release_of_a_block_continues) {
    end_block_in_outage();
    EXPECT_EQ(time_to_fail(locks().shutdown(2s), Errc::timed_out), 2s);
    EXPECT_EQ(time_to_fail(locks().close(), Errc::timed_out), 3s);
}

TEST_F(OutageGrace, a_close_that_was_paused_still_delivers_the_release_of_a_block) {
    end_block_in_outage();
    auto closing = locks().close();
    world->env.advance(500ms);
    world->env.skip(10s);
    world->env.advance(500ms);
    set_up(true);
    node().unconfirmed_undos = 0;
    EXPECT_TRUE(world->after(5ms, std::move(closing)));
}

TEST_F(OutageGrace, a_shutdown_lets_releases_by_token_through) {
    struct NoLoss final : Observer {
        void on_hold_end(const HoldEvent& event) override { EXPECT_NE(event.end, HoldEnd::lost); }
    };
    open({.observer = std::make_shared<NoLoss>()});
    Lock detached = world->try_acquire("detached", 30s).value();
    detached.detach();
    const Lock held = hold();
    auto stopping = locks().shutdown();
    EXPECT_TRUE(world->after(1s, locks().release("detached", detached.token())));
    EXPECT_FALSE(node().holds("detached") || stopping.done());
    EXPECT_TRUE(world->after(10ms, locks().release("r", held.token())));
    EXPECT_TRUE(stopping.done() && stopping.get()) << "nothing is held any more";
}

TEST_F(OutageGrace, a_shutdown_waits_for_a_release_by_token_that_has_begun) {
    open();
    Lock lock = hold();
    lock.detach();
    set_up(false);
    auto releasing = locks().release("r", lock.token());
    auto stopping = locks().shutdown();
    EXPECT_TRUE(across_outage(std::move(releasing)));
    EXPECT_TRUE(world->after(10ms, std::move(stopping)));
    EXPECT_FALSE(node().holds("r"));
}

TEST_F(OutageGrace, a_cancel_or_a_close_ends_the_calls) {
    open();
    Lock lock = hold();
    set_up(false);
    std::stop_source stop;
    auto cancelled = locks().acquire("s", {}, stop.get_token());
    auto closed = std::exchange(lock, {}).release();
    world->env.advance(1s);
    stop.request_stop();
    EXPECT_EQ(time_to_fail(std::move(cancelled), Errc::cancelled), 0s);
    (void)locks().close();
    EXPECT_EQ(time_to_fail(std::move(closed), Errc::closed), 0s);
    EXPECT_EQ(locks().stats().leases, 0U);
}

TEST_F(OutageGrace, what_waiting_cannot_mend_fails_at_once) {
    open({}, 1, false);
    set_up(false);
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 0s) << "it has never replied";
    open();
    node().mode = Mode::refuse;
    EXPECT_EQ(time_to_fail(locks().acquire("r"), Errc::contended), 0s);
    node().mode = Mode::fail;
    node().cause = {CauseClass::no_space, "OOM"};
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 0s);
    node().cause = {CauseClass::rejected, "WRONGPASS"};
    EXPECT_EQ(time_to_fail(locks().acquire("r"), Errc::rejected_by_server), 0s);
}

TEST_F(OutageGrace, a_server_that_returns_with_another_password_ends_the_call) {
    open();
    set_up(false);
    auto call = locks().acquire("r");
    world->env.advance(1s);
    node().cause = {CauseClass::rejected, "WRONGPASS"};
    EXPECT_EQ(time_to_fail(std::move(call), Errc::rejected_by_server), 5ms);
}

TEST_F(OutageGrace, a_minority_delays_no_error) {
    open({}, 3);
    Lock lock = hold();
    world->nodes[1]->forget("r");
    node().mode = Mode::hang;
    EXPECT_EQ(time_to_fail(lock.extend(30s)), 500ms);
    EXPECT_EQ(time_to_fail(lock.release()), 500ms);
}

TEST_F(OutageGrace, an_acquire_that_arrives_after_its_undo_does_not_refuse_the_next) {
    for (const Nanos wait : {0s, 10s}) {
        open();
        node().next = {Mode::unknown};
        auto call = locks().acquire("r", {.wait = wait});
        world->env.run();
        node().keys["r"] = {node().tokens.at(0), world->env.now() + 30s};
        EXPECT_TRUE(world->after(10s, std::move(call)));
    }
}

TEST_F(OutageGrace, a_failed_extension_leaves_time_to_stop) {
    open();
    Lock lock = hold();
    world->env.advance(lock.remaining() - 4s);
    set_up(false);
    EXPECT_EQ(time_to_fail(lock.extend(30s)), 3s);
    EXPECT_TRUE(lock.held());
}

TEST_F(OutageGrace, a_repeated_release_may_find_the_next_holder) {
    open();
    Lock lock = hold();
    set_up(false);
    node().keys["r"].token = "the next holder";
    auto by_token = locks().release("r", lock.token());
    EXPECT_TRUE(across_outage(lock.release()));
    EXPECT_EQ(by_token.get().error().code(), Errc::not_held);
    EXPECT_TRUE(node().holds("r"));
}

TEST_F(OutageGrace, the_release_of_an_expired_lock_does_not_succeed) {
    open();
    Lock lock = hold();
    (void)lock.lost();
    world->env.advance(31s);
    node().next = {Mode::unknown};
    EXPECT_EQ(time_to_fail(lock.release()), 0s);
}

TEST_F(OutageGrace, a_release_in_a_stall_notices_a_break) {
    open();
    Lock lock = hold();
    node().forget("r");
    node().mode = Mode::hang;
    auto call = lock.release();
    world->env.advance(3s);
    node().wake();
    EXPECT_EQ(time_to_fail(std::move(call), Errc::not_held), 0s);
}

TEST_F(OutageGrace, a_try_for_too_many_slots_does_not_get_the_timeout_of_a_wait) {
    open();
    const auto held = world->after(0s, locks().acquire_slots("s", 3, 2));
    ASSERT_TRUE(held);
    node().mode = Mode::hang;
    auto waiting = locks().acquire_slots("s", 3, 1, {.wait = 200ms});
    time_to_fail(locks().acquire_slots("s", 3, 2), Errc::contended);
    time_to_fail(std::move(waiting), Errc::timed_out);
    node().wake();
}

TEST_F(OutageGrace, a_renewal_does_not_wait_out_the_ttl) {
    open({.node_timeout = 1min});
    const auto lock = world->after(0s, locks().acquire("r", {.ttl = 10s, .renew = true}));
    ASSERT_TRUE(lock);
    node().next = {Mode::hang};
    world->env.advance(20s);
    EXPECT_TRUE(lock->held());
}

TEST_F(OutageGrace, a_shutdown_before_the_first_connection_ends_a_release_by_token) {
    world = std::make_unique<ServiceWorld>(1);
    node().is_ready = node().is_settled = false;
    world->open();
    auto releasing = locks().release("r", std::string(Token::kLength, 'a'));
    EXPECT_TRUE(world->after(0s, locks().shutdown()));
    EXPECT_EQ(releasing.get().error().code(), Errc::closed);
}

TEST_F(OutageGrace, the_last_release_of_a_shutdown_gets_the_grace_while_the_service_exists) {
    const auto time_to_stop = [this](const ServiceOptions& options, Nanos timeout, bool destroys) {
        open(options);
        Lock lock = hold();
        auto stopping = locks().shutdown(timeout);
        if (destroys) world->locks.reset();
        world->env.run();
        node().unconfirmed_undos = 1;
        lock = {};
        world->env.run();
        set_up(false);
        return time_to_fail(std::move(stopping), Errc::timed_out);
    };
    EXPECT_EQ(time_to_stop({}, 1min, /*destroys=*/false), 5s);
    EXPECT_EQ(time_to_stop({}, 1min, /*destroys=*/true), 1s);
    EXPECT_EQ(time_to_stop({}, 3s, /*destroys=*/false), 3s);
    EXPECT_EQ(time_to_stop({.drain_timeout = 1s}, 1min, /*destroys=*/false), 1s);
}

TEST_F(OutageGrace, a_shutdown_gets_none_from_nodes_that_do_not_repeat_calls) {
    world = std::make_unique<ServiceWorld>(1);
    world->open();
    node().unconfirmed_undos = 1;
    EXPECT_EQ(time_to_fail(locks().shutdown(), Errc::timed_out), 1s);
}

TEST_F(OutageGrace, an_extension_by_token_gets_it) {
    open();
    const Lock lock = hold();
    set_up(false);
    EXPECT_TRUE(across_outage(locks().extend("r", lock.token(), 30s)));
}

TEST_F(OutageGrace, a_job_starts_again_if_its_records_cannot_be_read) {
    open();
    node().next = {Mode::normal, Mode::fail};
    EXPECT_TRUE(world->after(1s, detail::begin_job(locks(), "job", 1h, {.wait = 0s}, {})));
    world->env.advance(1s);
}

TEST_F(OutageGrace, in_a_stall_a_longer_node_timeout_replaces_it_unless_it_is_zero) {
    for (const auto& [grace, expected] : {std::pair(5s, 8s), std::pair(0s, 0s)}) {
        open({.node_timeout = 8s, .outage_grace = grace});
        node().cause = {CauseClass::unresponsive, "no answer"};
        set_up(false);
        EXPECT_EQ(time_to_fail(locks().acquire("r")), expected);
    }
}

TEST_F(OutageGrace, a_pause_does_not_extend_the_node_timeout) {
    open({.node_timeout = 500ms});
    set_up(false);
    auto before_pause = locks().acquire("r");
    world->env.advance(100ms);
    world->env.skip(1min);
    EXPECT_LE(time_to_fail(std::move(before_pause)), 5ms);
    EXPECT_EQ(time_to_fail(locks().acquire("r")), 500ms);
}

TEST_F(OutageGrace, a_busy_server_is_asked_five_times_a_second) {
    open();
    node().mode = Mode::fail;
    auto call = locks().acquire("r");
    world->env.advance(2s);
    node().tokens.clear();
    world->env.advance(2s);
    EXPECT_EQ(node().tokens.size(), 10U);
}

}  // namespace
}  // namespace quorumlock::testing
