// An address that programs have learned passes to a stranger: a server of another set-up. The
// stranger must get no lock, and no connection once the address's source has dropped it.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>

#include "lib/nodes/redis/redis_commands.h"
#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class AddressDrill {
  public:
    AddressDrill(std::uint64_t seed, bool telling)
        : source_(static_cast<Source>(seed / 128 % 3)),
          plan_(draw(seed, source_)),
          drill_(plan_, telling) {}

    Outcome run() {
        if (source_ == Source::sentinels) replace_sentinel();
        if (source_ == Source::cluster) replace_member();
        if (source_ == Source::name) move_name();
        const std::size_t earlier_links = drill_.stage.network.links().size();
        const Time quarantine =
            source_ == Source::sentinels ? 0 : drill_.quarantine_after_failover();
        drill_.pass(quarantine, quarantine);
        // Process 0 has run all the time, and has to agree with a program that starts now.
        drill_.contend(1, kTtl);
        for (int i = 0; i < 6; ++i) {
            drill_.pass(kSecond, 2 * kSecond);
            try_lock();
        }
        drill_.await_grant(10 * kSecond);
        check_strangers(earlier_links);
        return drill_.finish();
    }

  private:
    enum class Source : std::uint8_t { sentinels, cluster, name };
    static constexpr int kPrimary = 0, kSeed = 1, kPeer = 2, kLeaver = 3;
    static constexpr int kStranger = 4, kStrangeSentinel = 5;
    static constexpr Nanos kTtl = std::chrono::seconds(3);
    static constexpr const char* kName = "locks.example";

    static Plan draw(std::uint64_t seed, Source source) {
        Plan plan = Drill::draw_plan(seed, 6, 2);
        plan.uri = source == Source::sentinels ? "redis+sentinel://10.0.0.1:6379/main"
                   : source == Source::cluster ? "redis+cluster://10.0.0.1"
                                               : std::string("redis://") + kName;
        Drill::draw_guard(plan);
        return plan;
    }

    SimRedisState& state(int server) { return drill_.server(server).redis().state; }

    void start_program() {
        drill_.hold(0, "first", {.ttl = kTtl, .renew = false});
        drill_.pass(kSecond, 20 * kSecond);
    }

    void try_lock() {
        drill_.stage.services[0]->locks().try_acquire("probe").then(
            [this](const Result<Lock>& lock) { granted_ = lock.has_value(); });
    }

    /// The source may drop the address before or after the stranger gets it.
    template <class Drop>
    void pass_address_to(int stranger, const Drop& drop) {
        drill_.announce("node " + std::to_string(kLeaver) + " stops");
        drill_.server(kLeaver).crash(false);
        drill_.stage.at(drill_.now() + drill_.luck.scaled(kMilli, 8 * kSecond), [this, stranger] {
            drill_.announce("node " + std::to_string(stranger) + " gets its address");
            drill_.stage.network.add_address(Stage::address_of(kLeaver), 6379,
                                             &drill_.server(stranger), false);
        });
        drill_.pass(0, 8 * kSecond);
        try_lock();
        drill_.announce("the others drop its address");
        drop();
        drill_.pass(2 * kSecond, 2 * kSecond);
    }

    void form_sentinels(std::initializer_list<int> all, bool no_myid) {
        for (const int sentinel : all) {
            SentinelView& view = state(sentinel).sentinel.emplace();
            view.primary = Stage::address_of(kPrimary);
            view.no_myid = no_myid;
            for (const int other : all) {
                if (other != sentinel) view.others.push_back(drill_.peer(other));
            }
        }
    }

    void replace_sentinel() {
        const bool no_myid = drill_.luck.chance(1, 2), polled = drill_.luck.chance(1, 3);
        for (const auto& server : drill_.stage.servers) server->redis().state.no_channels = polled;
        form_sentinels({kSeed, kPeer, kLeaver}, no_myid);
        form_sentinels({kStrangeSentinel}, no_myid);
        state(kStrangeSentinel).sentinel->primary = Stage::address_of(kStranger);
        state(kStrangeSentinel).sentinel->epoch = 1;
        start_program();
        pass_address_to(kStrangeSentinel, [&] { form_sentinels({kSeed, kPeer}, no_myid); });
    }

    void form_shard(std::initializer_list<int> all) {
        for (const int member : all) {
            state(member).shard.clear();
            for (const int other : all) state(member).shard.push_back(drill_.peer(other));
        }
    }

    void replace_member() {
        form_shard({kLeaver, kPrimary, kSeed});
        form_shard({kStranger});
        state(kStranger).shard[0].address = Stage::address_of(kLeaver);
        start_program();
        pass_address_to(kStranger, [this] { form_shard({kPrimary, kSeed}); });
    }

    /// The former server keeps running, and keeps its connections.
    void move_name() {
        drill_.stage.names.addresses[kName] = {Stage::address_of(kStranger)};
        start_program();
        drill_.announce("the name moves to node " + std::to_string(kPrimary));
        drill_.stage.names.addresses[kName] = {Stage::address_of(kPrimary)};
        drill_.pass(6 * kSecond, 6 * kSecond);
    }

    void check_strangers(std::size_t earlier_links) {
        SimServer& stranger = drill_.server(kStranger);
        if (stranger.redis().value(nodes::counter_key("probe"), stranger.wall()) != nullptr) {
            drill_.verdict.report("addresses", "a stranger has granted a lock");
        }
        for (const auto& link : drill_.stage.network.links()) {
            if (link->number() <= earlier_links || link->node() < kLeaver) continue;
            drill_.verdict.report("addresses", "an address that was dropped gets a connection");
        }
        if (!granted_) drill_.verdict.report("progress", "process 0 gets no lock any more");
    }

    const Source source_;
    const Plan plan_;
    Drill drill_;
    bool granted_ = false;  ///< The last try of process 0.
};

}  // namespace

Outcome run_address_drill(std::uint64_t seed, bool telling) {
    return AddressDrill(seed, telling).run();
}

}  // namespace quorumlock::sim
