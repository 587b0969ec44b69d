// Who waits for a release in the background, for how long, and what is called meanwhile. Rule R13.
#include <gtest/gtest.h>

#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

#include <quorumlock/observer.h>
#include <quorumlock/testing/virtual_time.h>

#include "lib/service/handles/service_ref.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

class BackgroundRelease : public ::testing::Test {
  protected:
    using Flush = detail::Flush;
    struct Seen final : Observer {
        void on_hold_end(const HoldEvent& event) override { ends.push_back(event.end); }
        void on_notice(const NoticeEvent&) override { ++notices; }
        void on_gauges(const Gauges& now) override { gauges = now; }
        std::vector<HoldEnd> ends;
        int notices = 0, warnings = 0;
        Gauges gauges;
    };

    void TearDown() override { destroy(); }
    void open(ServiceOptions options = {}) {
        destroy();
        options.observer = seen = std::make_shared<Seen>();
        options.on_warning = [its = seen](std::string_view) { ++its->warnings; };
        world = std::make_unique<ServiceWorld>(1, options, /*fences=*/false, /*repeats=*/true);
        world->open();
    }
    ScriptedNode& node() { return *world->nodes[0]; }
    Lock hold(const char* name = "r", Nanos ttl = 30s) {
        return world->try_acquire(name, ttl).value();
    }
    void disconnect() {
        node().mode = ScriptedNode::Mode::fail;
        node().unconfirmed_undos = 1;
        node().change(/*ready_now=*/false, /*settled_now=*/true);
    }
    void end_block_in_disconnect() {
        Lock lock = hold();
        disconnect();
        EXPECT_TRUE(world->after(0s, detail::end_block(lock)));
    }
    void reconnect_with_a_warning() {
        node().change(/*ready_now=*/true, /*settled_now=*/true);
        world->state->core().notice("the server has restarted");
    }
    /// Returns how many of the reconnect's three reports the program has got.
    int reports() const {
        return seen->notices + seen->warnings + static_cast<int>(seen->gauges.ready);
    }
    template <class Wait>
    void reconnect_during(Wait wait) {
        env::TimerOf<&BackgroundRelease::reconnect_with_a_warning> timer{*this};
        world->env.arm(timer, world->env.now() + 500ms);
        wait();
        world->env.run();
        EXPECT_FALSE(timer.armed()) << "it has not waited";
    }
    Nanos time_of(Operation<void> call) {
        const Instant began = world->env.now();
        for (world->env.run(); !call.done();) world->env.advance(5ms);
        return world->env.now() - began;
    }
    Nanos flush(Flush how) { return time_of(detail::ServiceRef(*world->locks).flush(how)); }
    Nanos close() { return time_of(world->locks->close()); }
    /// A service frees itself only when its close has ended, which takes virtual time.
    void destroy() {
        if (world == nullptr) return;
        world->locks.reset();
        world->env.advance(10s);
    }

    std::shared_ptr<Seen> seen;
    std::unique_ptr<ServiceWorld> world;
};

TEST_F(BackgroundRelease, the_exit_reports_only_the_locks_that_its_close_ends) {
    open();
    const Lock other = hold("other");
    end_block_in_disconnect();
    reconnect_during([&] { flush(Flush::at_exit); });
    (void)world->locks->close_now();
    destroy();
    EXPECT_EQ(reports(), 0);
    EXPECT_EQ(seen->ends, (std::vector{HoldEnd::released, HoldEnd::closed}));
    EXPECT_EQ(seen->gauges.held, 0U);
}

TEST_F(BackgroundRelease, a_destructor_reports_only_what_precedes_its_wait) {
    open();
    Lock lock = hold();
    disconnect();
    lock = {};
    reconnect_during([&] { destroy(); });
    EXPECT_EQ(reports(), 0);
    EXPECT_EQ(seen->ends, (std::vector{HoldEnd::dropped}));
    EXPECT_EQ(seen->gauges.held, 0U);
}

TEST_F(BackgroundRelease, the_programs_own_waits_report_everything) {
    const auto reports_during = [this](auto wait) {
        open();
        end_block_in_disconnect();
        reconnect_during(wait);
        return reports();
    };
    EXPECT_EQ(reports_during([&] { close(); }), 3);
    EXPECT_EQ(reports_during([&] { time_of(world->locks->shutdown()); }), 3);
    EXPECT_EQ(reports_during([&] { flush(Flush::by_user); }), 3);
}

TEST_F(BackgroundRelease, without_one_the_exit_and_the_destructor_report_everything) {
    open();
    const Lock lock = hold();
    disconnect();
    EXPECT_EQ(flush(Flush::at_exit), 0s);
    reconnect_during([&] { destroy(); });
    EXPECT_EQ(reports(), 3);
}

TEST_F(BackgroundRelease, a_close_waits_for_a_valid_lock_that_was_dropped) {
    const auto close_after_drop = [this](const ServiceOptions& options, Nanos ttl, Nanos work) {
        open(options);
        Lock lock = hold("r", ttl);
        world->env.advance(work);
        disconnect();
        world->env.advance(1s);
        lock = {};
        return close();
    };
    EXPECT_EQ(close_after_drop({}, 30s, 0s), 4s) << "the rest of the grace";
    EXPECT_EQ(close_after_drop({}, 30s, 30s), 1s) << "it has expired";
    EXPECT_EQ(close_after_drop({}, 4s, 0s), 3s) << "half the TTL, and a close's own time";
    EXPECT_EQ(close_after_drop({.outage_grace = 0s}, 30s, 0s), 1s);
    EXPECT_EQ(close_after_drop({.drain_timeout = 200ms}, 30s, 0s), 200ms);
}

TEST_F(BackgroundRelease, a_close_waits_for_a_release_whose_disconnect_shows_only_afterwards) {
    open();
    Lock lock = hold();
    node().mode = ScriptedNode::Mode::hang;
    node().unconfirmed_undos = 1;
    (void)lock.release();
    Operation<void> closing = world->locks->close();
    world->env.run();
    disconnect();
    EXPECT_EQ(time_of(std::move(closing)), 5s);
}

TEST_F(BackgroundRelease, a_destructor_waits_for_the_lock_of_work_that_has_thrown) {
    VirtualTime time;
    const ScriptedNodes nodes(1);
    nodes[0].repeats = true;
    const Instant began = time.now();
    const auto work = [&](Lock&) {
        nodes[0].unconfirmed_undos = 1;
        nodes[0].change(/*ready_now=*/false, /*settled_now=*/true);
        throw std::runtime_error("the work has failed");
    };
    EXPECT_THROW((void)time.open({.nodes = nodes.factories()})->with_lock("r", {}, work),
                 std::runtime_error);
    EXPECT_EQ(time.now() - began, 5s);
}

TEST_F(BackgroundRelease, the_exit_and_its_close_share_the_drain_timeout) {
    const auto times = [this](const ServiceOptions& options, Flush how) {
        open(options);
        end_block_in_disconnect();
        world->env.advance(1s);
        const Nanos first = flush(how);
        return std::vector{first, close()};
    };
    using Times = std::vector<Nanos>;
    EXPECT_EQ(times({}, Flush::at_exit), (Times{4s, 1s}));
    EXPECT_EQ(times({.drain_timeout = 10s}, Flush::at_exit), (Times{4s, 6s}));
    EXPECT_EQ(times({.drain_timeout = 1s}, Flush::at_exit), (Times{1s, 0s}));
    EXPECT_EQ(times({.drain_timeout = 0s}, Flush::at_exit), (Times{0s, 0s}));
    EXPECT_EQ(times({.drain_timeout = 1s}, Flush::by_user), (Times{1s, 1s}));
    EXPECT_EQ(times({}, Flush::poll), (Times{0s, 4s}));
}

TEST_F(BackgroundRelease, nobody_waits_for_it_after_a_close_or_a_lack_of_memory) {
    open({.drain_timeout = 200ms});
    end_block_in_disconnect();
    close();
    EXPECT_EQ(flush(Flush::by_user), 0s);
    open();
    end_block_in_disconnect();
    world->state->core().on_out_of_memory();
    EXPECT_EQ(flush(Flush::by_user), 0s);
}

TEST_F(BackgroundRelease, only_a_release_or_a_drop_that_has_a_grace_leaves_one) {
    const auto wait_after = [this](Nanos ttl, auto give_up) {
        open();
        Lock lock = hold("r", ttl);
        disconnect();
        give_up(lock);
        lock = {};
        world->env.run();
        return flush(Flush::by_user);
    };
    const auto end_block = [](Lock& lock) { (void)detail::end_block(lock); };
    const auto drop = [](Lock&) {};
    EXPECT_EQ(wait_after(30s, end_block), 5s);
    EXPECT_EQ(wait_after(30s, drop), 5s);
    EXPECT_EQ(wait_after(2s, end_block), 0s);
    EXPECT_EQ(wait_after(2s, drop), 0s);
    EXPECT_EQ(wait_after(30s, [](Lock& lock) { (void)lock.release(); }), 5s);
    EXPECT_EQ(wait_after(2s, [](Lock& lock) { (void)lock.release(); }), 0s);
    EXPECT_EQ(wait_after(30s, detail::ServiceRef::keep_on_nodes), 0s);
    EXPECT_EQ(wait_after(30s, [](Lock& lock) { detail::Core::keep_for(lock, 10s); }), 0s);
}

TEST_F(BackgroundRelease, a_release_that_the_server_rejects_leaves_none) {
    open();
    Lock lock = hold();
    node().mode = ScriptedNode::Mode::fail;
    node().cause = {CauseClass::rejected, "NOPERM"};
    time_of(detail::end_block(lock));
    EXPECT_EQ(flush(Flush::by_user), 0s);
}

TEST_F(BackgroundRelease, a_block_that_ends_after_the_grace_leaves_none_even_for_a_pause) {
    open();
    Lock lock = hold();
    disconnect();
    world->env.advance(6s);
    time_of(detail::end_block(lock));
    world->env.skip(1min);
    EXPECT_EQ(flush(Flush::by_user), 0s);
}

TEST_F(BackgroundRelease, a_close_that_interrupts_the_end_of_a_block_waits_for_it) {
    open();
    Lock lock = hold();
    node().mode = ScriptedNode::Mode::hang;
    node().unconfirmed_undos = 1;
    const auto ending = detail::end_block(lock);
    EXPECT_EQ(close(), 6s) << "the call's grace, and a close's own time";
}

}  // namespace
}  // namespace quorumlock::testing
