#include "tests/sim/simulation/hiccups.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/handover.h>

#include "tests/sim/simulation/hiccup_servers.h"

namespace quorumlock::sim {

namespace {

class Hiccup {
  public:
    Hiccup(std::uint64_t seed, bool telling)
        : route_(static_cast<HiccupServers::Route>(seed / 8 % 7)),
          plan_(draw(seed, route_)),
          drill_(plan_, telling),
          servers_(drill_, route_) {
        if (seed / 56 % 2 == 1) servers_.swallow_in_stall();
    }

    Outcome run() {
        const Time length = luck_.chance(1, 4) ? luck_.between(7 * kSecond, 12 * kSecond)
                                               : luck_.between(kMilli, 3 * kSecond);
        // Only a failed request shows these, and then the service must find another connection.
        const bool is_silent = servers_.swallows_connections() ||
                               servers_.mishap() == Mishap::silence ||
                               servers_.mishap() >= Mishap::demotion;
        const Time noticing = servers_.mishap() == Mishap::freeze ? 2 * kSecond
                              : is_silent                         ? 300 * kMilli
                                                                  : 0;
        const Time ttl = std::max(2 * (length + noticing), 2 * kSecond);
        drill_.hold(kHolder, "held", {.ttl = Nanos(ttl), .renew = true});
        for (const int process : {kPatient, kHasty, kIdle}) service(process).open();
        drill_.pass(kSecond, kSecond + ttl / 3);
        begin_ = drill_.now() + 500 * kMilli;
        end_ = begin_ + length;
        back_ = servers_.noticed_by(begin_, end_) + 750 * kMilli;
        plan_calls();
        run_until(begin_);
        const std::size_t links = drill_.stage.network.links().size();
        servers_.strike();
        run_until(end_);
        count_connections(links);
        servers_.restore();
        run_until(std::max(back_ + 6 * kSecond, begin_ + ttl));
        if (servers_.quarantine() > 0) outlast_quarantine();
        if (!drill_.holds(kHolder))
            report("loss", "a renewed lock with a TTL of " + text_of(ttl) + " is lost");
        if (open_calls_ > 0) report("deadlines", "a call has not ended");
        over_ = true;
        locks_.clear();
        return drill_.finish();
    }

  private:
    using Mishap = HiccupServers::Mishap;
    static constexpr int kPatient = 0, kHasty = 1, kIdle = 2, kHolder = 3;
    static constexpr Nanos kTtl = std::chrono::seconds(30);
    static constexpr const char* kAdoption = "an adoption";
    static constexpr std::array<std::string_view, 7> kNewLocks{
        "a slot", "permits", "several names", "a job", "a try", "a try after a release", kAdoption};

    static Plan draw(std::uint64_t seed, HiccupServers::Route route) {
        Plan plan = HiccupServers::draw_plan(seed, route, kHolder + 1);
        Drill::draw_guard(plan);
        Random luck(seed, Luck::drill, 2);
        const auto long_limit = [&luck] { return Nanos(luck.scaled(500 * kMilli, kMinute)); };
        ServiceOptions& holder = plan.processes[kHolder].options;
        if (luck.chance(3, 4)) holder.node_timeout = long_limit();
        if (luck.chance(3, 4)) holder.connect_timeout = long_limit();
        if (luck.chance(1, 4)) holder.restart_guard = RestartGuard::off;
        if (luck.chance(1, 4)) holder.outage_grace = {};
        if (luck.chance(1, 4)) plan.processes[kPatient].options.connect_timeout = long_limit();
        ServiceOptions& hasty = plan.processes[kHasty].options;
        if (luck.chance(1, 2)) {
            hasty.outage_grace = {};
        } else {
            hasty.node_timeout = Nanos(luck.between(100 * kMilli, 250 * kMilli));
        }
        return plan;
    }

    SimService& service(int process) {
        return *drill_.stage.services[static_cast<std::size_t>(process)];
    }
    void run_until(Time end) { drill_.stage.run_until(end, &drill_.verdict); }
    void report(const char* checker, const std::string& what) {
        drill_.verdict.report(checker, "route " + std::to_string(static_cast<int>(route_)) +
                                           ", mishap " +
                                           std::to_string(static_cast<int>(servers_.mishap())) +
                                           " of " + text_of(end_ - begin_) + ": " + what);
    }

    void plan_calls() {
        const auto call_at = [this](Time when, int process) {
            drill_.stage.at(when, [this, process] { acquire(process); });
        };
        for (const int process : {kPatient, kHasty}) {
            for (Time at = drill_.now(); at < back_; at += luck_.between(kMilli, 400 * kMilli))
                call_at(at, process);
            for (int i = 0; i < 3; ++i)
                call_at(begin_ - luck_.scaled(50 * kMicro, 20 * kMilli), process);
        }
        for (const int process : {kPatient, kHasty, kIdle}) call_at(back_, process);
    }

    void outlast_quarantine() {
        run_until(back_ + servers_.quarantine());
        for (const int process : {kPatient, kHasty, kIdle}) acquire(process);
        drill_.pass(3 * kSecond, 3 * kSecond);
    }

    /// Checks how the call ends, and passes a success on.
    template <class T, class Next>
    void expect(int process, const char* what, Operation<T> call, Next next) {
        ++open_calls_;
        call.then([=, this, began = drill_.now()](Result<T> result) {
            --open_calls_;
            if (over_) return;
            judge(process, what, began, result ? nullptr : &result.error());
            if (result) next(result);
        });
    }

    void judge(int process, const char* what, Time began, const Error* error) {
        const std::string call =
            std::string(what) + " of process " + std::to_string(process) + " at " + text_of(began);
        const bool is_new_lock = std::ranges::contains(kNewLocks, what);
        if (is_new_lock && servers_.quarantine() > 0 && began < back_ + servers_.quarantine()) {
            if (error == nullptr && began > end_)
                report("quarantines", call + " succeeds in the quarantine");
            if (error != nullptr && shows_quarantine(*error)) error = nullptr;
        }
        if (error != nullptr && began >= back_)
            report("reconnecting", call + ": " + error->to_string());
        // Without its handle, a lock needs its key on a majority, and so does a delayed release. If
        // it was just granted, that may depend on a minority, for which no call waits.
        const bool needs_keys = call.starts_with("a delayed release") ||
                                call.starts_with(kAdoption) ||
                                call.find("by token") != std::string::npos;
        const bool lacks_vote =
            needs_keys && error != nullptr && error->code() == Errc::no_quorum &&
            error->nodes().size() == 3 &&
            std::ranges::count(error->nodes(), NodeVote::refused, &NodeReport::vote) == 1 &&
            drill_.now() - began < 600 * kMilli;
        const bool is_swallowed =
            servers_.mishap() == Mishap::stall && servers_.swallows_connections();
        if (error != nullptr && !lacks_vote && !is_swallowed && process == kPatient &&
            end_ - begin_ <= 3 * kSecond)
            report("hiccups", call + ": " + error->to_string());
        // A survey and an attempt may reach their time limits, and a try waits for one new
        // connection.
        const bool is_prompt =
            process == kHasty || (process == kPatient && began > begin_ + 6'500 * kMilli);
        const Time limit = is_prompt ? 1'100 * kMilli : 6'500 * kMilli;
        const Time took = drill_.now() - began;
        const Time for_claim = call.starts_with(kAdoption) ? kSecond : 0;
        if (took > limit + for_claim + service(process).options().connect_timeout.count())
            report("deadlines", call + " takes " + text_of(took));
    }

    void acquire(int process) {
        LockService& locks = service(process).locks();
        const std::string name = "n" + std::to_string(++names_);
        const auto keep = [this, process](Result<Lock>& lock) {
            use_later(process, locks_.emplace_back(*std::move(lock)));
        };
        const auto drop = [](const auto&) {};
        switch (luck_.number(0, 7)) {
            case 0:
                return expect(process, "a slot", locks.acquire_slot(name, luck_.number(1, 2)),
                              keep);
            case 1:
                return expect(process, "permits", locks.acquire_slots(name, 2, 2), drop);
            case 2:
                return expect(process, "several names", locks.acquire_all({name, name + "b"}),
                              drop);
            case 3:
                return expect(process, "a job",
                              detail::begin_job(locks, name, kTtl, {.wait = Nanos{0}}), drop);
            default:
                AcquireOptions options;
                options.fence = luck_.chance(3, 4);
                options.shared = luck_.chance(1, 4);
                return expect(process, "a try", locks.acquire(name, options), keep);
        }
    }

    void use_later(int process, Lock& lock) {
        const Time when = drill_.now() + luck_.between(0, 800 * kMilli);
        drill_.stage.at(when, [this, process, &lock] {
            LockService& locks = service(process).locks();
            const auto nothing = [](const auto&) {};
            switch (luck_.number(0, 7)) {
                case 0:
                    return expect(process, "an extension", lock.extend(kTtl), nothing);
                case 1:
                    return expect(process, "an extension by token",
                                  locks.extend(lock.resource(), lock.token(), kTtl), nothing);
                case 2:
                    return expect(process, "a delayed release",
                                  lock.release_after(Nanos(luck_.between(kMilli, 5 * kSecond))),
                                  nothing);
                case 3:
                    return expect(process, "a release by token",
                                  locks.release(lock.resource(), lock.token()), nothing);
                case 4:
                    if (const auto text = hand_over(lock))
                        expect(process, kAdoption, adopt(locks, *text), nothing);
                    return;
                case 5:
                    if (keeps_connections() && lock.slot() < 0)
                        expect(process, "a downgrade", lock.downgrade(), nothing);
                    return;
                default:
                    return release(process, std::move(lock));
            }
        });
    }

    /// Rule C6: a connection that ends under a downgrade costs the lock. A node that can find a
    /// replica leaves a silent primary after a second.
    bool keeps_connections() const {
        return servers_.mishap() == Mishap::stall && !servers_.swallows_connections() &&
               (route_ < HiccupServers::Route::list || end_ - begin_ < kSecond);
    }

    /// The call outlives the handle, and its success means that the lock is free.
    void release(int process, Lock lock) {
        const auto try_again = [this, process, name = std::string(lock.resource())] {
            expect(process, "a try after a release", service(process).locks().acquire(name),
                   [](const auto&) {});
        };
        expect(process, "a release", lock.release(), [this, try_again](const auto&) {
            if (route_ != HiccupServers::Route::proxy) return try_again();
            // Rule N6: an ACQUIRE that the proxy passes on late stays until its undo is repeated.
            drill_.stage.at(std::max(drill_.now(), back_ + kSecond), try_again);
        });
    }

    void count_connections(std::size_t from) {
        std::map<std::pair<int, int>, Time> counts;
        const auto& links = drill_.stage.network.links();
        for (std::size_t i = from; i < links.size(); ++i) {
            const int server = links[i]->node();
            if (server < 0 || !servers_.is_healthy(server)) continue;
            if (++counts[{links[i]->process().index(), server}] > 4 + 5 * (end_ - begin_) / kSecond)
                return report("reconnecting", links[i]->process().name() + " floods node " +
                                                  std::to_string(server));
        }
    }

    const HiccupServers::Route route_;
    const Plan plan_;
    Drill drill_;
    Random& luck_ = drill_.luck;
    HiccupServers servers_;
    std::deque<Lock> locks_;
    Time begin_ = 0, end_ = 0;
    Time back_ = 0;  ///< From then on, every call must succeed.
    int names_ = 0, open_calls_ = 0;
    bool over_ = false;
};

}  // namespace

Outcome run_hiccup(std::uint64_t seed, bool telling) { return Hiccup(seed, telling).run(); }

}  // namespace quorumlock::sim
