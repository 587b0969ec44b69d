// Readers and writers of one service, with memory nodes in virtual time. Rules C1 to C4.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <quorumlock/lock_service.h>
#include <quorumlock/testing/scripted_node.h>
#include <quorumlock/testing/virtual_time.h>

#include "lib/nodes/memory_node.h"
#include "lib/service/handles/service_state.h"
#include "lib/testing/serial_runner.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

/// Can also notify the service that the lock has changed, as Redis does.
class NotifyingNode final : public nodes::MemoryNode {
  public:
    using MemoryNode::MemoryNode;
    void open(int index, nodes::NodeEvents& events) override {
        events_ = &events;
        MemoryNode::open(index, events);
    }
    void notify_service() { events_->on_wake(0, "r"); }

  private:
    nodes::NodeEvents* events_ = nullptr;
};

class SharedLocks : public ::testing::Test {
  protected:
    SharedLocks() {
        ServiceOptions options;
        options.label = "test";
        detail::ServiceState::Nodes nodes;
        for (const char* uri : {"memory:?name=a", "memory:?name=b", "memory:?name=c"}) {
            nodes.push_back(std::make_unique<NotifyingNode>(nodes::parse_node_uri(uri).value(),
                                                            nodes::NodeOptions{}, env));
        }
        a = static_cast<NotifyingNode*>(nodes.front().get());
        locks.emplace(detail::make_service(std::make_shared<detail::ServiceState>(
            std::make_unique<SerialRunner>(env), env, nullptr,
            detail::check_options(options).value(), std::move(nodes))));
        env.run();
    }
    ~SharedLocks() override {
        locks.reset();
        env.run();
    }

    Result<Lock> try_for(bool shared) {
        auto operation = locks->try_acquire("r", {.ttl = 30s, .shared = shared});
        env.run();
        return operation.get();
    }
    Operation<Lock> wait_for(bool shared, Nanos wait = 10s) {
        auto operation = locks->acquire("r", {.ttl = 30s, .wait = wait, .shared = shared});
        env.run();
        return operation;
    }

    VirtualEnv env;
    NotifyingNode* a = nullptr;
    std::optional<LockService> locks;
};

TEST_F(SharedLocks, readers_that_wait_all_get_in_when_the_writer_has_left) {
    auto writer = try_for(false);
    ASSERT_TRUE(writer);
    std::vector<Operation<Lock>> waiting;
    for (int i = 0; i < 20; ++i) waiting.push_back(wait_for(true));
    env.advance(100ms);
    EXPECT_FALSE(waiting.front().done());
    *writer = Lock();
    env.advance(1s);
    std::vector<Lock> readers;
    for (auto& each : waiting) {
        ASSERT_TRUE(each.done());
        readers.push_back(each.get().value());
    }
    for (const Lock& reader : readers) EXPECT_TRUE(reader.held());
}

TEST_F(SharedLocks, a_writer_that_waits_goes_before_new_readers) {
    auto first = try_for(true);
    auto writer = wait_for(false);
    env.advance(100ms);
    const auto late = try_for(true);
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().code(), Errc::contended);
    EXPECT_THAT(late.error().message(), HasSubstr("a writer waits"));
    auto patient = wait_for(true);
    env.advance(5s);  // the writer repeats its announcement
    EXPECT_FALSE(patient.done());
    EXPECT_FALSE(writer.done());
    *first = Lock();
    env.advance(1s);
    ASSERT_TRUE(writer.done());
    EXPECT_FALSE(patient.done());
    {
        const auto lock = writer.get();
        EXPECT_TRUE(lock);
    }
    env.advance(1s);
    ASSERT_TRUE(patient.done());
    EXPECT_TRUE(patient.get());
}

TEST_F(SharedLocks, readers_get_in_as_soon_as_the_writer_that_waited_has_left) {
    auto reader = try_for(true);
    auto writer = wait_for(false);
    env.advance(10ms);
    *reader = Lock();
    a->notify_service();
    env.advance(1s);
    ASSERT_TRUE(writer.done());
    EXPECT_TRUE(writer.get());  // and drops the lock
    env.advance(150ms);         // Another writer would have 100 ms to say that it waits too.
    const auto next = try_for(true);
    EXPECT_TRUE(next) << next.error();
}

TEST_F(SharedLocks, a_writer_that_gives_up_lets_readers_in) {
    const auto first = try_for(true);
    auto writer = wait_for(false, 200ms);
    env.advance(300ms);
    const auto lock = writer.get();
    ASSERT_FALSE(lock);
    EXPECT_EQ(lock.error().code(), Errc::contended);
    EXPECT_TRUE(try_for(true));
}

TEST_F(SharedLocks, a_reader_cannot_become_the_writer) {
    const auto reader = try_for(true);
    const auto writer = try_for(false);
    ASSERT_FALSE(writer);
    EXPECT_THAT(writer.error().message(),
                ::testing::StartsWith("r: another thread or request of this program has the lock"));
    EXPECT_THAT(writer.error().message(), HasSubstr("not re-entrant"));
}

TEST_F(SharedLocks, breaking_the_lock_takes_it_from_all_readers) {
    const auto one = try_for(true), two = try_for(true);
    auto seen = locks->inspect("r");
    env.run();
    EXPECT_EQ(seen.get()->holder, kReaders.view());
    auto broken = locks->break_lock("r", kReaders.view(), "me");
    env.run();
    EXPECT_TRUE(broken.get());
    EXPECT_TRUE(try_for(false));
}

TEST_F(SharedLocks, what_is_for_one_client_cannot_be_shared) {
    AcquireOptions shared;
    shared.shared = true;
    EXPECT_EQ(locks->acquire_slot("r", 2, shared).get().error().code(), Errc::invalid_argument);
    EXPECT_EQ(locks
                  ->once(
                      "r", 1h, [] {}, shared)
                  .error()
                  .code(),
              Errc::invalid_argument);
}

TEST(SharedLocksElsewhere, are_refused_where_some_nodes_cannot) {
    VirtualTime time;
    const ScriptedNodes nodes(3);
    nodes[2].shares = false;
    LockService locks = time.open({.nodes = nodes.factories()}).value();
    const auto lock = locks.acquire("r", {.shared = true}).get();
    ASSERT_FALSE(lock);
    EXPECT_EQ(lock.error().code(), Errc::unsupported);
    EXPECT_THAT(lock.error().message(), HasSubstr("use Redis or Valkey"));
    EXPECT_EQ(nodes[0].count("acquire"), 0U);
}

}  // namespace
}  // namespace quorumlock::testing
