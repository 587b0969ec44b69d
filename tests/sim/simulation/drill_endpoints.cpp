// Programs know only a list of endpoints. A seed draws what is behind them, whether any server is
// up at the start, and how the primary is replaced. A job must keep its lock through the failover.
#include <algorithm>
#include <chrono>
#include <initializer_list>
#include <string>

#include "lib/nodes/redis/redis_commands.h"
#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class EndpointDrill {
  public:
    EndpointDrill(std::uint64_t seed, bool telling)
        : is_cluster_(seed / 256 % 3 == 0),
          plan_(draw(seed, is_cluster_)),
          drill_(plan_, telling) {}

    Outcome run() {
        start();
        drill_.hold(0, kJob, {.ttl = std::chrono::seconds(20), .wait = kTtl, .renew = true});
        drill_.pass(2 * kSecond, 8 * kSecond);
        const bool crashes = is_cluster_ || luck_.chance(1, 2);
        crashes ? replace_dead_primary() : promote_beside_primary();
        drill_.await_grant(std::max(kTtl.count(), drill_.quarantine_after_failover()) +
                           8 * kSecond);
        if (crashes && !is_cluster_) return_as_primary();
        drill_.pass(20 * kSecond, 21 * kSecond);
        if (!drill_.holds(0)) drill_.verdict.report("loss", "the job has lost its lock");
        return drill_.finish();
    }

  private:
    static constexpr int kOld = 0, kNew = 1, kSpare = 2, kServers = 3;
    static constexpr Nanos kTtl = std::chrono::seconds(3);
    static constexpr const char* kJob = "job";

    static Plan draw(std::uint64_t seed, bool is_cluster) {
        Plan plan = Drill::draw_plan(seed, kServers, 4);
        Drill::draw_guard(plan);
        Random luck(seed, Luck::drill, 2);
        const auto first = static_cast<int>(luck.between(0, kServers - 1));
        plan.uri = "redis+auto://" + Stage::address_of(is_cluster ? kNew : first);
        if (is_cluster && luck.chance(1, 2)) return plan;
        for (int i = 1; i < kServers; ++i)
            plan.uri += "," + Stage::address_of(((is_cluster ? kNew : first) + i) % kServers);
        return plan;
    }

    SimRedisState& state(int server) { return drill_.server(server).redis().state; }

    void set_roles(int primary, std::initializer_list<int> replicas) {
        state(primary).replicas = state(primary).syncs = static_cast<int>(replicas.size());
        for (const int replica : replicas) state(replica).readonly = true;
        for (int member = 0; is_cluster_ && member < kServers; ++member) {
            state(member).shard = {drill_.peer(primary)};
            for (const int replica : replicas) state(member).shard.push_back(drill_.peer(replica));
        }
    }

    void start() {
        const bool outage = luck_.chance(1, 2);
        for (int server = 0; outage && server < kServers; ++server)
            drill_.server(server).crash(luck_.chance(1, 3));
        if (!outage) set_roles(kOld, {kNew, kSpare});
        for (const int process : {1, 2}) drill_.contend(process, kTtl);
        if (outage) {
            drill_.pass(10 * kMilli, 10 * kSecond);
            drill_.announce("the servers start");
            for (int server = 0; server < kServers; ++server)
                drill_.server(server).start_again(false);
            set_roles(kOld, {kNew, kSpare});
        }
        drill_.server(kNew).sync();
        drill_.await_grant(10 * kSecond);
        if (!luck_.chance(1, 3)) return;
        drill_.announce("a replica freezes");
        drill_.server(kSpare).freeze();
    }

    /// The replica has all writes.
    void copy_data() {
        for (const char* const name : {kJob, Drill::kContested}) {
            for (const std::string& key : {std::string(name), nodes::counter_key(name)})
                drill_.copy_key(kOld, kNew, key);
        }
    }

    void replace_dead_primary() {
        drill_.announce("the primary dies");
        copy_data();
        drill_.server(kOld).crash(luck_.chance(1, 2));
        drill_.pass(10 * kMilli, 2 * kSecond);
        drill_.announce("a replica is promoted");
        drill_.server(kNew).redis().promote();
        set_roles(kNew, {kSpare});
    }

    /// Whatever the former primary grants from now on is lost.
    void promote_beside_primary() {
        drill_.announce("a replica is promoted, and the primary keeps running");
        drill_.server(kNew).redis().promote();
        --state(kOld).replicas;
        drill_.pass(10 * kMilli, 10 * kMilli);
        copy_data();
        // With this TTL it does not wait for the next primary.
        drill_.stage.services[0]
            ->locks()
            .try_acquire("probe", {.ttl = std::chrono::seconds(2)})
            .then([this](const Result<Lock>& lock) {
                if (lock) drill_.verdict.report("primaries", "the former primary grants a lock");
            });
        drill_.pass(100 * kMilli, 100 * kMilli);
        expect_no_grant();
    }

    /// A program starts while the rightful primary is slow to reply.
    void return_as_primary() {
        drill_.pass(kSecond, 2 * kSecond);
        drill_.announce("the former primary starts as a primary, without its data");
        drill_.server(kOld).start_again(false);
        state(kOld).replicas = 0;
        drill_.server(kNew).freeze();
        drill_.contend(3, kTtl);
        drill_.pass(0, 300 * kMilli);
        drill_.server(kNew).thaw();
        drill_.pass(2'500 * kMilli, 2'500 * kMilli);
        SimServer& old = drill_.server(kOld);
        if (old.redis().value(nodes::counter_key(Drill::kContested), old.wall()) != nullptr)
            drill_.verdict.report("primaries", "the former primary has granted a lock");
        expect_no_grant();
    }

    /// Then the operator ends the conflict.
    void expect_no_grant() {
        const int before = drill_.grants();
        drill_.pass(kSecond, 3 * kSecond);
        if (drill_.grants() != before)
            drill_.verdict.report("primaries", "a lock is granted while there are two primaries");
        drill_.announce("the former primary becomes a replica");
        state(kOld).readonly = true;
        drill_.server(kOld).sync();
        ++state(kNew).replicas;
        ++state(kNew).syncs;
    }

    const bool is_cluster_;
    const Plan plan_;
    Drill drill_;
    Random& luck_ = drill_.luck;
};

}  // namespace

Outcome run_endpoint_drill(std::uint64_t seed, bool telling) {
    return EndpointDrill(seed, telling).run();
}

}  // namespace quorumlock::sim
