#include "tests/sim/simulation/drill.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "tests/sim/redis/keys.h"
#include "tests/sim/simulation/drill_proxies.h"

namespace quorumlock::sim {

namespace {

/// `max_ttl`, its drift of 1 % and 1 s, by the slowest clock of a drill.
Time quarantine_of(const ServiceOptions& options) {
    if (options.restart_guard == RestartGuard::off) return 0;
    return options.max_ttl.count() + options.max_ttl.count() / 100 + kSecond + 20 * kMilli;
}

}  // namespace

bool shows_quarantine(const Error& error) {
    return std::ranges::contains(error.nodes(), CauseClass::quarantined, &NodeReport::kind);
}

Outcome run_drill(std::uint64_t seed, bool telling) {
    if (seed % 128 == 22) return run_address_drill(seed, telling);
    if (seed % 128 == 118) return run_connection_drill(seed, telling);
    if (seed % 128 == 86) return run_one_server_drill(seed, telling);
    if (seed % 256 == 102) return run_endpoint_drill(seed, telling);
    if (seed % 256 == 230) return run_promotion_drill(seed, telling);
    if (seed % 128 == 54) return run_proxy_drill(seed, telling);
    if (seed % 128 == 70) return run_outage_drill(seed, telling);
    return seed % 64 == 6 ? run_restart_drill(seed, telling) : run_failover_drill(seed, telling);
}

Plan Drill::draw_plan(std::uint64_t seed, int servers, int processes) {
    Random random(seed, Luck::drill);
    Plan plan;
    plan.seed = seed;
    plan.nodes.resize(static_cast<std::size_t>(servers));
    for (NodePlan& node : plan.nodes) {
        node.server.ppm = random.between(-100, 100);
        node.server.wall = kWallStart + random.between(-100'000, 100'000);
        node.server.uptime = 86'400'000'000;
        node.base = random.scaled(50 * kMicro, 5 * kMilli);
        node.jitter = node.base / 2;
    }
    plan.processes.resize(static_cast<std::size_t>(processes));
    for (ProcessPlan& process : plan.processes) {
        process.traits.boot_reading = random.scaled(kSecond, 10'000 * kSecond);
        process.traits.ppm = random.between(-100, 100);
        process.traits.turn = 10 * kMicro;
        process.longest_lag = random.scaled(kMicro, 20 * kMilli);
    }
    return plan;
}

void Drill::draw_guard(Plan& plan) {
    if (Random(plan.seed, Luck::drill, 8).chance(1, 2)) return;
    for (ProcessPlan& process : plan.processes) process.options.restart_guard = RestartGuard::off;
}

Drill::Drill(const Plan& plan, bool telling)
    : stage(plan, telling),
      luck(plan.seed, Luck::drill, 1),
      quarantine_(quarantine_of(plan.processes.front().options)),
      programs_(plan.processes.size()) {
    outcome_.seed = plan.seed;
    outcome_.strict = true;
}

Time Drill::quarantine_after_failover() const {
    return quarantine_ > 0 ? quarantine_ + 15 * kSecond : 0;
}

void Drill::copy_key(int from, int to, const std::string& key) {
    const Key* const found = server(from).redis().key(key, server(from).wall());
    if (found == nullptr) return;
    Key copy = *found;
    if (copy.expires_ms != kNeverMs)
        copy.expires_ms += (server(to).wall() - server(from).wall()) / 1000 + 1;
    server(to).redis().put_key(copy, server(to).wall());
}

// ---- the programs ----

Drill::Program& Drill::open(int process) {
    Program& program = programs_[static_cast<std::size_t>(process)];
    program.service = stage.services[static_cast<std::size_t>(process)].get();
    program.service->open();
    return program;
}

void Drill::hold(int process, const std::string& name, const AcquireOptions& options) {
    Program& program = open(process);
    program.service->locks().acquire(name, options).then([this, &program](Result<Lock> result) {
        if (over_) return;
        if (!result) return verdict.report("progress", result.error().to_string());
        on_granted(program, *std::move(result));
    });
}

void Drill::contend(int process, Nanos ttl) {
    Program& program = open(process);
    program.ttl = ttl;
    acquire(program);
}

bool Drill::holds(int process) {
    const std::optional<Lock>& lock = programs_[static_cast<std::size_t>(process)].lock;
    return lock && lock->held();
}

void Drill::acquire(Program& program) {
    AcquireOptions options;
    options.ttl = program.ttl;
    options.renew = luck.chance(1, 2);
    if (luck.chance(1, 2)) options.wait = Nanos(luck.scaled(50 * kMilli, 3 * kSecond));
    ++outcome_.operations;
    program.service->locks()
        .acquire(kContested, options)
        .then([this, &program](Result<Lock> result) {
            const bool granted = result.has_value();
            if (over_) return;
            if (granted) on_granted(program, *std::move(result));
            const Time pause = luck.scaled(20 * kMilli, 1'500 * kMilli);
            stage.at(now() + pause, [this, &program] { go_on(program); });
        });
}

void Drill::on_granted(Program& program, Lock lock) {
    const std::string who = program.service->process().name();
    stage.trace.note(now(), Mark::held, 0, lock.fence(), [&] {
        return who + " holds " + std::string(lock.resource()) + ", fencing token " +
               std::to_string(lock.fence());
    });
    if (lock.resource() == kContested) {
        ++outcome_.grants;
        for (const Program& other : programs_) {
            if (!other.lock || other.lock->resource() != kContested || !other.lock->held()) {
                continue;
            }
            verdict.report("exclusion",
                           who + " gets the lock of " + other.service->process().name());
        }
        if (lock.fence() <= std::exchange(fence_, lock.fence())) {
            verdict.report("fences", who + " gets a fencing token that is not the largest");
        }
    }
    program.lock.emplace(std::move(lock));
}

void Drill::go_on(Program& program) {
    if (program.lock) {
        program.lock.reset();
        const Time pause = luck.scaled(kMilli, 500 * kMilli);
        return stage.at(now() + pause, [this, &program] { go_on(program); });
    }
    if (!luck.chance(1, 6)) return acquire(program);
    program.service->close().then([this, &program](const Result<void>&) {
        program.service->abandon();
        if (over_) return;
        stage.at(now(), [this, &program] {
            program.service->open();
            acquire(program);
        });
    });
}

// ---- the operator ----

void Drill::pass(Time least, Time most) {
    stage.run_until(now() + luck.between(least, most), &verdict);
}

void Drill::announce(const std::string& what) {
    ++outcome_.faults;
    stage.trace.note(now(), Mark::fault, 0, std::string_view(what),
                     [&] { return "FAULT " + what; });
}

void Drill::await_grant(Time most) {
    const int before = outcome_.grants;
    const Time end = now() + most;
    while (outcome_.grants == before && !verdict.broken() && stage.world.step(end)) {
    }
    if (outcome_.grants == before) verdict.report("progress", "nobody gets the lock any more");
}

Outcome Drill::finish() {
    outcome_.lasted = now();
    over_ = true;
    for (Program& program : programs_) program.lock.reset();
    stage.close();
    for (const auto& service : stage.services) {
        if (!service->dismantle()) verdict.report("bounds", "a closed service is still in use");
    }
    outcome_.take_record(stage.trace, stage.tally);
    outcome_.steps = stage.world.steps();
    if (verdict.broken()) outcome_.violation = verdict.violation();
    return outcome_;
}

}  // namespace quorumlock::sim
