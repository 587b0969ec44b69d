// The Redis node with a real server and the real Env. A real server must behave like the scripted
// one of the other tests.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/testing/conformance/support.h>

#include "lib/env/uv_env.h"
#include "lib/nodes/redis/redis_node.h"
#include "tests/support/redis_server.h"

namespace quorumlock::nodes {
namespace {

using namespace std::chrono_literals;
using quorumlock::testing::RedisOptions;
using quorumlock::testing::RedisServer;
using ::testing::HasSubstr;

class RedisNodeServer : public ::testing::Test,
                        public AnswerEvents,
                        public NodeEvents,
                        public env::UvEnv::TurnEvents {
  protected:
    void TearDown() override {
        if (node_) node_->close();
        node_.reset();
        env_->turn(false);  // runs what the nodes have posted
        env_->close_handles([] {});
    }

    void open(const std::string& uri) {
        auto parsed = parse_node_uri(uri);
        ASSERT_TRUE(parsed) << parsed.error().message();
        node_ = std::make_unique<RedisNode>(*parsed, NodeOptions{1s, 100, "ql"}, *env_);
        node_->open(0, *this);
        run_until([this] { return node_->settled(); });
    }

    void run_until(const std::function<bool()>& done) {
        const Instant end = env_->now() + 20s;
        while (!done() && env_->now() < end) {
            env_->turn(false);
        }
        ASSERT_TRUE(done());
    }

    struct StepResult {
        NodeVote vote;
        std::int64_t value;
        CauseClass kind;
        std::string text;
    };
    StepResult ask(Step step, char who, bool remaining = false) {
        Token token;
        token.hex.fill(who);
        reported_.clear();
        Ask ask{step, "r", &token, 10s, remaining};
        ask.fence = fence_;
        node_->ask(ask, *this, 1);
        run_until([this] { return !reported_.empty(); });
        return reported_.empty() ? StepResult{NodeVote::unknown, 0, CauseClass::none, "nothing"}
                                 : reported_[0];
    }
    NodeVote outcome(Step step, char who) { return ask(step, who).vote; }

    void on_answer(std::uint32_t, const Answer& answer) override {
        reported_.push_back(
            {answer.vote, answer.value,
             answer.cause != nullptr ? answer.cause->kind : CauseClass::none,
             answer.cause != nullptr ? answer.cause->text : std::string(answer.text)});
    }
    void on_node_changed(int) override {}
    Admission on_handshake(int, const ServerIdentity& identity) override {
        ++handshakes_;
        promotions_ += identity.replaced ? 1 : 0;
        return {};
    }
    void before_wait() override {}
    bool about_to_wait() override { return false; }
    void woke() override {}

    std::unique_ptr<env::UvEnv> env_ = env::UvEnv::create(nullptr, *this).value();
    std::unique_ptr<RedisNode> node_;
    std::vector<StepResult> reported_;
    bool fence_ = false;
    int handshakes_ = 0, promotions_ = 0;
};

TEST_F(RedisNodeServer, every_step_does_what_it_says) {
    RedisServer server;
    open(server.uri());
    ASSERT_TRUE(node_->ready()) << node_->status().cause.text;
    EXPECT_EQ(node_->status().role, "master");
    EXPECT_EQ(node_->status().run_id.size(), 40u);
    EXPECT_GT(node_->status().round_trip, 0ns);

    EXPECT_EQ(outcome(Step::extend, 'a'), NodeVote::absent);
    EXPECT_EQ(outcome(Step::release, 'a'), NodeVote::absent);
    EXPECT_EQ(outcome(Step::inspect, 'a'), NodeVote::absent);
    EXPECT_EQ(outcome(Step::acquire, 'a'), NodeVote::granted);
    EXPECT_EQ(server.command({"GET", "r"}), std::string(32, 'a'));
    const StepResult refused = ask(Step::acquire, 'b', true);
    EXPECT_EQ(refused.vote, NodeVote::refused);
    EXPECT_GT(refused.value, 0);
    EXPECT_LE(refused.value, 10'000);
    const StepResult inspected = ask(Step::inspect, 'b');
    EXPECT_EQ(inspected.vote, NodeVote::refused);
    EXPECT_EQ(inspected.text, std::string(32, 'a'));
    EXPECT_EQ(outcome(Step::extend, 'b'), NodeVote::refused);
    EXPECT_EQ(outcome(Step::release, 'b'), NodeVote::refused);
    EXPECT_EQ(outcome(Step::release, 'a'), NodeVote::granted);
    EXPECT_EQ(server.dbsize(), "0");
}

/// Another program's data must not break the connection that all locks share.
TEST_F(RedisNodeServer, inspect_reads_the_beginning_of_a_large_value) {
    RedisServer server;
    open(server.uri());
    const std::string large = std::to_string(2 << 20);
    ASSERT_EQ(server.command({"SETRANGE", "r", large, "x"}), std::to_string((2 << 20) + 1));
    ASSERT_EQ(server.command({"SETRANGE", "quorumlock:fence:{r}", large, "x"}),
              std::to_string((2 << 20) + 1));
    const StepResult inspected = ask(Step::inspect, 'a');
    EXPECT_EQ(inspected.vote, NodeVote::refused);
    EXPECT_EQ(inspected.text, std::string(64, '\0'));
    EXPECT_EQ(inspected.value, -1);
    EXPECT_TRUE(node_->ready());
}

TEST_F(RedisNodeServer, reads_the_beginning_of_a_large_value_in_place_of_a_run) {
    RedisServer server;
    open(server.uri());
    server.command({"SETRANGE", "quorumlock:done:{r}", std::to_string(2 << 20), "x"});
    EXPECT_EQ(outcome(Step::read_mark, 'a'), NodeVote::refused);
    EXPECT_TRUE(node_->ready());
}

TEST_F(RedisNodeServer, an_extension_never_shortens) {
    RedisServer server;
    open(server.uri());
    server.command({"SET", "r", std::string(32, 'a'), "PX", "100000"});
    EXPECT_EQ(outcome(Step::extend, 'a'), NodeVote::granted);
    EXPECT_GT(std::stoll(server.command({"PTTL", "r"})), 50'000);
    server.command({"PEXPIRE", "r", "5000"});
    EXPECT_EQ(outcome(Step::extend, 'a'), NodeVote::granted);
    EXPECT_GT(std::stoll(server.command({"PTTL", "r"})), 6'000);
    server.command({"PERSIST", "r"});
    EXPECT_EQ(outcome(Step::extend, 'a'), NodeVote::granted);
    EXPECT_EQ(server.command({"PTTL", "r"}), "-1");
}

TEST_F(RedisNodeServer, flushed_scripts_and_foreign_keys_are_handled) {
    RedisServer server;
    open(server.uri());
    EXPECT_EQ(outcome(Step::acquire, 'a'), NodeVote::granted);
    server.command({"SCRIPT", "FLUSH"});
    EXPECT_EQ(outcome(Step::extend, 'a'), NodeVote::granted);
    server.command({"SCRIPT", "FLUSH"});
    EXPECT_EQ(outcome(Step::release, 'a'), NodeVote::granted);
    server.command({"RPUSH", "r", "x"});
    for (const Step step : {Step::extend, Step::release, Step::inspect}) {
        const StepResult reported = ask(step, 'a');
        EXPECT_EQ(reported.vote, NodeVote::failed);
        EXPECT_EQ(reported.kind, CauseClass::wrong_data) << reported.text;
    }
    EXPECT_EQ(outcome(Step::acquire, 'a'), NodeVote::refused);
    EXPECT_EQ(server.command({"LLEN", "r"}), "1");
    EXPECT_TRUE(node_->ready());
}

TEST_F(RedisNodeServer, a_full_server_refuses_the_lock_and_still_frees_it) {
    RedisServer server;
    open(server.uri());
    EXPECT_EQ(outcome(Step::acquire, 'a'), NodeVote::granted);
    server.command({"CONFIG", "SET", "maxmemory", "1"});
    EXPECT_EQ(outcome(Step::extend, 'a'), NodeVote::granted);
    EXPECT_EQ(outcome(Step::release, 'a'), NodeVote::granted);
    const StepResult reported = ask(Step::acquire, 'a');
    EXPECT_EQ(reported.vote, NodeVote::failed);
    EXPECT_EQ(reported.kind, CauseClass::no_space);
    EXPECT_THAT(reported.text, HasSubstr("OOM "));
}

TEST_F(RedisNodeServer, a_cut_connection_comes_back_and_undoes) {
    RedisServer server;
    open(server.uri());
    EXPECT_EQ(outcome(Step::acquire, 'a'), NodeVote::granted);
    server.command({"CLIENT", "KILL", "TYPE", "normal"});
    run_until([this] { return !node_->status().cause.text.empty(); });
    Token token;
    token.hex.fill('a');
    node_->undo("r", token, 10s);
    EXPECT_EQ(node_->pending_undos(), 1u);
    run_until([this] { return node_->pending_undos() == 0; });
    EXPECT_EQ(server.dbsize(), "0");
}

TEST_F(RedisNodeServer, a_replica_is_refused_and_so_is_a_server_that_becomes_one) {
    RedisServer primary;
    RedisServer other;
    open(other.uri());
    ASSERT_TRUE(node_->ready());
    other.command({"REPLICAOF", "127.0.0.1", std::to_string(primary.port())});
    const StepResult reported = ask(Step::acquire, 'a');
    EXPECT_NE(reported.vote, NodeVote::granted);
    EXPECT_EQ(reported.kind, CauseClass::busy);
    const std::string expected =
        "is a replica of 127.0.0.1:" + std::to_string(primary.port()) + "; replicas never vote";
    run_until([&] { return node_->status().cause.text.find(expected) != std::string::npos; });
}

TEST_F(RedisNodeServer, few_rights_are_enough) {
    RedisServer server;
    server.command({"ACL", "SETUSER", "few", "on", ">pw", "~*", "-@all", "+ping", "+set", "+get",
                    "+del", "+pttl", "+pexpire", "+evalsha", "+eval", "+script|load"});
    open("redis://few:pw@" + server.label());
    ASSERT_TRUE(node_->ready()) << node_->status().cause.text;
    EXPECT_THAT(node_->status().cause.text, HasSubstr("INFO is refused"));
    EXPECT_EQ(outcome(Step::acquire, 'a'), NodeVote::granted);
    EXPECT_EQ(outcome(Step::extend, 'a'), NodeVote::granted);
    EXPECT_EQ(outcome(Step::release, 'a'), NodeVote::granted);
    server.command({"ACL", "SETUSER", "few", "resetkeys", "~other*"});
    for (const Step step : {Step::acquire, Step::extend, Step::inspect}) {
        const StepResult reported = ask(step, 'a');
        EXPECT_EQ(reported.vote, NodeVote::failed) << reported.text;
        EXPECT_EQ(reported.kind, CauseClass::rejected) << reported.text;
    }
}

TEST_F(RedisNodeServer, a_lock_that_cannot_be_counted_is_taken_back) {
    // Rule N10. The user may use SET only on locks, and every other command on all keys.
    RedisServer server;
    if (server.command({"INFO", "server"}).find("redis_version:6.") != std::string::npos)
        GTEST_SKIP() << "this test needs the ACL selectors of Redis 7";
    server.command(
        {"ACL", "SETUSER", "half", "on", ">pw", "~*", "&*", "+@all", "-set", "(+set ~r)"});
    open("redis://half:pw@" + server.label());
    ASSERT_TRUE(node_->ready()) << node_->status().cause.text;
    fence_ = true;
    const StepResult taken_back = ask(Step::acquire, 'a');
    EXPECT_EQ(taken_back.vote, NodeVote::failed);
    EXPECT_EQ(taken_back.kind, CauseClass::rejected);
    EXPECT_THAT(taken_back.text, ::testing::ContainsRegex("can't access|No permissions to access"));
    EXPECT_EQ(server.dbsize(), "0");
    server.command({"ACL", "SETUSER", "half", "-del"});
    const StepResult left = ask(Step::acquire, 'a');
    EXPECT_EQ(left.vote, NodeVote::unknown) << left.text;
    EXPECT_EQ(server.command({"GET", "r"}), std::string(32, 'a'));
    server.command({"ACL", "SETUSER", "half", "+del"});
    EXPECT_EQ(outcome(Step::release, 'a'), NodeVote::granted);
}

TEST_F(RedisNodeServer, a_server_that_was_a_replica_for_a_moment_is_identified_anew) {
    // Rule G1
    RedisServer primary;
    RedisServer server;
    open(server.uri());
    EXPECT_EQ(outcome(Step::acquire, 'a'), NodeVote::granted);
    server.command({"REPLICAOF", "127.0.0.1", std::to_string(primary.port())});
    run_until([&] {
        return server.command({"INFO", "replication"}).find("link_status:up") != std::string::npos;
    });
    server.command({"REPLICAOF", "NO", "ONE"});
    EXPECT_EQ(server.dbsize(), "0") << "it has the data of its primary";
    EXPECT_EQ(promotions_, 0);
    EXPECT_EQ(outcome(Step::acquire, 'b'), NodeVote::unknown);
    run_until([this] { return promotions_ == 1; });
}

TEST_F(RedisNodeServer, a_backup_is_not_a_promotion) {
    // Rule G1. For Redis, a first replica and `redis-cli --rdb` look the same.
    RedisServer server;
    open(server.uri());
    const auto history = [&] {
        const std::string info = server.command({"INFO", "replication"});
        return info.substr(info.find("master_replid:"), 54);
    };
    const std::string before = history();
    RedisServer replica(
        RedisOptions{.config = {"replicaof 127.0.0.1 " + std::to_string(server.port())}});
    run_until([&] { return history() != before; });
    EXPECT_EQ(outcome(Step::acquire, 'a'), NodeVote::granted);
    server.command({"CLIENT", "KILL", "TYPE", "normal"});
    run_until([this] { return handshakes_ == 2; });
    EXPECT_EQ(promotions_, 0);
}

TEST_F(RedisNodeServer, a_wrong_password_and_a_database_out_of_range_are_named) {
    RedisServer server(RedisOptions{.password = "right"});
    open("redis://:wrong@" + server.label());
    EXPECT_THAT(node_->status().cause.text, HasSubstr("WRONGPASS "));
    node_->close();
    open("redis://" + server.label());
    EXPECT_THAT(node_->status().cause.text, HasSubstr("NOAUTH "));
    node_->close();
    open("redis://:right@" + server.label() + "/4711");
    EXPECT_THAT(node_->status().cause.text, HasSubstr("ERR DB index is out of range"));
    node_->close();
    open("redis://:right@" + server.label() + "/3");
    EXPECT_TRUE(node_->ready());
    EXPECT_EQ(outcome(Step::acquire, 'a'), NodeVote::granted);
    EXPECT_EQ(server.dbsize(), "0") << "it went to database 3";
}

TEST_F(RedisNodeServer, a_dead_server_is_unreachable) {
    std::string label;
    {
        RedisServer server;
        label = server.label();
    }
    open("redis://" + label);
    EXPECT_FALSE(node_->ready());
    EXPECT_EQ(node_->status().cause.kind, CauseClass::unreachable);
    EXPECT_EQ(node_->status().cause.text, "connection refused");
}

// Rule F3. The replica may lack the last increments of its primary.
TEST(RedisCounter, a_promoted_replica_gives_larger_numbers_than_its_primary) {
    RedisServer primary;
    RedisServer replica(RedisOptions{.replica_of = primary.port()});
    const auto fence_of = [](const RedisServer& server) {
        // With the guard, the promoted replica would first be quarantined.
        LockService service =
            LockService::open({server.uri()}, {.restart_guard = RestartGuard::off}).value();
        auto lock = service.try_acquire("r").get();
        EXPECT_TRUE(lock) << (lock ? "" : lock.error().message());
        return lock ? lock->fence() : 0;
    };
    fence_of(primary);
    // Waits until the replica has only the counter, and the lock is gone.
    ASSERT_TRUE(testing::eventually([&] { return replica.dbsize() == "1"; }));
    replica.command({"REPLICAOF", "NO", "ONE"});
    const auto last = fence_of(primary);
    const auto next = fence_of(replica);
    EXPECT_GT(next, last) << "the replica knows nothing of the last one";
    const auto stale = fence_of(primary);
    EXPECT_GT(fence_of(replica), stale) << "cut off, the primary counts on for a while";
}

// A full server refuses the first write of a script.
TEST(RedisReaders, extend_and_leave_a_full_server) {
    RedisServer server;
    LockService locks = LockService::open({server.uri()}).value();
    Lock one = locks.acquire("r", {.ttl = 10s, .shared = true}).get().value();
    Lock two = locks.acquire("r", {.ttl = 10s, .shared = true}).get().value();
    server.command({"CONFIG", "SET", "maxmemory", "1"});
    EXPECT_TRUE(one.extend(20s).get());
    EXPECT_TRUE(one.release().get());
    EXPECT_TRUE(two.release().get());
}

// Rule C3
TEST(RedisReaders, wait_for_a_writer_though_another_one_has_given_up) {
    RedisServer server;
    LockService first = LockService::open({server.uri()}).value();
    LockService second = LockService::open({server.uri()}).value();
    const AcquireOptions reader{.ttl = 30s, .shared = true};
    const Lock reads = first.acquire("r", reader).get().value();
    const auto writes = first.acquire("r", {.ttl = 30s, .wait = 30s});
    EXPECT_FALSE(second.acquire("r", {.ttl = 30s, .wait = 100ms}).get());
    std::this_thread::sleep_for(200ms);  // By now, the second writer's own announcement has ended.
    EXPECT_FALSE(second.acquire("r", reader).get());
    EXPECT_FALSE(writes.done());
}

// Rule G1
TEST(RedisPromotion, the_record_names_the_promotion_and_reports_its_age) {
    RedisServer server;
    const auto age = [&](const char* history) {
        return std::stol(server.command(
            {"EVAL", std::string(kPromotionScript), "1", "quorumlock:promoted", history}));
    };
    const std::string first(40, 'a'), second(40, 'b');
    EXPECT_EQ(age(first.c_str()), 0);
    std::this_thread::sleep_for(2ms);
    EXPECT_GE(age(first.c_str()), 1);
    EXPECT_EQ(age(second.c_str()), 0);
    server.command({"SET", "quorumlock:promoted", second + " 99999999999999"});
    EXPECT_EQ(age(second.c_str()), 0) << "written by a clock that was ahead";
}

}  // namespace
}  // namespace quorumlock::nodes
