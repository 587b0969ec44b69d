#include <map>
#include <set>
#include <stop_token>
#include <string>
#include <utility>

#include "lib/service/handles/service_ref.h"
#include "tests/sim/simulation/call_limits.h"
#include "tests/sim/simulation/hiccup_servers.h"

namespace quorumlock::sim {

namespace {

class CallsInOutage {
  public:
    CallsInOutage(std::uint64_t seed, bool telling)
        : route_(static_cast<Route>(seed / 8 % 7)),
          plan_(draw(seed, route_)),
          drill_(plan_, telling),
          servers_(drill_, route_) {}

    Outcome run() {
        for (const auto& service : drill_.stage.services) service->open();
        take(kScript, "block", 30 * kSecond);
        for (const char* name : {"cancelled", "intact", "broken", "again"})
            take(kServer, name, 30 * kSecond);
        take(kServer, "expiring", 8 * kSecond);
        drill_.pass(6 * kSecond, 7'500 * kMilli);
        for (const auto& server : drill_.stage.servers) server->execute({"DEL", "broken"});
        servers_.strike();
        drill_.pass(100 * kMilli, 200 * kMilli);
        release();
        end_blocks();
        lock_again();
        try_with_deadlines();
        drill_.pass(kMilli, 2'800 * kMilli);
        servers_.restore();
        restored_at_ = drill_.now();
        drill_.pass(8 * kSecond, 8 * kSecond);
        if (open_calls_ > 0) report("deadlines", "a call has not ended");
        locks_.clear();
        over_ = true;
        return drill_.finish();
    }

  private:
    using Mishap = HiccupServers::Mishap;
    using Route = HiccupServers::Route;
    static constexpr int kScript = 0, kServer = 1;
    static constexpr Time kAtOnce = 150 * kMilli, kOneRequest = 550 * kMilli;
    static constexpr Time kFirstReply = 40 * kMilli;
    static constexpr Time kGrace = 5 * kSecond + kOneRequest;

    static Plan draw(std::uint64_t seed, Route route) {
        Plan plan = HiccupServers::draw_plan(seed, route, 2);
        Drill::draw_guard(plan);
        if (seed / 8 % 3 != 0) return plan;
        for (ProcessPlan& process : plan.processes) {
            process.options.node_timeout = Nanos(500 * kMilli);
            process.options.node_timeout_inherited = true;
        }
        return plan;
    }

    SimService& service(int process) {
        return *drill_.stage.services[static_cast<std::size_t>(process)];
    }
    void report(const char* checker, const std::string& what) {
        drill_.verdict.report(
            checker, "route " + std::to_string(static_cast<int>(route_)) + ", mishap " +
                         std::to_string(static_cast<int>(servers_.mishap())) + ": " + what);
    }
    /// The programs see no error, only that no reply comes. A proxy may hold commands back.
    bool looks_like_stall() const {
        const Mishap mishap = servers_.mishap();
        return mishap == Mishap::stall || mishap == Mishap::silence || mishap == Mishap::freeze ||
               (route_ == Route::proxy && mishap == Mishap::restart) ||
               servers_.held_by_proxy() > 0;
    }
    /// A network that swallows new connections may delay the reconnect beyond the grace.
    bool reconnects_in_time() const { return !servers_.swallows_connections(); }

    template <class T, class Check>
    void expect(const std::string& what, Time limit, Operation<T> call, Check check) {
        ++open_calls_;
        call.then([=, this, began = drill_.now()](Result<T> result) {
            --open_calls_;
            if (over_) return (void)result.has_value();
            const Time took = drill_.now() - began;
            if (took > limit) report("deadlines", what + " takes " + text_of(took));
            if (!check(result))
                report("verdicts", what + ": " + (result ? "ok" : result.error().to_string()));
        });
    }

    void take(int process, const std::string& name, Time ttl) {
        const bool shared = drill_.luck.chance(1, 4);
        if (shared && process == kServer) read_locks_.insert(name);
        expect("an acquire", kSecond,
               service(process).locks().acquire(name, {.ttl = Nanos(ttl), .shared = shared}),
               [this, name](Result<Lock>& lock) {
                   if (!lock) return false;
                   locks_[name] = *std::move(lock);
                   return true;
               });
    }

    void end_blocks() {
        expect("the end of a block", looks_like_stall() ? kGrace : kAtOnce,
               detail::end_block(locks_["block"]), [this](const Result<void>& verdict) {
                   stop_script();
                   return verdict.has_value();
               });
        const Time until_cancel = drill_.luck.scaled(kMicro, kSecond);
        drill_.stage.at(drill_.now() + until_cancel, [this] { stop_.request_stop(); });
        expect("a cancelled end of a block", until_cancel + kAtOnce,
               detail::end_block(locks_["cancelled"], stop_.get_token()),
               [](const Result<void>& verdict) { return verdict.has_value(); });
    }

    /// The release of a block may still be under way, but the next acquire must not overtake it.
    /// The exception is a server that stops being busy between two readers' releases (rule N9).
    void lock_again() {
        const bool excused = servers_.mishap() == Mishap::busy && read_locks_.contains("again") &&
                             read_locks_.size() > 1;
        const auto try_again = [this, excused](const Result<void>& verdict) {
            expect("a try after its own block", kGrace, service(kServer).locks().acquire("again"),
                   [excused](const Result<Lock>& lock) {
                       return lock || lock.error().code() != Errc::contended || excused;
                   });
            return verdict.has_value();
        };
        expect("the end of a block", kGrace, detail::end_block(locks_["again"]), try_again);
    }

    /// A shutdown may time out. The close at the script's exit then waits for the release.
    void stop_script() {
        if (drill_.luck.chance(1, 2)) return close_script();
        expect("a shutdown", kSecond + kOneRequest,
               service(kScript).locks().shutdown(Nanos(kSecond)),
               [this](const Result<void>& result) {
                   close_script();
                   return result || result.error().code() == Errc::timed_out;
               });
    }

    void close_script() {
        expect("a close", kGrace, service(kScript).close(), [this](const Result<void>&) {
            service(kScript).abandon();
            if (!is_free("block") && reconnects_in_time())
                report("leftovers", "a script has left the lock of its block");
            return true;
        });
    }

    bool is_free(const std::string& name) {
        const auto keys_on = [&](int index) {
            SimServer& server = drill_.server(index);
            return server.is_down() || server.redis().value(name, server.wall()) != nullptr ? 1 : 0;
        };
        if (route_ == Route::three) return keys_on(0) + keys_on(1) + keys_on(2) < 2;
        return keys_on(servers_.mishap() >= Mishap::demotion ? 1 : 0) == 0;
    }

    void release() {
        const auto says_gone = [](const Result<void>& result) {
            return !result && result.error().code() == Errc::not_held;
        };
        // If a connection ends under the release, that may have deleted the key. So this one
        // goes first: a node drops its connection to a replica that refuses a release.
        const bool keeps_connection = servers_.mishap() == Mishap::stall && route_ < Route::list;
        // In a quarantine, a missing key may have been lost, and nobody else can have had the lock
        // since then (rule G7).
        const bool must_notice =
            (!looks_like_stall() || keeps_connection) && servers_.quarantine() == 0;
        expect("the release of a broken lock", kGrace, locks_["broken"].release(),
               [=, this, began = drill_.now()](const Result<void>& result) {
                   // A failover can end the connection before the first reply (rule R12).
                   const bool is_cut =
                       servers_.mishap() >= Mishap::demotion && restored_at_ < began + kFirstReply;
                   return says_gone(result) || !must_notice || (result && is_cut);
               });
        expect("a release", kGrace, locks_["intact"].release(),
               [this, says_gone](const Result<void>& result) {
                   return result || (!reconnects_in_time() && !says_gone(result));
               });
        expect("the release of an expiring lock", kGrace, locks_["expiring"].release(),
               [says_gone](const Result<void>& result) { return !says_gone(result); });
    }

    void try_with_deadlines() {
        const detail::ServiceRef locks(service(kServer).locks());
        const auto is_not_contended = [](const Result<Lock>& lock) {
            return lock || lock.error().code() != Errc::contended;
        };
        expect("a try after its deadline", looks_like_stall() ? kOneRequest : kAtOnce,
               locks.acquire("late", {}, {}, {.has_deadline = true}), is_not_contended);
        const Time wait = drill_.luck.scaled(kMicro, 2 * kSecond);
        expect("a wait", wait + 30 * kMilli, locks.acquire("soon", {.wait = Nanos(wait)}, {}),
               is_not_contended);
    }

    const Route route_;
    const Plan plan_;
    Drill drill_;
    HiccupServers servers_;
    std::map<std::string, Lock> locks_;
    std::set<std::string> read_locks_;
    std::stop_source stop_;
    Time restored_at_ = kNever;
    int open_calls_ = 0;
    bool over_ = false;
};

}  // namespace

Outcome run_calls_in_outage(std::uint64_t seed, bool telling) {
    return CallsInOutage(seed, telling).run();
}

}  // namespace quorumlock::sim
