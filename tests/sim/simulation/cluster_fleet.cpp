#include "tests/sim/simulation/cluster_fleet.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class ClusterFleet {
  public:
    ClusterFleet(std::uint64_t seed, bool telling)
        : plan_(draw(seed)), drill_(plan_, telling), programs_(plan_.processes.size()) {
        std::vector<KnownPeer> shards;
        for (int server = 0; server < kPrimaries; ++server) {
            if (server > 0) shards.emplace_back();
            shards.push_back(drill_.peer(server));
        }
        for (const auto& server : drill_.stage.servers) server->redis().state.shard = shards;
    }

    Outcome run() {
        for (std::size_t i = 0; i < programs_.size(); ++i)
            drill_.stage.at(drill_.luck.between(0, 10 * kSecond), [this, i] { start(i); });
        await_all(10 * kSecond, 45 * kSecond, "the start");
        drill_.pass(5 * kSecond, 15 * kSecond);
        if (!drill_.verdict.broken()) restart();
        over_ = true;
        programs_.clear();
        return drill_.finish();
    }

  private:
    struct Program {
        std::optional<Lock> lock;
        Time served_at = -1;  ///< When it last got a free lock, or learned of the quarantine.
    };
    static constexpr int kPrimaries = 3;

    static Plan draw(std::uint64_t seed) {
        Random luck(seed, Luck::drill, 69);
        // A small fleet on slower servers meets the same overload, and is faster to simulate.
        const int size = luck.number(12, 30);
        Plan plan = Drill::draw_plan(seed, kPrimaries, size);
        plan.uri = "rediss+cluster://10.0.0.0,10.0.0.1,10.0.0.2";
        const Time all = luck.between(2 * kSecond, 8 * kSecond);
        for (NodePlan& node : plan.nodes) {
            node.server.uptime = 3'000'000;
            node.server.is_new = true;
            node.server.capacity.handshake = all / size;
        }
        return plan;
    }

    /// How long a primary needs to connect each program once.
    Time connecting_all() const {
        return std::ssize(programs_) * plan_.nodes[0].server.capacity.handshake;
    }
    LockService& locks(std::size_t program) { return drill_.stage.services[program]->locks(); }
    void report(const std::string& what) {
        drill_.verdict.report("fleet", std::to_string(programs_.size()) +
                                           " programs that connect in " +
                                           text_of(connecting_all()) + ": " + what);
    }

    void start(std::size_t program) {
        drill_.stage.services[program]->open();
        locks(program)
            .acquire("held" + std::to_string(program),
                     {.wait = std::chrono::seconds(30), .renew = true})
            .then([this, program](Result<Lock> result) {
                if (over_) return;
                if (!result) return report(result.error().to_string());
                programs_[program].lock.emplace(*std::move(result));
                drill_.stage.at(drill_.now(), [this, program] { take_free_lock(program); });
            });
    }

    void take_free_lock(std::size_t program) {
        locks(program)
            .acquire("free" + std::to_string(++names_), {.fence = false})
            .then([this, program](const Result<Lock>& result) {
                if (over_) return (void)result.has_value();
                if (result || (is_quarantined_ && shows_quarantine(result.error())))
                    programs_[program].served_at = drill_.now();
                drill_.stage.at(drill_.now() + kSecond,
                                [this, program] { take_free_lock(program); });
            });
    }

    void restart() {
        for (const auto& server : drill_.stage.servers) server->crash(/*host=*/false);
        drill_.pass(3 * kSecond, 3 * kSecond);
        const auto& all = drill_.stage.network.links();
        const auto before = std::ssize(all);
        for (const auto& server : drill_.stage.servers) server->start_again(/*keep_data=*/true);
        is_quarantined_ = true;
        // A pause between two calls, and a retry.
        constexpr Time kBesidesHandshakes = 3 * kSecond;
        await_all(drill_.now(), drill_.now() + connecting_all() * 3 / 2 + kBesidesHandshakes,
                  "the restart");
        drill_.pass(drill_.quarantine_after_restart(), drill_.quarantine_after_restart());
        is_quarantined_ = false;
        await_all(drill_.now(), drill_.now() + kBesidesHandshakes, "the quarantine");
        const auto made = std::count_if(all.begin() + before, all.end(),
                                        [](const auto& link) { return !link->bypasses_tls; });
        if (2 * made > 3 * kPrimaries * std::ssize(programs_))
            report("the restart has caused " + std::to_string(made) + " handshakes");
        const auto is_lost = [](const Program& each) { return !each.lock || !each.lock->held(); };
        if (std::ranges::any_of(programs_, is_lost)) report("a renewed lock is lost");
    }

    /// Demands that each program gets a free lock between these times.
    void await_all(Time since, Time deadline, const std::string& event) {
        const auto is_stuck = [since](const Program& each) { return each.served_at < since; };
        while (std::ranges::any_of(programs_, is_stuck) && !drill_.verdict.broken()) {
            if (drill_.now() > deadline) {
                report(std::to_string(std::ranges::count_if(programs_, is_stuck)) +
                       " get no lock " + text_of(deadline - since) + " after " + event);
            }
            drill_.pass(50 * kMilli, 50 * kMilli);
        }
    }

    const Plan plan_;
    Drill drill_;
    std::vector<Program> programs_;
    int names_ = 0;
    bool is_quarantined_ = false, over_ = false;
};

}  // namespace

Outcome run_cluster_fleet(std::uint64_t seed, bool telling) {
    return ClusterFleet(seed, telling).run();
}

}  // namespace quorumlock::sim
