// What holders can do while the only server restarts, and in its quarantine. Rules G7 and A10.
#include "lib/service/handles/service_ref.h"
#include "tests/unit/service/guard_fixture.h"

namespace quorumlock::testing {
namespace {

class GuardHolder : public GuardTest {
  protected:
    static constexpr AcquireOptions kWriter{.renew = true};
    static constexpr AcquireOptions kWithoutFence{.renew = true, .fence = false};
    static constexpr AcquireOptions kReader{.renew = true, .shared = true};

    void restart_and_restore() {
        server.restart();
        env.advance(1s);
    }
    /// The holder does not reach the new process until come_back().
    void restart_without_holder() {
        holder.is_cut_off = true;
        server.restart();
    }
    void come_back() {
        holder.is_cut_off = false;
        env.advance(1s);
    }
    /// Starts a call while the server is down.
    template <class Start>
    Result<void> across_restart(Start start_call) {
        server.stop();
        Operation<void> call = start_call();
        env.advance(1s);
        server.restart();
        return finish(std::move(call));
    }
    void let_quarantine_pass() { env.advance(80s); }
    Errc rivals_error() { return finish(start()->acquire("r")).error().code(); }

    Program& holder = start_and_use();
};

// ---- putting keys back ----

TEST_F(GuardHolder, every_kind_of_lock_outlasts_a_restart_and_a_failover) {
    std::vector<Lock> locks;
    for (const AcquireOptions& kind : {kWriter, kWithoutFence, kReader})
        locks.push_back(finish(holder->acquire(std::to_string(locks.size()), kind)).value());
    locks.push_back(finish(holder->acquire("2", kReader)).value());
    locks.push_back(finish(holder->acquire_slot("pool", 2, kWriter)).value());
    for (const bool fails_over : {false, true}) {
        fails_over ? server.fail_over() : server.restart();
        let_quarantine_pass();
        for (const Lock& lock : locks) EXPECT_TRUE(lock.held()) << &lock - locks.data();
    }
    for (Lock& lock : locks) EXPECT_TRUE(finish(lock.release()));
    EXPECT_THAT(holder.warnings, ::testing::IsEmpty());
}

TEST_F(GuardHolder, a_late_holder_keeps_its_lock_beside_a_waiting_rival) {
    Lock lock = hold(holder, kWriter);
    auto waiting = start()->acquire("r", {.wait = 1h});
    env.advance(1s);
    restart_without_holder();
    env.advance(15s);
    come_back();
    let_quarantine_pass();
    ASSERT_TRUE(lock.held());
    EXPECT_FALSE(waiting.done());
    EXPECT_TRUE(finish(lock.release()));
    EXPECT_GT(finish(std::move(waiting)).value().fence(), lock.fence());
}

TEST_F(GuardHolder, a_lock_outlasts_a_second_restart_in_the_quarantine) {
    const Lock lock = hold(holder, kWriter);
    restart_and_restore();
    env.advance(20s);
    restart_and_restore();
    let_quarantine_pass();
    EXPECT_TRUE(lock.held());
    EXPECT_EQ(rivals_error(), Errc::contended);
}

TEST_F(GuardHolder, a_lock_that_has_expired_meanwhile_is_not_put_back) {
    const Lock lock = hold(holder, {.ttl = 3s, .renew = true});
    restart_without_holder();
    env.advance(4s);
    come_back();
    EXPECT_FALSE(lock.held());
    EXPECT_EQ(server.value("r"), "");
}

TEST_F(GuardHolder, a_snapshot_with_the_counter_but_an_expired_key_does_not_stop_its_holder) {
    const Lock lock = hold(holder, {.ttl = 3s, .renew = true});
    server.save();
    env.advance(5s);
    restart_and_restore();
    let_quarantine_pass();
    EXPECT_TRUE(lock.held());
}

TEST_F(GuardHolder, renews_on_a_full_server_that_cannot_store_its_new_mark) {
    const Lock lock = hold(holder, kWriter);
    server.save();
    server.restart();
    server.redis.state.out_of_memory = true;
    let_quarantine_pass();
    EXPECT_TRUE(lock.held());
}

// ---- signs of another holder ----

TEST_F(GuardHolder, loses_its_lock_if_the_process_has_granted_locks) {
    const Lock lock = hold(holder, kWithoutFence);
    restart_without_holder();
    EXPECT_TRUE(finish(hold(start(), {.fence = false}).release()));
    come_back();
    EXPECT_FALSE(lock.held());
    EXPECT_EQ(server.value("r"), "");
}

TEST_F(GuardHolder, loses_its_lock_if_a_client_that_ignores_the_mark_has_counted) {
    const Lock lock = hold(holder, kWriter);
    restart_without_holder();
    env.advance(1s);
    EXPECT_TRUE(finish(hold(start({.restart_guard = RestartGuard::off})).release()));
    come_back();
    EXPECT_FALSE(lock.held());
}

TEST_F(GuardHolder, loses_its_lock_if_another_client_has_the_key) {
    const Lock lock = hold(holder, kWithoutFence);
    restart_without_holder();
    server.run({"SET", "r", "another token"});
    come_back();
    EXPECT_FALSE(lock.held());
    EXPECT_EQ(server.value("r"), "another token");
}

TEST_F(GuardHolder, without_a_mark_only_a_counter_that_it_keeps_alive_vouches_for_a_lock) {
    server.forbids_mark = true;
    Program& alone = start_and_use();
    const Lock fenced = hold(alone, kWriter);
    const Lock unfenced = finish(alone->acquire("s", kWithoutFence)).value();
    const Lock reader = finish(alone->acquire("t", kReader)).value();
    restart_and_restore();
    EXPECT_FALSE(unfenced.held());
    EXPECT_FALSE(reader.held());
    let_quarantine_pass();
    EXPECT_TRUE(fenced.held());
}

TEST_F(GuardHolder, a_break_in_the_quarantine_stops_the_holder_at_its_next_renewal) {
    for (const bool key_survives : {false, true}) {
        const Lock lock = hold(holder, kWriter);
        if (key_survives) server.save();
        restart_and_restore();
        EXPECT_EQ(error_of(start()->break_lock("r", lock.token(), "ann")), "it has succeeded");
        env.advance(11s);
        EXPECT_FALSE(lock.held());
        EXPECT_EQ(server.value("r"), "");
        let_quarantine_pass();
    }
}

// ---- calls in the quarantine ----

TEST_F(GuardHolder, an_extension_counts_also_by_owner_token_if_the_key_is_there) {
    Lock lock = hold(holder);
    restart_and_restore();
    EXPECT_TRUE(finish(lock.extend(40s)));
    EXPECT_GT(lock.remaining(), 39s);
    EXPECT_TRUE(finish(start()->extend("r", lock.token(), 50s)));
}

TEST_F(GuardHolder, an_extension_by_owner_token_puts_no_key_back) {
    Lock lock = hold(holder);
    const std::string token(lock.token());
    lock.detach();
    restart_and_restore();
    EXPECT_FALSE(finish(holder->extend("r", token, 30s)));
    EXPECT_EQ(server.value("r"), "");
}

TEST_F(GuardHolder, a_downgrade_counts) {
    Lock lock = hold(holder, kWriter);
    const std::uint64_t fence = lock.fence();
    restart_and_restore();
    EXPECT_EQ(error_of(lock.downgrade()), "it has succeeded");
    EXPECT_GT(lock.fence(), fence);
    let_quarantine_pass();
    EXPECT_TRUE(lock.held());
    EXPECT_TRUE(finish(start()->acquire("r", kReader)));
}

TEST_F(GuardHolder, a_delayed_release_keeps_the_key_for_its_delay) {
    Lock lock = hold(holder);
    restart_and_restore();
    EXPECT_EQ(error_of(lock.release_after(2min)), "it has succeeded");
    let_quarantine_pass();
    EXPECT_EQ(rivals_error(), Errc::contended);
}

TEST_F(GuardHolder, new_readers_are_refused_beside_a_restored_one) {
    const Lock lock = hold(holder, kReader);
    restart_and_restore();
    EXPECT_EQ(finish(start()->acquire("r", kReader)).error().code(), Errc::no_quorum);
}

// ---- calls that begin while the server is down ----

TEST_F(GuardHolder, an_extension_waits_for_the_restored_key) {
    Lock lock = hold(holder);
    EXPECT_TRUE(across_restart([&] { return lock.extend(50s); }));
    EXPECT_LT(took, 1s);
    EXPECT_GT(lock.remaining(), 45s);
}

TEST_F(GuardHolder, a_downgrade_waits_for_the_restored_key) {
    Lock lock = hold(holder, kWriter);
    EXPECT_TRUE(across_restart([&] { return lock.downgrade(); }));
    let_quarantine_pass();
    EXPECT_TRUE(lock.held());
}

TEST_F(GuardHolder, a_release_before_the_restore_succeeds) {
    Lock lock = hold(holder);
    EXPECT_TRUE(across_restart([&] { return lock.release(); }));
    EXPECT_LT(took, 1s);
    env.advance(1s);
    EXPECT_EQ(server.value("r"), "");
}

TEST_F(GuardHolder, a_release_before_the_restore_fails_if_the_process_has_granted_locks) {
    Lock lock = hold(holder);
    restart_without_holder();
    EXPECT_TRUE(finish(hold(start(), {.wait = 100ms}).release()));
    auto releasing = lock.release();
    come_back();
    EXPECT_FALSE(finish(std::move(releasing)));
}

TEST_F(GuardHolder, a_delayed_release_before_the_restore_puts_its_key_back) {
    Lock lock = hold(holder);
    EXPECT_TRUE(across_restart([&] { return lock.release_after(2min); }));
    let_quarantine_pass();
    EXPECT_EQ(rivals_error(), Errc::contended);
    env.advance(41s);
    EXPECT_EQ(server.value("r"), "");
}

TEST_F(GuardHolder, a_call_ends_with_its_own_limit_while_the_server_is_down) {
    const auto time_to_fail = [this](const ServiceOptions& options, auto start_call) {
        server.is_up = true;
        server.run({"DEL", "r"});
        Program& program = start(options);
        Lock lock = hold(program);
        server.stop();
        env.advance(100ms);
        EXPECT_FALSE(finish(start_call(program, lock)));
        return took;
    };
    const auto acquire = [](Program& program, Lock&) { return program->acquire("s"); };
    const auto downgrade = [](Program&, Lock& lock) { return lock.downgrade(); };
    const auto end_block = [](Program&, Lock& lock) {
        const std::stop_token block;
        return detail::ServiceRef::release(lock, 20s, &block);
    };
    EXPECT_EQ(time_to_fail({.node_timeout = 230ms}, acquire), 230ms);
    EXPECT_EQ(time_to_fail({.outage_grace = 0s}, acquire), 0ms);
    EXPECT_EQ(time_to_fail({.node_timeout = 230ms}, downgrade), 230ms);
    EXPECT_EQ(time_to_fail({.outage_grace = 0s}, downgrade), 0ms);
    EXPECT_EQ(time_to_fail({}, end_block), 0ms);
}

}  // namespace
}  // namespace quorumlock::testing
