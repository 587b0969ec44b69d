// The C++ interface: what happens if callers make a mistake, and the short forms of calls.
#include <gmock/gmock.h>

#include <cstdlib>
#include <memory>
#include <string>
#include <type_traits>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/named_locks.h>
#include <quorumlock/task.h>
#include <quorumlock/telemetry/logging.h>
#include <quorumlock/testing.h>
#include <quorumlock/testing/conformance/support.h>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::SizeIs;

// ---- what must not compile ----

// `if (named.try_acquire("x").get())` would be true even if another client holds the lock.
static_assert(!std::is_constructible_v<bool, Result<bool>>);
static_assert(std::is_constructible_v<bool, Result<int>>);
// `.renew = "off"` would turn it on.
static_assert(!std::is_convertible_v<const char*, Renewal>);
static_assert(!std::is_convertible_v<int, Renewal>);
static_assert(std::is_convertible_v<bool, Renewal>);

// ---- values ----

TEST(Interface, version_macros_agree) {
    EXPECT_EQ(std::to_string(QUORUMLOCK_VERSION_MAJOR) + "." +
                  std::to_string(QUORUMLOCK_VERSION_MINOR) + "." +
                  std::to_string(QUORUMLOCK_VERSION_PATCH),
              QUORUMLOCK_VERSION_STRING);
    static_assert(QUORUMLOCK_VERSION >= 100);
}

TEST(Interface, the_clock_is_that_of_the_locks) {
    auto locks = LockService::open("memory:");
    const Instant before = BootClock::now();
    auto lock = locks->acquire("r", {.ttl = 30s}).get();
    EXPECT_GT(lock->validity_end(), before + 20s);
    EXPECT_LT(lock->validity_end(), BootClock::now() + 30s);
}

TEST(Interface, a_default_constructed_lock_is_empty) {
    Lock lock;
    EXPECT_FALSE(lock.held());
    EXPECT_EQ(lock.token(), "");
    EXPECT_TRUE(fails_with(Errc::not_held, lock.release().get()));
    auto locks = LockService::open("memory:");
    lock = locks->acquire("r").get().value();
    EXPECT_TRUE(lock.held());
}

// ---- open() ----

/// Sets QUORUMLOCK_NODES for the time of a test.
class Variable {
  public:
    explicit Variable(const char* value) { ::setenv("QUORUMLOCK_NODES", value, 1); }
    ~Variable() { ::unsetenv("QUORUMLOCK_NODES"); }
};

std::size_t nodes_of(Result<LockService> locks) {
    EXPECT_TRUE(is_ok(locks));
    return locks ? locks->nodes().get()->size() : 0;
}

TEST(Open, takes_a_list_or_one_text) {
    EXPECT_EQ(nodes_of(LockService::open({"memory:?name=a", "memory:?name=b"})), 2U);
    EXPECT_EQ(nodes_of(LockService::open("memory:?name=a,memory:?name=b,memory:?name=c")), 3U);
    EXPECT_EQ(nodes_of(LockService::open(std::string("memory:"))), 1U);
    EXPECT_EQ(nodes_of(LockService::open("redis+cluster://127.0.0.1:1,127.0.0.1:2,memory:")), 2U);
    EXPECT_TRUE(is_ok(NamedLocks::open("memory:")));
    EXPECT_TRUE(fails_with(Errc::invalid_argument, LockService::open("memory:,")));
    EXPECT_TRUE(fails_with(Errc::invalid_argument, LockService::open(",memory:")));
}

TEST(Open, reads_the_environment_when_it_gets_no_nodes) {
    {
        const Variable nodes("memory:?name=a,memory:?name=b");
        EXPECT_EQ(nodes_of(LockService::open()), 2U);
        EXPECT_EQ(nodes_of(LockService::open("memory:")), 1U);
        EXPECT_EQ(nodes_of(LockService::open({}, {.nodes = ScriptedNodes(3).factories()})), 3U);
        EXPECT_TRUE(is_ok(NamedLocks::open()));
    }
    const auto none = LockService::open();
    ASSERT_TRUE(fails_with(Errc::invalid_argument, none));
    EXPECT_THAT(none.error().message(), HasSubstr("QUORUMLOCK_NODES"));
}

// ---- with_lock() ----

class WithLock : public ::testing::Test {
  protected:
    VirtualTime time_;
    ScriptedNodes nodes_{3};
    LockService locks_ = time_.open({.nodes = nodes_.factories()}).value();
};

TEST_F(WithLock, reports_that_the_lock_expired_while_the_function_ran) {
    auto value = locks_.with_lock("r", {.ttl = 10s, .renew = false}, [&](Lock&) {
        time_.advance(11s);
        return 7;
    });
    ASSERT_TRUE(fails_with(Errc::lost, value));
    EXPECT_THAT(value.error().message(), HasSubstr("r: the lock was lost"));
    EXPECT_TRUE(fails_with(Errc::lost, locks_.with_lock("r", {.ttl = 10s, .renew = false},
                                                        [&](Lock&) { time_.advance(11s); })));
}

TEST_F(WithLock, reports_that_the_servers_lost_the_lock_while_the_function_ran) {
    EXPECT_TRUE(fails_with(
        Errc::lost, locks_.with_lock("r", {.ttl = 10s}, [&](Lock&) { nodes_.forget("r"); })));
}

TEST_F(WithLock, leaves_the_lock_to_a_function_that_ends_it_itself) {
    EXPECT_TRUE(is_ok(locks_.with_lock("r", {}, [](Lock& lock) { (void)lock.release().get(); })));
    EXPECT_TRUE(is_ok(locks_.with_lock("r", {}, [](Lock& lock) { lock.detach(); })));
    Lock kept;
    EXPECT_TRUE(is_ok(locks_.with_lock("s", {}, [&](Lock& lock) { kept = std::move(lock); })));
    EXPECT_TRUE(kept.held());
}

// ---- tasks ----

Task<std::uint64_t> fence_of(LockService& locks, std::string name) {
    auto lock = co_await locks.acquire(name);
    co_return lock.value().fence();
}

Task<> fail(LockService& locks) {
    (void)co_await locks.acquire("r");
    throw std::runtime_error("as it should");
}

TEST(Tasks, sync_wait_runs_a_task_and_returns_or_throws_what_it_does) {
    auto locks = LockService::open("memory:");
    EXPECT_GT(sync_wait(fence_of(*locks, "r")), 0U);
    EXPECT_THROW(sync_wait(fail(*locks)), std::runtime_error);
}

// ---- memory nodes ----

TEST(MemoryNodes, the_first_line_of_the_log_says_that_services_do_not_share_them) {
    std::vector<std::string> lines;
    ServiceOptions options;
    options.observer = std::make_shared<LoggingObserver>(
        [&](LogLevel, std::string_view line) { lines.emplace_back(line); });
    {
        auto locks = LockService::open("memory:, memory: ,memory:", options);
        auto other = LockService::open("memory:");
        auto lock = locks->acquire("r").get();
        EXPECT_TRUE(is_ok(other->try_acquire("r").get()));
    }
    ASSERT_THAT(lines, SizeIs(1));
    EXPECT_THAT(lines[0], HasSubstr("another service does not see their locks"));
}

TEST(Mistakes, null_uris_are_like_none) {
    const char* const unset = nullptr;
    EXPECT_THAT(LockService::open(unset).error().message(), HasSubstr("no nodes"));
}

TEST(Mistakes, a_second_uri_without_its_scheme_is_named) {
    EXPECT_THAT(LockService::open("redis://a:1,b:2").error().message(),
                HasSubstr("begin each URI with its scheme"));
}

TEST(Mistakes, a_null_observer_among_several_is_left_out) { Observers({nullptr}).on_dropped(1); }

TEST(Mistakes, the_value_of_a_temporary_result_outlives_it) {
    static_assert(!std::is_reference_v<decltype(Result<int>(1).value())>);
    static_assert(!std::is_reference_v<decltype(*Result<int>(1))>);
}

TEST(MistakesDeathTest, are_named) {
    EXPECT_DEATH(LoggingObserver(nullptr), "without a function that writes");
    Task<int> task = []() -> Task<int> { co_return {}; }();
    const Task<int> other = std::move(task);
    // NOLINTNEXTLINE(bugprone-use-after-move)
    EXPECT_DEATH(sync_wait(std::move(task)), "after it was moved");
}

TEST(ShortWait, beside_servers_that_are_down_says_no_quorum) {
    ServiceWorld world(3);
    world.open();
    world.set_all(ScriptedNode::Mode::fail);
    const auto lock = world.after(1s, world.locks->acquire("r", {.wait = 200ms}));
    EXPECT_TRUE(fails_with(Errc::no_quorum, lock));
}

}  // namespace
}  // namespace quorumlock::testing
