// The only server restarts or is replaced, so no other server makes up for what it has lost.
#include <chrono>
#include <cstdint>

#include <quorumlock/handover.h>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

constexpr Nanos kOneServerTtl = std::chrono::seconds(2);

/// Rule G8: the holder keeps its lock.
void restart_after_a_backup(Drill& drill) {
    drill.hold(0, Drill::kContested, {.ttl = 3 * kOneServerTtl, .renew = true});
    drill.pass(kSecond, 3 * kSecond);
    drill.announce("a backup, and then a clean restart");
    drill.server(0).redis().serve_replica();
    drill.pass(0, 3 * kSecond);
    drill.server(0).crash(false);
    drill.pass(50 * kMilli, kSecond);
    drill.server(0).start_again(true);
    drill.pass(10 * kSecond, 10 * kSecond);
    if (!drill.holds(0)) drill.verdict.report("loss", "the job has lost its lock");
}

/// The proxy tries the server for the holder and for its rival at different moments. Even if the
/// server returns between them, the holder keeps its lock (rule G7).
void restart_behind_a_proxy(Drill& drill) {
    drill.server(0).behind_retrying_proxy = true;
    drill.hold(0, Drill::kContested, {.renew = true});
    drill.pass(kSecond, 2 * kSecond);
    drill.hold(1, Drill::kContested, {.wait = std::chrono::hours(1)});
    for (int restarts = 0; restarts < 8; ++restarts) {
        drill.pass(12 * kSecond, 15 * kSecond);
        drill.announce("an empty restart behind a proxy");
        drill.server(0).crash(false);
        const Time retry = drill.luck.number(0, 7) * kSecond;
        drill.pass(retry, retry + drill.luck.scaled(10 * kMilli, kSecond));
        drill.server(0).start_again(false);
    }
    drill.pass(5 * kSecond, 5 * kSecond);
    if (!drill.holds(0)) drill.verdict.report("loss", "the holder has lost its lock");
}

/// In the quarantine, a downgrade and a delayed release work like an extension, and an adoption is
/// refused like a try (rule G7).
void swap_tokens_behind_a_proxy(Drill& drill) {
    LockService& locks = drill.stage.services[0]->locks();
    for (int restarts = 0; restarts < 4; ++restarts) {
        drill.pass(drill.quarantine_after_restart(), drill.quarantine_after_restart());
        auto for_job = locks.acquire("job"), for_writer = locks.acquire("prices");
        auto for_sender = locks.acquire("handed"), for_worker = locks.acquire("work");
        drill.pass(3 * kSecond, 4 * kSecond);
        Result<Lock> job = for_job.get(), writer = for_writer.get(), sender = for_sender.get(),
                     worker = for_worker.get();
        if (!job || !writer || !sender || !worker)
            return drill.verdict.report("verdicts", "a free lock was refused");
        drill.announce("a restart with the data behind a proxy");
        drill.server(0).crash(false);
        drill.pass(100 * kMilli, 2 * kSecond);
        auto extending = worker->extend(std::chrono::seconds(30));
        auto releasing = job->release_after(std::chrono::seconds(10));
        auto downgrading = writer->downgrade();
        auto adopting = adopt(locks, hand_over(*sender).value());
        drill.pass(kSecond, 3 * kSecond);
        drill.server(0).start_again(true);
        drill.pass(30 * kSecond, 31 * kSecond);
        const bool was_in_time = extending.get().has_value();
        const auto check = [&](const auto& result) {
            if (result || !was_in_time) return;
            drill.verdict.report("verdicts", "only extensions work: " + result.error().to_string());
        };
        check(releasing.get());
        check(downgrading.get());
        if (adopting.get()) drill.verdict.report("quarantines", "a lock is adopted");
    }
}

/// Rule F10
void load_a_snapshot_without_info(Drill& drill) {
    drill.server(0).redis().state.no_info = true;
    drill.stage.processes[0]->wall_shift = drill.luck.between(-kMinute, kMinute);
    drill.contend(0, kOneServerTtl);
    drill.await_grant(5 * kSecond);
    drill.server(0).save();
    drill.pass(3 * kSecond, 6 * kSecond);
    drill.announce("a crash, and a restart from the snapshot");
    drill.server(0).crash(false);
    drill.pass(10 * kMilli, kSecond);
    drill.server(0).start_again(true, true);
    drill.await_grant(10 * kSecond);
}

/// Rule F11. The replica lacks the counter. The next program may not have seen the former primary.
void promote_a_late_clock(Drill& drill) {
    const bool stays = drill.luck.chance(1, 2);
    if (stays) {
        drill.contend(0, kOneServerTtl);
    } else {
        drill.hold(0, Drill::kContested, {.ttl = kOneServerTtl, .renew = false});
    }
    drill.pass(3 * kSecond, 4 * kSecond);
    drill.server(0).crash(false);
    drill.pass(500 * kMilli, kSecond);
    drill.announce("a replica whose clock is behind is promoted");
    SimServer& replica = drill.server(1);
    replica.jump(-drill.luck.scaled(5'000'000, 100'000'000));
    replica.redis().state.readonly = true;
    replica.redis().promote();
    drill.stage.network.add_address(Stage::address_of(0), 6379, &replica, false);
    if (!stays) drill.contend(1, kOneServerTtl);
    drill.pass(20 * kSecond, 40 * kSecond);
    drill.await_grant(5 * kSecond + drill.quarantine_after_failover());
}

}  // namespace

Outcome run_one_server_drill(std::uint64_t seed, bool telling) {
    const std::uint64_t kind = seed / 128 % 4;
    Plan plan = Drill::draw_plan(seed, 2, 2);
    plan.uri = "redis://" + Stage::address_of(0);
    if (kind == 0) plan.processes[0].options.restart_guard = RestartGuard::strict;
    if (kind == 2) Drill::draw_guard(plan);
    Drill drill(plan, telling);
    if (kind == 0) restart_after_a_backup(drill);
    if (kind == 1) load_a_snapshot_without_info(drill);
    if (kind == 2) promote_a_late_clock(drill);
    if (kind == 3) {
        restart_behind_a_proxy(drill);
        swap_tokens_behind_a_proxy(drill);
    }
    return drill.finish();
}

}  // namespace quorumlock::sim
