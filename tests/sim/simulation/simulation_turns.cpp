// The end of some runs: all clients acquire the same lock again and again, and hold it for a while.
// Rules U2 and U6.
//
// - There are no faults, and every server sends notifications. Processes that are stopped, or whose
//   callbacks are late, take no part, because others may overtake them.
// - While a client waits, clients of other processes get the lock at most kMostPassed times.
//   Its first kTurnAlone does not count, because it needs a moment to enter the line.
// - If one server is down all the time, no service has more than kPendingUndos undos pending for
//   it. They belong to the acquires that were under way when it went down. It never got any of the
//   later ones.
#include <algorithm>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

namespace {

constexpr int kGrants = 150;
constexpr int kMostPassed = 100;
constexpr Time kTurnAlone = 50 * kMilli;
constexpr std::size_t kPendingUndos = 8;
constexpr std::size_t kMostClients = 6;

}  // namespace

void Simulation::take_turns() {
    struct Contender {
        SimClient* client;
        const SimProcess* process;
        bool waits = false;
        Time since = 0;
        int passed = 0;
    };
    Random random(plan_.seed, Luck::waiting, 3);
    if (plan_.dapr || random.below(8) != 0 || round_trips(1) >= kMinute) return;
    std::vector<Contender> all;
    for (const auto& client : clients_) {
        if (!is_there(*client) || client->asks_without_pause() || all.size() == kMostClients)
            continue;
        const SimProcess& process = client->service().process();
        const ProcessPlan& plan = plan_.processes[static_cast<std::size_t>(process.index())];
        if (plan.longest_lag > 0 || plan.traits.longest_theft > 0) continue;
        if (right_clocks(process) < static_cast<int>(servers_.size())) continue;
        all.push_back({client.get(), &process});
    }
    const auto is_another = [&](const Contender& one) { return one.process != all[0].process; };
    if (std::none_of(all.begin(), all.end(), is_another)) return;
    say("turns");
    const Time hold = std::array<Time, 3>{0, 2 * kMilli, 20 * kMilli}[random.below(3)];
    SimServer* const down =
        servers_.size() > 2 && random.chance(1, 3) ? servers_.back().get() : nullptr;
    const int last = static_cast<int>(servers_.size()) - 1;
    // Releases of the checks before this one, and undos that are repeated to be sure, do not count.
    std::vector<std::size_t> before;
    for (const auto& service : services_) before.push_back(service->pending_undos_on(last));
    if (down != nullptr) down->crash(false);
    Contender* holder = nullptr;
    int grants = 0;
    const auto somebody_holds = [&] {
        for (Contender& one : all) {
            if (one.waits || &one == holder || grants >= kGrants || !one.client->idle()) continue;
            one.waits = true;
            one.since = world_.now();
            one.passed = 0;
            one.client->acquire_for_sure(0, kLastTtl, Nanos(kMinute), true, [&](bool granted) {
                one.waits = false;
                if (granted) holder = &one;
            });
        }
        return holder != nullptr;
    };
    while (run_until(kMinute, somebody_holds) && !judge_->verdict.broken()) {
        ++grants;
        run_until(hold, [] { return false; });
        for (Contender& one : all) {
            if (!one.waits || one.process == holder->process) continue;
            if (world_.now() - one.since <= kTurnAlone || ++one.passed <= kMostPassed) continue;
            return judge_->verdict.report(
                "turns", "client " + std::to_string(one.client->index()) + " waits for r0, and " +
                             "other processes got it " + std::to_string(one.passed) + " times");
        }
        std::exchange(holder, nullptr)->client->release_last();
        if (grants < kGrants) continue;
        const auto waits = [](const Contender& one) { return one.waits; };
        if (std::none_of(all.begin(), all.end(), waits)) break;
    }
    run_until(kMinute, [&] {
        return std::all_of(all.begin(), all.end(),
                           [](const Contender& one) { return one.client->idle(); });
    });
    if (down == nullptr) return;
    for (std::size_t i = 0; i < services_.size(); ++i) {
        const auto& service = services_[i];
        const std::size_t pending_undos = service->pending_undos_on(last);
        if (pending_undos <= before[i] + kPendingUndos || judge_->verdict.broken()) continue;
        judge_->verdict.report("turns", service->process().name() + " has " +
                                            std::to_string(pending_undos) +
                                            " pending undos for a server that was down");
    }
    down->start_again(true);
}

}  // namespace quorumlock::sim
