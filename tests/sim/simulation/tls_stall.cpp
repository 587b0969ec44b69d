#include "tests/sim/simulation/tls_stall.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <vector>

#include "tests/sim/simulation/hiccup_servers.h"

namespace quorumlock::sim {

namespace {

class TlsStall {
  public:
    TlsStall(std::uint64_t seed, bool telling)
        : route_(kRoutes.at(seed / 32 % kRoutes.size())),
          plan_(draw(seed, route_)),
          drill_(plan_, telling),
          servers_(drill_, route_),
          served_at_(plan_.processes.size(), -1) {}

    Outcome run() {
        const bool moves = route_ == Route::address && drill_.luck.chance(1, 2);
        servers_.choose(moves ? HiccupServers::Mishap::freeze : HiccupServers::Mishap::stall);
        start();
        if (count_links(/*knocks=*/true) > 0) report("a healthy server gets a knock");

        first_link_ = drill_.stage.network.links().size();
        const Time begin = drill_.now();
        servers_.strike();
        drill_.pass(kSecond, 18 * kSecond);
        const Time outage = drill_.now() - begin;
        check_knocks(outage);
        servers_.restore();

        const Time allowed = !moves         ? 2 * kSecond
                             : is_proxied() ? 2 * kSecond + std::max(4 * kSecond, outage)
                                            : 5 * kSecond;
        await_all(allowed);
        drill_.pass(2 * kSecond, 2 * kSecond);
        if (!moves) check_resumed();
        over_ = true;
        return drill_.finish();
    }

  private:
    using Route = HiccupServers::Route;
    static constexpr std::array kRoutes{Route::address, Route::name, Route::address,
                                        Route::sentinel, Route::cluster};

    static Plan draw(std::uint64_t seed, Route route) {
        Random luck(seed, Luck::drill, 5);
        Plan plan = HiccupServers::draw_plan(seed, route, luck.number(4, 12));
        const auto middlebox = static_cast<Middlebox>(luck.number(0, 2));
        const Time handshake = luck.between(kMilli, 20 * kMilli);
        for (NodePlan& node : plan.nodes) {
            node.server.middlebox = middlebox;
            node.server.capacity.handshake = handshake;
            node.server.capacity.delays_commands = middlebox != Middlebox::ends_tls;
        }
        plan.uri.replace(0, 5, "rediss");
        return plan;
    }

    bool is_proxied() const { return plan_.nodes[0].server.middlebox == Middlebox::ends_tls; }
    int programs() const { return static_cast<int>(served_at_.size()); }
    void report(const std::string& what) {
        drill_.verdict.report("knocks", "route " + std::to_string(static_cast<int>(route_)) + ", " +
                                            std::to_string(programs()) + " programs: " + what);
    }

    /// Counts the connections that have reached the first server since `first_link_`.
    std::ptrdiff_t count_links(bool knocks) const {
        const auto& all = drill_.stage.network.links();
        return std::count_if(all.begin() + static_cast<std::ptrdiff_t>(first_link_), all.end(),
                             [knocks](const auto& link) {
                                 return link->node() == 0 && link->bypasses_tls == knocks;
                             });
    }

    void start() {
        for (int program = 0; program < programs(); ++program) {
            drill_.hold(program, "held" + std::to_string(program), {.renew = true});
            drill_.pass(500 * kMilli, 2 * kSecond);  // This spreads the renewals.
            take_free_lock(static_cast<std::size_t>(program));
        }
        drill_.pass(2 * kSecond, 2 * kSecond);
    }

    void take_free_lock(std::size_t program) {
        drill_.stage.services[program]
            ->locks()
            .acquire("free" + std::to_string(++names_), {.fence = false})
            .then([this, program](const Result<Lock>& result) {
                if (result || (servers_.quarantine() > 0 && shows_quarantine(result.error())))
                    served_at_[program] = drill_.now();
                if (over_) return;
                drill_.stage.at(drill_.now() + drill_.luck.between(100 * kMilli, 400 * kMilli),
                                [this, program] {
                                    if (!over_) take_free_lock(program);
                                });
            });
    }

    void check_knocks(Time outage) {
        constexpr int kHolderKnocks = 3;
        const Time early = std::min(outage, 5 * kSecond);
        const Time most =
            is_proxied() ? 1 : 1 + (early + (outage - early) * 2 / 3) / kSecond + kHolderKnocks;
        if (const auto knocks = count_links(/*knocks=*/true); knocks > most * programs())
            report(std::to_string(knocks) + " knocks in " + text_of(outage));
    }

    void await_all(Time allowed) {
        const Time since = drill_.now();
        drill_.pass(allowed, allowed);
        if (std::ranges::min(served_at_) < since)
            report("one gets no lock " + text_of(allowed) + " after the outage");
    }

    void check_resumed() {
        const auto handshakes = count_links(/*knocks=*/false);
        if (!is_proxied() && 2 * handshakes > programs())
            report("the stall has caused " + std::to_string(handshakes) + " handshakes");
        for (int program = 0; program < programs(); ++program) {
            if (!drill_.holds(program)) report("a renewed lock is lost");
        }
    }

    const Route route_;
    const Plan plan_;
    Drill drill_;
    HiccupServers servers_;
    std::vector<Time> served_at_;  ///< When each last got a lock, or met the quarantine.
    std::size_t first_link_ = 0;
    int names_ = 0;
    bool over_ = false;
};

}  // namespace

Outcome run_tls_stall(std::uint64_t seed, bool telling) { return TlsStall(seed, telling).run(); }

}  // namespace quorumlock::sim
