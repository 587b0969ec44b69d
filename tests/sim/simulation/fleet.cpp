#include "tests/sim/simulation/fleet.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/simulation/hiccup_servers.h"

namespace quorumlock::sim {

namespace {

class Fleet {
  public:
    Fleet(std::uint64_t seed, bool telling)
        : route_(static_cast<Route>(seed / 128 % 7)),
          plan_(draw(seed, route_)),
          drill_(plan_, telling),
          servers_(drill_, route_),
          programs_(plan_.processes.size()) {}

    Outcome run() {
        start();
        const Time begin = drill_.now();
        servers_.strike();
        drill_.pass(500 * kMilli, (is_harsh_seed(plan_.seed) ? 20 : 3) * kSecond);
        servers_.restore();
        const Time end = drill_.now();
        const int factor = moves_name_of_frozen() && connecting_all() > 5 * kSecond ? 45 : 15;
        const Time allowed = 2 * kSecond + (is_harsh() ? factor : 3) * connecting_all();
        is_quarantined_ = servers_.quarantine() > 0;
        await_all(servers_.noticed_by(begin, end) + allowed, "the fault");
        const Time reconnected = drill_.now();
        expect_calm();
        if (is_quarantined_) outlast_quarantine(reconnected + servers_.quarantine());
        const auto lost = std::ranges::count_if(
            programs_, [](const Program& each) { return each.lock && !each.lock->held(); });
        if (lost > 0 && !is_harsh())
            report("loss", std::to_string(lost) + " renewed locks are lost");
        over_ = true;
        programs_.clear();
        return drill_.finish();
    }

  private:
    using Route = HiccupServers::Route;
    struct Program {
        std::optional<Lock> lock;
        Time served_at = -1;  ///< When it last got a free lock, or learned of the quarantine.
    };
    static constexpr std::size_t kProgramsPerWaiter = 8;

    static bool is_harsh_seed(std::uint64_t seed) { return seed / 128 % 4 == 3; }

    /// Each program then connects to the successor three times: for the ping of the silent server,
    /// for the new address, and for its requests.
    bool moves_name_of_frozen() const {
        return route_ == Route::name && servers_.mishap() == HiccupServers::Mishap::freeze;
    }

    /// The moving name of a frozen primary overloads a slow successor. So do the probes, and the
    /// questions for the map or the primary, after a server was silent.
    bool overloads() const {
        using Mishap = HiccupServers::Mishap;
        const Mishap mishap = servers_.mishap();
        if (moves_name_of_frozen()) return connecting_all() > 2 * kSecond;
        return looks_for_primary() && (mishap == Mishap::silence || mishap == Mishap::stall) &&
               connecting_all() > 4 * kSecond;
    }
    bool is_harsh() const { return is_harsh_seed(plan_.seed) || overloads(); }
    bool looks_for_primary() const { return route_ == Route::list || route_ == Route::cluster; }

    static Plan draw(std::uint64_t seed, Route route) {
        Random luck(seed, Luck::drill, 4);
        // A small fleet on a slower server meets the same overload, and is faster to simulate.
        const int size = luck.chance(1, 32) ? 1'000 : static_cast<int>(luck.scaled(30, 120));
        Plan plan = HiccupServers::draw_plan(seed, route, size);
        const Time slowest = (is_harsh_seed(seed) ? 8 : 3) * kSecond;
        const Capacity capacity{.handshake = luck.between(300 * kMilli, slowest) / size,
                                .backlog = luck.chance(1, 4) ? 128U : 511U,
                                .delays_commands = luck.chance(3, 4)};
        for (NodePlan& node : plan.nodes) node.server.capacity = capacity;
        if (!plan.uri.empty() && luck.chance(3, 4)) plan.uri.replace(0, 5, "rediss");
        return plan;
    }

    /// How long one server needs to connect the fleet. Some routes take a second connection to find
    /// the primary, and so does a waiter for its notifications.
    Time connecting_all() const {
        const std::size_t each = looks_for_primary() ? 2 : 1;
        const std::size_t count = each * programs_.size() + programs_.size() / kProgramsPerWaiter;
        return static_cast<Time>(count) * plan_.nodes[0].server.capacity.handshake;
    }
    LockService& locks(std::size_t program) { return drill_.stage.services[program]->locks(); }
    std::string situation() const {
        return "route " + std::to_string(static_cast<int>(route_)) + ", mishap " +
               std::to_string(static_cast<int>(servers_.mishap())) + ", " +
               std::to_string(programs_.size()) + " programs that connect in " +
               text_of(connecting_all());
    }
    void report(const char* checker, const std::string& what) {
        drill_.verdict.report(checker, situation() + ": " + what);
    }

    void start() {
        for (std::size_t i = 0; i < programs_.size(); ++i) {
            drill_.stage.services[i]->open();
            take_free_lock(i);
        }
        await_all(drill_.now() + 5 * kSecond + 15 * connecting_all(), "the start");
        // The fleet forgets the overload of its start. Its renewals spread over one period.
        resumes_at_ = drill_.now() + 50 * kSecond;
        for (std::size_t i = 0; i < programs_.size(); i += 2)
            drill_.stage.at(resumes_at_ - drill_.luck.between(0, 10 * kSecond),
                            [this, i] { hold(i); });
        drill_.pass(51 * kSecond, 52 * kSecond);
    }

    void hold(std::size_t program) {
        const std::string name = "held" + std::to_string(program);
        locks(program).acquire(name, {.renew = true}).then([=, this](Result<Lock> result) {
            if (over_) return;
            if (!result) return report("fleet", result.error().to_string());
            programs_[program].lock.emplace(*std::move(result));
            if (program % kProgramsPerWaiter != 2) return;
            drill_.stage.at(drill_.now(), [=, this] {
                locks(program - 1)
                    .acquire(name, {.wait = std::chrono::hours(1)})
                    .then([=, this](const Result<Lock>& taken) {
                        if (taken && !over_ && (!is_harsh() || programs_[program].lock->held()))
                            report("loss", "a waiter gets a lock that is being renewed");
                    });
            });
        });
    }

    void take_free_lock(std::size_t program) {
        const std::string name = "free" + std::to_string(++names_);
        locks(program)
            .acquire(name, {.fence = false})
            .then([this, program](const Result<Lock>& result) {
                if (over_) return;
                const bool is_served =
                    result || (is_quarantined_ && shows_quarantine(result.error()));
                if (is_served) programs_[program].served_at = drill_.now();
                if (!is_served && is_calm_) report("fleet", "later: " + result.error().to_string());
                const Time pause = drill_.luck.between(300 * kMilli, kSecond);
                drill_.stage.at(std::max(drill_.now(), resumes_at_) + pause,
                                [this, program] { take_free_lock(program); });
            });
    }

    /// Demands that each program gets a lock between now and `deadline`.
    void await_all(Time deadline, const std::string& event) {
        const Time since = drill_.now();
        const auto is_stuck = [since](const Program& each) { return each.served_at < since; };
        while (std::ranges::any_of(programs_, is_stuck) && !drill_.verdict.broken()) {
            if (drill_.now() > deadline) {
                report("fleet", std::to_string(std::ranges::count_if(programs_, is_stuck)) +
                                    " get no lock " + text_of(deadline - since) + " after " +
                                    event);
            }
            drill_.pass(50 * kMilli, 50 * kMilli);
        }
    }

    void outlast_quarantine(Time end) {
        resumes_at_ = end;
        drill_.stage.run_until(end, &drill_.verdict);
        is_quarantined_ = false;
        await_all(drill_.now() + 2 * kSecond, "the quarantine");
    }

    void expect_calm() {
        // An overload can begin after each program has got a lock.
        const Time settling =
            kSecond + (overloads() && looks_for_primary() ? 8 : 2) * connecting_all();
        drill_.pass(settling, settling);
        is_calm_ = true;
        const auto& all = drill_.stage.network.links();
        const auto before = std::ssize(all);
        drill_.pass(3 * kSecond, 3 * kSecond);
        const auto made = std::count_if(all.begin() + before, all.end(),
                                        [](const auto& link) { return link->client_id != 0; });
        if (made > std::ssize(programs_))
            report("fleet", "later: " + std::to_string(made) + " connections in 3 s");
    }

    const Route route_;
    const Plan plan_;
    Drill drill_;
    HiccupServers servers_;
    std::vector<Program> programs_;
    Time resumes_at_ = 0;  ///< The programs take no free locks before this.
    int names_ = 0;
    bool is_quarantined_ = false, is_calm_ = false, over_ = false;
};

}  // namespace

Outcome run_fleet(std::uint64_t seed, bool telling) { return Fleet(seed, telling).run(); }

}  // namespace quorumlock::sim
