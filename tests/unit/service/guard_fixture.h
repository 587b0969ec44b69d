// Programs that share simulated Redis servers, in virtual time. The servers run the real scripts,
// and the services have the nodes and options that LockService::open() gives them.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <format>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/nodes/redis/redis_node.h"
#include "lib/protocol/server_mark.h"
#include "lib/resp/writer.h"
#include "lib/service/handles/service_state.h"
#include "lib/service/loop/servers/servers.h"
#include "lib/testing/serial_runner.h"
#include "tests/sim/redis/sim_redis.h"
#include "tests/support/resp_commands.h"
#include "tests/unit/nodes/fake_redis.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

/// It begins as a new server, which no client has met.
class GuardedServer {
  public:
    static constexpr std::string_view kMarkKey = "quorumlock:restarts:mark";

    GuardedServer(FakeEnv& env, std::uint64_t seed)
        : redis(seed, env.wall_now() / 1us, nullptr), env_(env), seed_(seed) {}

    void accept(std::shared_ptr<FakeConnection> connection) {
        links_.push_back({connection, redis.accept(wall())});
        connection->open();
    }
    void serve(FakeConnection& connection) {
        const auto link = std::ranges::find_if(
            links_, [&](const Link& each) { return each.connection.get() == &connection; });
        ++round_trips;
        std::string replies;
        const std::string bytes = connection.take();
        std::string_view rest = bytes;
        for (std::size_t size = command_size(rest); size > 0; size = command_size(rest)) {
            replies += execute(link->id, rest.substr(0, size));
            rest.remove_prefix(size);
        }
        connection.feed(replies);
        for (const sim::ClientId id : redis.take_pushed()) {
            for (const Link& each : links_) {
                if (each.id == id && each.connection->alive())
                    each.connection->feed(std::exchange(redis.output(id), {}));
            }
        }
    }

    /// Closes all connections, and refuses new ones until the server starts.
    void stop() {
        is_up = false;
        for (const Link& link : std::exchange(links_, {})) {
            redis.disconnect(link.id);
            if (link.connection->alive()) link.connection->close();
        }
    }
    /// The new process has the data of the last save(), if there was one.
    void restart() {
        stop();
        redis.restart(/*keep_data=*/false, seed_ += 100, wall());
        if (has_snapshot_) redis.load(wall());
        is_up = true;
    }
    void save() {
        redis.save();
        has_snapshot_ = true;
    }
    /// The promoted replica has nothing but the mark.
    void fail_over() {
        const std::string replicated = mark();
        stop();
        redis.fail_over(seed_ += 100, wall());
        if (!replicated.empty()) run({"SET", kMarkKey, replicated});
        is_up = true;
    }
    void end_quarantine() {
        const auto stored = protocol::ServerMark::parse(mark()).value();
        run({"SET", kMarkKey, protocol::ended_at(stored, 1us * wall()).text()});
    }

    void run(std::initializer_list<std::string_view> words) {
        const sim::ClientId id = redis.accept(wall());
        redis.receive(id, resp::command(words), wall());
        EXPECT_FALSE(redis.output(id).starts_with('-')) << redis.output(id);
        redis.disconnect(id);
    }
    std::string value(std::string_view key) const {
        const std::string* const found = redis.value(key, wall());
        return found != nullptr ? *found : "";
    }
    std::string mark() const { return value(kMarkKey); }
    sim::WallMicros wall() const { return (env_.wall_now() + clock_shift) / 1us; }

    sim::SimRedis redis;
    bool is_up = true;
    Nanos clock_shift{0};
    std::string info;           ///< Lines that come first in each reply to INFO.
    bool forbids_mark = false;  ///< As an ACL does.
    int round_trips = 0, commands = 0;

  private:
    struct Link {
        std::shared_ptr<FakeConnection> connection;
        sim::ClientId id;
    };

    std::string execute(sim::ClientId id, std::string_view command) {
        ++commands;
        if (forbids_mark && command.contains(kMarkKey)) return "-NOPERM no access to a key\r\n";
        redis.receive(id, command, wall());
        std::string reply = std::exchange(redis.output(id), {});
        if (!command.contains("\r\n$4\r\nINFO\r\n") || !reply.starts_with('$')) return reply;
        return bulk(info + reply.substr(reply.find('\n') + 1));
    }

    FakeEnv& env_;
    std::uint64_t seed_;
    bool has_snapshot_ = false;
    std::vector<Link> links_;
};

class GuardTest : public ::testing::Test {
  protected:
    /// With the default options, in seconds. The server's uptime is exact to one second.
    static constexpr double kAfterRestart = 61.6, kAfterFailover = 76.6, kTolerance = 1.3;

    struct Program {
        LockService* operator->() { return &*locks; }

        bool is_cut_off = false;  ///< It gets no new connections, as if it was paused.
        std::vector<std::string> warnings{};
        std::shared_ptr<detail::ServiceState> state{};
        std::optional<LockService> locks{};
    };

    GuardTest() {
        // The address 10.0.S.P leads program P to server S.
        env.on_connect = [this](FakeConnection& connection) {
            const Program& program = programs_.at(std::stoul(connection.to.address.substr(7)));
            if (program.is_cut_off || !server_of(connection).is_up)
                return connection.close("connection refused");
            for (const auto& each : std::vector(env.connections)) {
                if (each.get() == &connection) server_of(connection).accept(each);
            }
        };
        env.on_sent = [this](FakeConnection& each) { server_of(each).serve(each); };
    }
    ~GuardTest() override {
        for (Program& program : programs_) program.locks.reset();
        env.advance(10s);
    }

    void add_server() { servers.emplace_back(env, servers.size() + 1); }
    Program& start(ServiceOptions options = {}) {
        Program& program = programs_.emplace_back();
        options.on_warning = [&program](std::string_view text) {
            program.warnings.emplace_back(text);
        };
        auto settings = detail::check_options(options).value();
        nodes::NodeOptions for_nodes{
            .connect_timeout = options.connect_timeout,
            .max_backlog = options.max_backlog,
            .client_name = options.client_name,
            .fence_retention = settings.options.fence_retention,
            .commands = std::make_shared<nodes::RedisCommands>(settings.options.fence_retention,
                                                               options.prefix, servers.size()),
            .refuses_unguarded = options.restart_guard == RestartGuard::strict};
        detail::set_guard(for_nodes, settings);
        detail::ServiceState::Nodes all;
        for (std::size_t i = 0; i < servers.size(); ++i) {
            const std::string uri = std::format("redis://10.0.{}.{}", i, programs_.size() - 1);
            all.push_back(std::make_unique<nodes::RedisNode>(nodes::parse_node_uri(uri).value(),
                                                             for_nodes, env));
        }
        program.state = std::make_shared<detail::ServiceState>(
            std::make_unique<SerialRunner>(env), env, nullptr, std::move(settings), std::move(all));
        program.locks.emplace(detail::make_service(program.state));
        env.run();
        return program;
    }
    /// A program that has taken a lock, and has been running for a while.
    Program& start_and_use(ServiceOptions options = {}) {
        Program& program = start(std::move(options));
        seconds_until_lock(program);
        env.advance(5s);
        return program;
    }
    void quit(Program& program) {
        EXPECT_TRUE(finish(program->close()));
        program.locks.reset();
    }
    /// The servers get their marks from a program that has ended long ago.
    void use_once() {
        quit(start_and_use());
        env.advance(10min);
    }

    /// Lets the time pass until the call is done, and sets `took`.
    template <class T>
    Result<T> finish(Operation<T> call) {
        const Instant began = env.now();
        for (env.run(); !call.done() && env.now() < began + 1h;) env.advance(1ms);
        took = env.now() - began;
        return call.get();
    }
    Lock hold(Program& program, const AcquireOptions& options = {}) {
        return finish(program->acquire("r", options)).value();
    }
    double seconds_until_lock(Program& program) {
        Result<Lock> lock = finish(program->acquire("other", {.wait = 30min}));
        const std::chrono::duration<double> time = took;
        EXPECT_TRUE(lock && finish(lock->release()));
        return time.count();
    }
    /// The message of a call that must fail.
    template <class T>
    std::string error_of(Operation<T> call) {
        const Result<T> result = finish(std::move(call));
        return result ? "it has succeeded" : result.error().to_string();
    }

    FakeEnv env;
    std::deque<GuardedServer> servers;
    GuardedServer& server = servers.emplace_back(env, 1);
    Nanos took{0};

  private:
    GuardedServer& server_of(const FakeConnection& connection) {
        return servers.at(static_cast<std::size_t>(connection.to.address[5] - '0'));
    }

    std::deque<Program> programs_;
};

}  // namespace quorumlock::testing
