// A name that moves from a primary to its replica. The old primary is cut off from the replica, and
// still serves the clients that are connected to it. The replica lacks the last writes. Clients are
// the production code in virtual time, and servers are simulated. Rule G1.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/lock_service.h>

#include "lib/nodes/redis/redis_node.h"
#include "lib/resp/writer.h"
#include "lib/service/handles/service_state.h"
#include "lib/service/loop/servers/servers.h"
#include "lib/testing/serial_runner.h"
#include "tests/sim/redis/sim_redis.h"
#include "tests/sim/world/random.h"
#include "tests/support/fake_env.h"

namespace quorumlock::sim::failover {
namespace {

using namespace std::chrono_literals;
using quorumlock::testing::FakeConnection;
using quorumlock::testing::FakeEnv;
using quorumlock::testing::SerialRunner;

constexpr Nanos kStep = 10ms;
constexpr Nanos kMaxTtl = 2s;
constexpr const char* kResource = "r";

/// The clock of all machines.
class Clock {
  public:
    Nanos passed{0};
    WallMicros wall() const { return 1'700'000'000'000'000 + passed.count() / 1000; }
};

class Client {
  public:
    Client(const Clock& clock, std::vector<std::unique_ptr<SimRedis>>& servers,
           const std::string& address, RestartGuard guard, std::uint64_t seed)
        : clock_(clock), servers_(servers), address_(address), env_(seed), luck_(seed) {
        env_.wall_offset = Nanos(clock.wall() * 1000) - env_.wall_now();
        env_.names["endpoint"] = {address_};
        env_.on_connect = [this](FakeConnection& connection) {
            SimRedis& server = server_at(connection.to.address);
            connection.open();
            ids_.emplace_back(&connection, server.accept(clock_.wall()));
        };
        env_.on_sent = [this](FakeConnection& connection) { serve(connection); };
        ServiceOptions options;
        options.max_ttl = kMaxTtl;
        options.restart_guard = guard;
        auto uri = nodes::parse_node_uri("redis://endpoint");
        nodes::NodeOptions node{options.connect_timeout, options.max_backlog, "ql"};
        detail::set_guard(node, detail::check_options(options).value());
        detail::ServiceState::Nodes nodes;
        nodes.push_back(nodes::make_node(std::move(*uri), node, env_));
        locks_.emplace(detail::open_service(options, std::move(nodes),
                                            std::make_unique<SerialRunner>(env_), env_, nullptr)
                           .value());
    }
    ~Client() {
        asked_.reset();
        lock_.reset();
        const auto state = detail::ServiceState::of(*locks_);  // The loop must not destroy it.
        locks_.reset();
        env_.advance(2s);  // Closing may wait for a release that the old primary refuses.
    }

    void step() {
        env_.names["endpoint"] = {address_};
        env_.advance(kStep);
        if (asked_ && asked_->done()) {
            auto result = asked_->get();
            asked_.reset();
            if (result) {
                lock_.emplace(std::move(*result));
                ++grants;
            }
        }
        if (lock_ && (!lock_->held() || luck_.chance(1, 60))) lock_.reset();
        if (!lock_ && !asked_ && luck_.chance(1, 10)) {
            asked_.emplace(locks_->try_acquire(kResource, {.ttl = kMaxTtl, .renew = true}));
        }
    }
    bool holds() const { return lock_ && lock_->held(); }

    int grants = 0;

  private:
    SimRedis& server_at(const std::string& address) {
        return *servers_[address == "10.0.0.1" ? 0 : 1];
    }
    void serve(FakeConnection& connection) {
        SimRedis& server = server_at(connection.to.address);
        const ClientId id = std::find_if(ids_.begin(), ids_.end(), [&](const auto& known) {
                                return known.first == &connection;
                            })->second;
        server.receive(id, connection.take(), clock_.wall());
        const std::string output = std::exchange(server.output(id), {});
        if (!output.empty()) connection.feed(output);
        if (server.closing(id)) connection.close();
    }

    const Clock& clock_;
    std::vector<std::unique_ptr<SimRedis>>& servers_;
    const std::string& address_;
    FakeEnv env_;
    Random luck_;
    std::vector<std::pair<const FakeConnection*, ClientId>> ids_;
    std::optional<LockService> locks_;
    std::optional<Operation<Lock>> asked_;
    std::optional<Lock> lock_;
};

struct Outcome {
    int double_holders = 0;
    /// Grants by the promoted replica to programs that never connected to its primary.
    int grants_after = 0;
};

class Failover {
  public:
    Failover(RestartGuard guard, std::uint64_t seed) : guard_(guard), luck_(seed) {
        for (std::uint64_t i = 0; i < 2; ++i) {
            servers_.push_back(
                std::make_unique<SimRedis>(2 * seed + i, clock_.wall() - 3'600'000'000, nullptr));
            servers_.back()->state.no_tracking = true;
            servers_.back()->load_script(nodes::kProbationScript);
        }
        servers_[1]->state.readonly = true;
    }

    Outcome run() {
        for (int i = 0; i < 3; ++i) start_client();
        pass(2s + up_to(1000ms));
        const Copy copy = replicated();
        pass(up_to(300ms));  // Writes during this time are lost.
        promote(copy);
        address_ = "10.0.0.2";
        // min-replicas-max-lag 10, with the server's rounding
        const Nanos stops = clock_.passed + up_to(12'000ms);
        const std::size_t old = clients_.size();
        for (int i = 0; i < 2; ++i) {
            pass(up_to(3000ms));
            start_client();
        }
        while (clock_.passed < stops) pass(kStep);
        servers_[0]->state.no_replicas = true;
        pass(22s);
        for (std::size_t i = old; i < clients_.size(); ++i) {
            outcome_.grants_after += clients_[i]->grants;
        }
        return outcome_;
    }

  private:
    using Copy = std::map<std::string, std::pair<std::string, std::int64_t>>;

    Nanos up_to(std::chrono::milliseconds most) {
        return std::chrono::milliseconds(luck_.between(0, most.count()));
    }
    void start_client() {
        clients_.push_back(
            std::make_unique<Client>(clock_, servers_, address_, guard_, luck_.next()));
    }
    void pass(Nanos time) {
        for (const Nanos end = clock_.passed + time; clock_.passed < end;) {
            clock_.passed += kStep;
            int holders = 0;
            for (const auto& client : clients_) client->step();
            for (const auto& client : clients_) holders += client->holds() ? 1 : 0;
            outcome_.double_holders += holders > 1 ? 1 : 0;
        }
    }
    /// The data that the replica has now, with the ms that are left.
    Copy replicated() const {
        Copy copy;
        const WallMicros now = clock_.wall();
        for (const std::string& key : {std::string(kResource), nodes::counter_key(kResource)}) {
            const std::string* const value = servers_[0]->value(key, now);
            if (value != nullptr) copy[key] = {*value, *servers_[0]->expires(key, now)};
        }
        return copy;
    }
    void promote(const Copy& copy) {
        SimRedis& replica = *servers_[1];
        const WallMicros now = clock_.wall();
        replica.promote();
        const ClientId id = replica.accept(now);
        std::string bytes;
        for (const auto& [key, value] : copy) {
            const std::int64_t left = (value.second - now) / 1000;
            if (left <= 0) continue;
            resp::append_command(bytes, {"SET", key, value.first, "PX", std::to_string(left)});
        }
        replica.receive(id, bytes, now);
        replica.disconnect(id);
    }

    const RestartGuard guard_;
    Random luck_;
    Clock clock_;
    std::vector<std::unique_ptr<SimRedis>> servers_;
    std::string address_ = "10.0.0.1";
    std::vector<std::unique_ptr<Client>> clients_;
    Outcome outcome_;
};

constexpr std::uint64_t kSeeds = 25;

TEST(Failover, lets_no_second_holder_in) {
    for (const RestartGuard guard : {RestartGuard::strict, RestartGuard::automatic}) {
        for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
            const Outcome outcome = Failover(guard, seed).run();
            EXPECT_EQ(outcome.double_holders, 0) << "seed " << seed;
            EXPECT_GT(outcome.grants_after, 0) << "seed " << seed;
        }
    }
}

// Shows that two clients can hold a lock at once in this world.
TEST(Failover, may_let_two_hold_without_the_restart_guard) {
    int with_two = 0;
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
        const Outcome outcome = Failover(RestartGuard::off, seed).run();
        with_two += outcome.double_holders > 0 ? 1 : 0;
        EXPECT_GT(outcome.grants_after, 0) << "seed " << seed;
    }
    EXPECT_GT(with_two, 0);
}

}  // namespace
}  // namespace quorumlock::sim::failover
