#include "tests/sim/simulation/drill_returns.h"

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

/// Process 0 holds a lock of any kind. Process 1 is a rival, or the operator. Process 2 starts
/// late.
class ReturnDrill {
  public:
    ReturnDrill(const Plan& plan, bool telling)
        : drill_(plan, telling), servers_(static_cast<int>(plan.nodes.size())) {
        for (const int process : {0, 1}) drill_.stage.services.at(process)->open();
        options_.renew = luck().chance(1, 2);
        if (!options_.renew.on || luck().chance(1, 2)) options_.ttl = std::chrono::minutes(20);
        options_.fence = luck().chance(3, 4);
        options_.shared = luck().chance(1, 4);
    }

    Outcome run() {
        lock_ = acquire(0, options_);
        demand(lock_.held(), "progress", "a free lock is refused");
        drill_.pass(kSecond, luck().chance(1, 4) ? 200 * kSecond : 3 * kSecond);
        if (luck().chance(1, 5)) downgrade();
        if (luck().chance(2, 3)) restart_one_by_one();
        if (lock_.held() && servers_ == 1 && luck().chance(1, 2)) {
            come_and_go();
        } else if (lock_.held()) {
            break_and_restart();
        }
        lock_ = {};
        return drill_.finish();
    }

  private:
    void downgrade() {
        drill_.announce("the holder downgrades");
        auto downgrading = lock_.downgrade();
        drill_.pass(kSecond, 3 * kSecond);
        demand(downgrading.done() && downgrading.get(), "progress", "the downgrade fails");
        options_.shared = true;
    }

    /// The lock survives, with the same key.
    void restart_one_by_one() {
        const std::string value = value_on(0);
        for (int server = 0; server < servers_ && lock_.held(); ++server) {
            restart(server, false);
            for (int tries = 0; tries < 20; ++tries) {
                const Lock rival = acquire(1, {});
                demand(!rival.held() || !lock_.held(), "exclusion", "a rival gets the lock");
                drill_.pass(0, 5 * kMilli);
            }
            drill_.pass(servers_ > 1 ? 70 * kSecond : kSecond, 90 * kSecond);
            demand(lock_.held(), "patience", "a restart has ended the lock");
            demand(!lock_.held() || value_on(server) == value, "commands",
                   "the key that was put back differs: " + value_on(server));
        }
    }

    void break_and_restart() {
        drill_.announce("the lock is broken");
        (void)locks(1).break_lock(Drill::kContested, lock_.token(), "operator");
        // The operator may still be connecting to a server that has restarted.
        for (int i = 0; i < 100 && !value_on(0).starts_with("$-1"); ++i) {
            drill_.pass(100 * kMilli, 100 * kMilli);
        }
        // On the only server, just a larger counter shows a break before a restart (rule G7).
        const bool is_noticed =
            servers_ > 1 || (options_.fence && !options_.shared && acquire(1, {}).held());
        drill_.pass(100 * kMilli, kSecond);
        for (int server = 0; server < servers_; ++server) restart(server, true);
        drill_.pass(kSecond, kSecond);
        if (!is_noticed && lock_.held()) {
            ++drill_.stage.tally.totals.excuses[excuse::kBroken];
            return;
        }
        demand(servers_ > 1 || value_on(0).starts_with("$-1"), "broken", "its key is back");
        demand_its_end();
    }

    /// A new program takes the empty server for new. Without a fencing token, it leaves a trace
    /// only in the mark.
    void come_and_go() {
        drill_.server(0).crash(false);
        drill_.pass(50 * kMilli, 100 * kMilli);
        drill_.announce("the only server restarts, and its former clients are cut off");
        for (const int process : {0, 1}) drill_.stage.network.path(process, 0).blocked = {1, 1};
        drill_.server(0).start_again(false);
        drill_.stage.services[2]->open();
        const Nanos wait = std::chrono::seconds(luck().chance(1, 2) ? 1 : 10);
        demand(acquire(2, {.wait = wait, .fence = luck().chance(1, 2)}).held(), "progress",
               "the rival gets no lock");
        ++drill_.stage.tally.totals.excuses[excuse::kUnnoticed];
        drill_.pass(50 * kMilli, 100 * kMilli);
        drill_.stage.network.path(0, 0).blocked = {0, 0};
        demand_its_end();
    }

    void demand_its_end() {
        const Instant end = lock_.validity_end();
        drill_.pass(kMinute, kMinute);
        demand(!lock_.held() && lock_.validity_end() == end, "broken", "the lock is revived");
    }

    void restart(int index, bool keeps_data) {
        SimServer& server = drill_.server(index);
        drill_.announce(server.name() + (keeps_data ? " restarts" : " restarts without the lock"));
        server.crash(false);
        drill_.pass(10 * kMilli, 500 * kMilli);
        server.start_again(keeps_data);
        if (luck().chance(1, 2)) return;
        server.redis().state.loading = true;
        drill_.pass(0, 5 * kSecond);
        server.redis().state.loading = false;
        drill_.announce(server.name() + " has loaded its data");
    }

    /// Returns an empty lock if the acquire fails.
    Lock acquire(int process, const AcquireOptions& options) {
        const auto got = std::make_shared<std::optional<Lock>>();
        locks(process).acquire(Drill::kContested, options).then([got](Result<Lock> result) {
            got->emplace(result ? *std::move(result) : Lock());
        });
        const Time end = drill_.now() + kMinute;
        while (!got->has_value() && drill_.stage.world.step(end)) {
        }
        return std::move(*got).value_or(Lock());
    }

    void demand(bool holds, const char* checker, const std::string& otherwise) {
        if (!holds) drill_.verdict.report(checker, otherwise);
    }
    std::string value_on(int server) {
        return drill_.server(server).execute({"GET", Drill::kContested});
    }
    LockService& locks(int process) {
        return drill_.stage.services[static_cast<std::size_t>(process)]->locks();
    }
    Random& luck() { return drill_.luck; }

    Drill drill_;
    const int servers_;
    AcquireOptions options_;
    Lock lock_;
};

}  // namespace

Outcome run_return_drill(std::uint64_t seed, bool telling) {
    Random random(seed, Luck::drill, 7);
    Plan plan = Drill::draw_plan(seed, random.chance(2, 3) ? 1 : 3, 3);
    if (random.chance(1, 2)) plan.processes[0].options.label = "report";
    return ReturnDrill(plan, telling).run();
}

}  // namespace quorumlock::sim
