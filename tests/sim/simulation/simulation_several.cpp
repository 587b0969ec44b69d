// The end of some runs: clients that need several locks at once, after all faults have ended. Rules
// S1 and S2.
//
// - All places of a semaphore are held for a long time, and a client waits. Whichever place is
//   released, the waiter gets it long before the leases would have ended.
// - Callers that name the same locks in different orders all get them, several times.
// - A leader resigns, and another client becomes the leader.
#include <algorithm>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

namespace {

constexpr Time kWoken = 3 * kSecond;
constexpr int kTurns = 3;

}  // namespace

void Simulation::make_several() {
    for (std::size_t i = 0; i < plan_.several.size(); ++i) {
        SimService& service = *services_[static_cast<std::size_t>(plan_.several[i])];
        several_.push_back(
            std::make_unique<SeveralClient>(service, *judge_, plan_, static_cast<int>(i)));
        several_.back()->start();
    }
}

void Simulation::share() {
    std::vector<SeveralClient*> all;
    for (const auto& client : several_) {
        SimService& service = client->service();
        const bool there = !service.process().dead() && service.is_open() && !service.closing();
        // Fencing numbers need a quorum of correct clocks: rule F5.
        if (!there || service.options().retry_delay == Nanos(0)) continue;
        if (clocks_are_right(service.process())) all.push_back(client.get());
    }
    if (all.size() < 2 || round_trips(1) >= kMinute) return;
    say("several locks");
    Time ready = judge_->progress.repaired_at() + kReconnected + kReopened;
    // A service that had no time for its releases when it was closed has left its locks behind.
    for (std::size_t i = plan_.ordinary; i < plan_.resources.size(); ++i) {
        ready = std::max(ready, judge_->progress.leases_end(static_cast<int>(i)));
    }
    run_until(std::max<Time>(ready - world_.now(), 0), [] { return false; });
    if (!judge_->verdict.broken()) share_places(*all[0], *all[1]);
    if (!judge_->verdict.broken()) share_names(all);
    if (!judge_->verdict.broken()) lead_in_turn(*all[0], *all[1]);
}

void Simulation::share_places(SeveralClient& holder, SeveralClient& waiter) {
    if (holder.service().options().max_ttl < kLeastLease) return;
    const auto take = [](SeveralClient& client, Nanos ttl, bool& got) {
        AcquireOptions options;
        options.ttl = ttl;
        options.renew = false;
        options.wait = Nanos(kMinute);
        client.take_place(kPlaces, options, [&got](bool place) { got = place; });
    };
    for (int place = 0; place < kPlaces; ++place) {
        bool got = false;
        take(holder, std::min(kLongestLease, holder.service().options().max_ttl), got);
        run_until(kMinute, [&] { return got; });
        if (!got) return judge_->verdict.report("places", "nobody gets a place that is free");
    }
    bool got = false;
    take(waiter, kLastTtl, got);
    run_until(kSubscribed, [&] { return got; });
    if (judge_->verdict.broken()) return;
    if (got) return judge_->verdict.report("places", "a place is given that is held");
    holder.drop(Random(plan_.seed, Luck::several, 100).below(kPlaces));
    run_until(kWoken, [&] { return got; });
    if (!got) judge_->verdict.report("places", "a waiter is not woken by a place that is released");
    holder.drop_all();
    waiter.drop_all();
}

void Simulation::share_names(const std::vector<SeveralClient*>& all) {
    int done = 0;
    bool refused = false;
    const std::function<void(SeveralClient&, int)> take = [&](SeveralClient& client, int turns) {
        AcquireOptions options;
        options.ttl = kLastTtl;
        options.wait = Nanos(kMinute);
        client.take_names(options, [&, turns](bool got) {
            refused = refused || !got;
            client.drop_all();
            if (turns > 1) return take(client, turns - 1);
            ++done;
        });
    };
    for (SeveralClient* client : all) take(*client, kTurns);
    const bool ended = run_until(2 * kMinute, [&] { return done == static_cast<int>(all.size()); });
    if (!ended || refused) {
        judge_->verdict.report("names",
                               "callers that name the same locks keep them from each other");
    }
}

void Simulation::lead_in_turn(SeveralClient& first, SeveralClient& second) {
    first.stand(kLastTtl);
    second.stand(kLastTtl);
    run_until(kMinute, [&] { return first.leads() || second.leads(); });
    SeveralClient& leader = first.leads() ? first : second;
    SeveralClient& other = first.leads() ? second : first;
    if (!leader.leads()) return judge_->verdict.report("leaders", "nobody is elected");
    leader.drop_all();
    run_until(kWoken, [&] { return other.leads(); });
    if (!other.leads()) judge_->verdict.report("leaders", "nobody follows a leader that resigned");
    first.drop_all();
    second.drop_all();
}

}  // namespace quorumlock::sim
