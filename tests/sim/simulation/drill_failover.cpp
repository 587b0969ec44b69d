// SENTINEL FAILOVER: the old primary accepts writes for eleven seconds more. A seed draws the
// timing, the Sentinels' permissions, a silent Sentinel, and connections that a NAT forgets. A job
// must keep its lock throughout.
#include <array>
#include <chrono>
#include <string>
#include <vector>

#include "lib/nodes/redis/redis_commands.h"
#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class FailoverDrill {
  public:
    FailoverDrill(std::uint64_t seed, bool telling) : plan_(draw(seed)), drill_(plan_, telling) {}

    Outcome run() {
        set_up();
        drill_.hold(0, kJob, {.ttl = std::chrono::seconds(10), .renew = true});
        for (int process = 1; process < kProcesses; ++process) drill_.contend(process, kTtl);
        drill_.pass(kSecond, 2 * kSecond);
        for (int process = 0; forgets_ && process < kProcesses; ++process) {
            const Time when = drill_.now() + luck_.between(0, 6 * kSecond);
            drill_.stage.at(when, [this, process] { forget_connections(process); });
        }
        drill_.pass(0, 3 * kSecond);
        fail_over(0, 1);
        if (luck_.chance(1, 8)) fail_over(1, 0);
        if (!drill_.holds(0)) drill_.verdict.report("loss", "the job has lost its lock");
        return drill_.finish();
    }

  private:
    static constexpr int kProcesses = 4;
    static constexpr std::array<int, 3> kSentinels{2, 3, 4};
    static constexpr Nanos kTtl = std::chrono::seconds(3);
    static constexpr const char* kJob = "job";
    struct Entry {
        std::string key, value;
        WallMicros expires;
    };

    static Plan draw(std::uint64_t seed) {
        Plan plan = Drill::draw_plan(seed, 5, kProcesses);
        const bool names_all = Random(seed, Luck::drill, 2).chance(3, 4);
        plan.uri = std::string("redis+sentinel://10.0.0.2:6379,10.0.0.3:6379") +
                   (names_all ? ",10.0.0.4:6379" : "") + "/main";
        Drill::draw_guard(plan);
        return plan;
    }

    SimRedisState& state(int server) { return drill_.server(server).redis().state; }

    void set_up() {
        state(0).replicas = state(0).syncs = 1;
        state(1).readonly = true;
        drill_.server(1).sync();
        subscribes_ = luck_.chance(2, 3);
        forgets_ = luck_.chance(1, 2);
        for (const int sentinel : kSentinels) {
            state(sentinel).no_channels = !subscribes_;
            SentinelView& view = state(sentinel).sentinel.emplace();
            view.primary = Stage::address_of(0);
            for (const int other : kSentinels) {
                if (other != sentinel) view.others.push_back(drill_.peer(other));
            }
        }
        if (luck_.chance(1, 3)) drill_.server(luck_.pick(kSentinels)).freeze();
    }

    /// A NAT forgets only idle connections. New ones work.
    void forget_connections(int process) {
        drill_.announce("idle connections of process " + std::to_string(process) + " forgotten");
        for (const auto& link : drill_.stage.network.links()) {
            const bool idle = link->last_read > 0 && drill_.now() - link->last_read > 200 * kMilli;
            if (link->process().index() == process && link->has_client() && idle) link->go_dead();
        }
    }

    void fail_over(int from, int to) {
        int leader = luck_.pick(kSentinels);
        while (drill_.server(leader).frozen()) leader = luck_.pick(kSentinels);
        SentinelView& view = *state(leader).sentinel;
        drill_.announce("SENTINEL FAILOVER on node " + std::to_string(leader));
        view.failing_over = true;
        drill_.server(leader).publish("+try-failover", "master main " + view.primary + " 6379");
        promote(from, to);
        const Time demotion = drill_.now() + 11 * kSecond;
        drill_.pass(10 * kMilli, 1'100 * kMilli);
        drill_.announce("the Sentinel sees the promotion");
        view.promoted = Stage::address_of(to);
        const int epoch = ++view.epoch;
        for (const int sentinel : kSentinels) {
            drill_.stage.at(drill_.now() + luck_.between(kMilli, 2 * kSecond),
                            [this, sentinel, to, epoch] { switch_to(sentinel, to, epoch); });
        }
        // A release may have reached only the old primary.
        const Time quarantine = drill_.quarantine_after_failover();
        if (quarantine == 0) drill_.await_grant(kTtl.count() + 5 * kSecond);
        drill_.stage.run_until(demotion, &drill_.verdict);
        demote(from, to);
        drill_.pass(500 * kMilli, kSecond);
        if (quarantine > 0) drill_.await_grant(quarantine);
    }

    /// The replica lacks the last writes. Clients that miss +try-failover are safe only if it has
    /// those of the instant of the promotion too.
    void promote(int from, int to) {
        const bool all_listen = subscribes_ && !forgets_;
        drill_.pass(60 * kMilli, 250 * kMilli);
        std::vector<Entry> data = data_of(from);
        drill_.pass(40 * kMilli, 50 * kMilli);
        drill_.announce("node " + std::to_string(to) + " is promoted");
        state(from).replicas = 0;
        if (!all_listen) {
            drill_.pass(10 * kMilli, 10 * kMilli);
            data = data_of(from);
        }
        drill_.server(to).redis().promote();
        for (const Entry& entry : data) {
            const WallMicros left = entry.expires - drill_.server(from).wall();
            if (left <= 0) continue;
            drill_.server(to).execute(
                {"SET", entry.key, entry.value, "PX", std::to_string(left / 1000 + 1)});
        }
    }

    std::vector<Entry> data_of(int primary) {
        SimServer& server = drill_.server(primary);
        std::vector<Entry> data;
        for (const char* const name : {kJob, Drill::kContested}) {
            for (const std::string& key : {std::string(name), nodes::counter_key(name)}) {
                const std::string* const value = server.redis().value(key, server.wall());
                if (value == nullptr) continue;
                data.push_back({key, *value, *server.redis().expires(key, server.wall())});
            }
        }
        return data;
    }

    void switch_to(int sentinel, int to, int epoch) {
        SentinelView& view = *state(sentinel).sentinel;
        const std::string text =
            "main " + view.primary + " 6379 " + Stage::address_of(to) + " 6379";
        view.primary = Stage::address_of(to);
        view.promoted.clear();
        view.failing_over = false;
        view.epoch = epoch;
        drill_.server(sentinel).publish("+switch-master", text);
    }

    /// Sentinel also closes the connections of the server's clients.
    void demote(int from, int to) {
        drill_.announce("node " + std::to_string(from) + " becomes a replica");
        state(from).readonly = true;
        state(to).replicas = 1;
        ++state(to).syncs;
        drill_.server(from).sync();
        for (const auto& link : drill_.stage.network.links()) {
            if (link->node() == from && link->has_client()) link->break_now();
        }
    }

    const Plan plan_;
    Drill drill_;
    Random& luck_ = drill_.luck;
    bool subscribes_ = true;
    bool forgets_ = false;
};

}  // namespace

Outcome run_failover_drill(std::uint64_t seed, bool telling) {
    return FailoverDrill(seed, telling).run();
}

}  // namespace quorumlock::sim
