// A service in virtual time, with one real Redis node and a scripted server that grants everything.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/nodes/redis/redis_node.h"
#include "lib/service/handles/service_state.h"
#include "lib/testing/serial_runner.h"
#include "tests/unit/nodes/fake_redis.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

class RedisServiceTest : public ::testing::Test {
  protected:
    enum class Connects { refused, held, closed };
    static constexpr AcquireOptions kTry{.fence = false};

    RedisServiceTest() {
        serve = [this, handshakes = env.on_sent](FakeConnection& connection) {
            handshakes(connection);
            for (const std::string& command : redis.take()) connection.feed(reply_to(command));
        };
        env.on_sent = serve;
        redis.auto_kill = false;
    }
    ~RedisServiceTest() override { close(); }

    virtual const char* reply_to(const std::string& command) {
        const auto is = [&](const char* start) { return command.find(start) != command.npos; };
        if (rejected && is(rejected->c_str())) return "-NOPERM no permissions\r\n";
        if (is(": SWAP")) return "*2\r\n:20000\r\n:0\r\n";
        return is(": SET ") || is(": ACQUIRE") || is(": DOWNGRADE") ? "+OK\r\n" : ":1\r\n";
    }
    void open(const ServiceOptions& options = {}, const std::string& uri = "redis://10.0.0.1") {
        close();
        redis.server_lines = "uptime_in_seconds:1000\r\n";
        auto runner = std::make_unique<SerialRunner>(env);
        auto loop = std::make_shared<detail::NodeLoop>(env, *runner);
        detail::ServiceState::Nodes all;
        all.push_back(std::make_unique<nodes::RedisNode>(
            nodes::parse_node_uri(uri).value(),
            nodes::NodeOptions{.connect_timeout = 1s, .max_backlog = 64, .client_name = "ql"},
            env));
        (void)detail::make_own_nodes(options.nodes, loop, all);
        state = std::make_shared<detail::ServiceState>(
            std::move(runner), env, nullptr, *detail::check_options(options), std::move(all), loop);
        locks.emplace(detail::make_service(state));
        env.advance(2s);
    }
    void close() {
        locks.reset();
        env.advance(10s);
        state.reset();
    }
    void stop_server(Connects how) {
        redis.accepts = how != Connects::refused;
        env.on_sent = [how](FakeConnection& connection) {
            if (how == Connects::closed) connection.close();
        };
        for (const auto& each : std::vector(env.connections)) {
            if (each->alive()) each->close();
        }
        env.run();
    }
    void resume_server() {
        redis.accepts = true;
        env.on_sent = serve;
        for (const auto& each : std::vector(env.connections)) {
            if (each->alive()) serve(*each);
        }
    }
    /// Returns when the service has met the new process.
    void start_server_after(Nanos down) {
        env.advance(down);
        redis.run_id += "+";
        redis.server_lines = "uptime_in_seconds:0\r\n";
        resume_server();
        const auto is_met = [this] {
            auto nodes = locks->nodes();
            env.run();
            return nodes.get().value()[0].run_id == redis.run_id;
        };
        for (int i = 0; i < 1'000 && !is_met(); ++i) env.advance(1ms);
    }
    /// In milliseconds. -1: the call has failed.
    template <class T>
    std::int64_t time_to_succeed(Operation<T> call) {
        const Instant began = env.now();
        for (env.run(); !call.done();) env.advance(1ms);
        return call.get() ? (env.now() - began + 999us) / 1ms : -1;
    }
    Lock hold(Nanos ttl = 30s) {
        auto acquiring = locks->acquire("r", {.ttl = ttl, .fence = false});
        env.run();
        return acquiring.get().value();
    }

    FakeEnv env;
    FakeRedis redis{env};
    std::optional<std::string> rejected;  ///< Commands that contain this text get an error.
    std::function<void(FakeConnection&)> serve;
    std::shared_ptr<detail::ServiceState> state;
    std::optional<LockService> locks;
};

}  // namespace quorumlock::testing
