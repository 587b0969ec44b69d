#include "tests/sim/simulation/late_servers.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <string>

#include <quorumlock/detail/job_turn.h>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class LateServers {
  public:
    LateServers(std::uint64_t seed, bool telling)
        : count_(kCounts.at(seed / 16 % kCounts.size())),
          kind_(kKinds.at(seed / 64 % kKinds.size())),
          plan_(draw(seed)),
          drill_(plan_, telling) {}

    Outcome run() {
        for (int server = 0; server < count_; ++server) drill_.server(server).crash(false);
        opened_at_ = drill_.now();
        for (const auto& service : drill_.stage.services) {
            service->open();
            call(service->locks(), service->process().name());
        }
        const int absent = kind_ == Kind::one_stays_away ? drill_.luck.number(0, count_ - 1) : -1;
        for (int server = 0; server < count_; ++server) {
            if (server != absent) start_later(server);
        }
        drill_.pass(2 * kGrace, 2 * kGrace);
        if (open_calls_ > 0) report("a call has not ended");
        over_ = true;
        return drill_.finish();
    }

  private:
    enum class Kind : std::uint8_t { all_come, one_stays_away, default_grace };
    static constexpr std::array kCounts{3, 2, 5, 1};
    static constexpr std::array kKinds{Kind::all_come, Kind::one_stays_away, Kind::all_come,
                                       Kind::default_grace};
    static constexpr Time kGrace = 15 * kSecond, kSoon = 2'500 * kMilli;

    Plan draw(std::uint64_t seed) const {
        Plan plan = Drill::draw_plan(seed, count_, 2);
        if (kind_ == Kind::default_grace) return plan;
        for (ProcessPlan& process : plan.processes) process.options.outage_grace = Nanos(kGrace);
        Random random(seed, Luck::drill, 2);
        for (NodePlan& node : plan.nodes) {
            if (random.chance(3, 4)) continue;
            node.server.proxy = Proxy::envoy;
            node.server.proxy_fails = true;
        }
        return plan;
    }

    void report(const std::string& what) { drill_.verdict.report("start", what); }

    void start_later(int server) {
        const Time earliest = kind_ == Kind::default_grace ? kSoon : kMilli;
        const Time at = opened_at_ + drill_.luck.scaled(earliest, kGrace - kSoon - probation_);
        last_server_at_ = std::max(last_server_at_, at + probation_);
        drill_.stage.at(at, [this, server] {
            drill_.announce("node " + std::to_string(server) + " starts");
            drill_.server(server).start_again(false);
            if (probation_ == 0) drill_.server(server).serve_probation();
        });
    }

    void call(LockService& locks, const std::string& name) {
        expect("a try", locks.acquire(name + "-try"));
        expect("a reader", locks.acquire("shared", {.shared = true}));
        expect("a semaphore", locks.acquire_slot(name + "-slot", 3));
        expect("two permits", locks.acquire_slots(name + "-slots", 3, 2));
        expect("two names", locks.acquire_all({name + "-a", name + "-b"}));
        expect("a job",
               detail::begin_job(locks, name + "-job", std::chrono::hours(1), {.wait = Nanos{0}}));
        if (kind_ == Kind::all_come)
            expect("a wait", locks.acquire(name + "-wait", {.wait = Nanos(kGrace)}));
    }

    template <class T>
    void expect(const std::string& what, Operation<T> operation) {
        ++open_calls_;
        operation.then([this, what](Result<T> result) {
            --open_calls_;
            const std::string outcome = result ? "ok" : result.error().to_string();
            if (over_ || is_right(result.has_value(), outcome)) return;
            report(what + " ends after " + text_of(drill_.now() - opened_at_) + ": " + outcome);
        });
    }

    bool is_right(bool succeeded, const std::string& outcome) const {
        const Time now = drill_.now(), took = now - opened_at_;
        if (kind_ == Kind::all_come)
            return succeeded && now >= last_server_at_ - 10 * kMilli &&
                   now <= last_server_at_ + kSoon;
        if (kind_ == Kind::default_grace) return !succeeded && took <= kSoon;
        const bool says_why = count_ < 3 || outcome.find("start the missing") != std::string::npos;
        return !succeeded && says_why && took >= kGrace - 10 * kMilli && took <= kGrace + kSecond;
    }

    const int count_;
    const Kind kind_;
    const Plan plan_;
    Drill drill_;
    const Time probation_ = drill_.luck.chance(1, 2) ? 2 * kSecond : 0;
    Time opened_at_ = 0, last_server_at_ = 0;
    int open_calls_ = 0;
    bool over_ = false;
};

}  // namespace

Outcome run_late_servers(std::uint64_t seed, bool telling) {
    return LateServers(seed, telling).run();
}

}  // namespace quorumlock::sim
