#include "tests/sim/simulation/schedule_changes.h"

#include <array>
#include <memory>
#include <utility>
#include <vector>

#include <quorumlock/jobs.h>

#include "lib/nodes/redis/redis_scripts.h"
#include "tests/sim/record/entry.h"

namespace quorumlock::sim {

ScheduleChanges::ScheduleChanges(const SchedulePlan& plan, Stage& stage, Verdict& verdict)
    : stage_(stage),
      verdict_(verdict),
      luck_(plan.world.seed, Luck::schedule, 2),
      jobs_(verdict, stage.servers.size(), plan.odd_clocks) {}

void ScheduleChanges::run(std::span<const int> processes) {
    constexpr std::array<Time, 3> kPeriods{3 * kSecond, 6 * kSecond, 30 * kSecond};
    // With more runs, the machines' wall clocks would have to be right (rule O6).
    constexpr int kCalls = JobHistory::kMaxRuns;
    stage_.on_request = [this](SimServer& server, const std::vector<std::string_view>& words) {
        if (words.size() == 4 && words[1] == nodes::kReadMarkScript) on_read(server, words[3]);
    };
    const int last_server = static_cast<int>(stage_.servers.size()) - 1;
    const int clock_goes_back = luck_.number(1, kCalls);
    const bool mostly_keyed = luck_.chance(1, 4);
    for (int number = 1; number <= kCalls && !verdict_.broken(); ++number) {
        Jobs::Call call;
        call.number = number;
        call.invoked = now();
        call.period = luck_.pick(kPeriods);
        call.again = luck_.chance(1, 4);
        if (luck_.chance(1, 6) != mostly_keyed) call.key = "key";
        outage_at_read_ = luck_.chance(1, 8);
        const int process = processes[luck_.below(processes.size())];
        invoke(*stage_.services[static_cast<std::size_t>(process)], call);
        pass(kSecond);
        if (number == clock_goes_back) {
            SimServer& server = *stage_.servers[luck_.below(stage_.servers.size())];
            note("the clock of " + server.name() + " goes back");
            server.jump(-luck_.between(2 * kPeriods.back(), 5 * kPeriods.back()) / kMicro);
        }
        if (luck_.chance(1, 2)) set_away(luck_.chance(1, 2) ? luck_.number(0, last_server) : -1);
        pass(luck_.between(0, 8 * kSecond));
    }
    set_away(-1);
    stage_.on_request = {};
}

void ScheduleChanges::note(const std::string& what) {
    stage_.trace.note(now(), Mark::call, 0, std::string_view(what), [&] { return "JOB " + what; });
}

void ScheduleChanges::pass(Time time) {
    stage_.at(now() + time, [] {});
    stage_.run_until(now() + time, &verdict_);
}

void ScheduleChanges::set_away(int server) {
    note(server < 0 ? "no node is away" : "node " + std::to_string(server) + " is away");
    away_ = server;
    for (const auto& each : stage_.servers) each->redis().state.loading = each->index() == server;
}

void ScheduleChanges::on_read(SimServer& server, std::string_view record) {
    if (server.redis().state.loading) return;
    jobs_.read(server, record, now());
    if (!std::exchange(outage_at_read_, false)) return;
    note("only " + server.name() + " replies");
    for (const auto& each : stage_.servers) each->redis().state.loading = each.get() != &server;
    stage_.at(now() + 300 * kMilli, [this] { set_away(away_); });
}

template <class T>
std::optional<T> ScheduleChanges::result_of(SimService& service, Operation<T> operation) {
    const auto slot = std::make_shared<std::optional<Result<T>>>();
    recorded(service.process(), std::move(operation)).then([slot](Result<T> result) {
        slot->emplace(std::move(result));
    });
    std::optional<Result<T>>& result = *slot;
    const Time limit = now() + 5 * kMinute;
    while (!result && stage_.world.step(limit)) {
    }
    if (result && *result) return *std::move(*result);
    verdict_.report("jobs", result ? result->error().to_string() : "a call does not end");
    return std::nullopt;
}

void ScheduleChanges::invoke(SimService& service, const Jobs::Call& call) {
    note("call " + std::to_string(call.number) + ", once per " +
         std::to_string(call.period / kSecond) + " s" + (call.key.empty() ? "" : ", with a key") +
         (call.again ? ", again" : ""));
    OnceOptions options;
    options.ttl = Nanos(SchedulePlan::kTtl);
    options.fence = false;  // Otherwise the server with the wrong clock could not vote.
    options.key = call.key;
    options.again = call.again;
    jobs_.invoked(call);
    auto turn = result_of(
        service, detail::begin_job(service.locks(), "changing", Nanos(call.period), options));
    if (!turn) return;
    jobs_.decided(turn->must_run(), now());
    if (!turn->must_run()) return note("skips");
    pass(luck_.scaled(kMilli, kSecond));
    detail::JobResult result;
    result.succeeded = luck_.chance(2, 3);
    result.counts_anyway = luck_.chance(1, 3);
    result.exit_code = call.number;
    note(result.succeeded ? "succeeds" : result.counts_anyway ? "fails, but counts" : "fails");
    if (result.succeeded || result.counts_anyway) jobs_.counted(now());
    (void)result_of(service, turn->end(result));
}

}  // namespace quorumlock::sim
