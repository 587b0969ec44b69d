// Locks by name that wait, renew or last long, and the warning for work that was skipped.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>
#include <vector>

#include <quorumlock/named_locks.h>
#include <quorumlock/task.h>
#include <quorumlock/testing/conformance/support.h>
#include <quorumlock/testing/mock_named_locks.h>
#include <quorumlock/testing/scripted_node.h>
#include <quorumlock/testing/virtual_time.h>

#include "lib/env/stderr_writer.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class NamedOptions : public ::testing::Test {
  protected:
    static void nothing() {}
    static int answer() { return 42; }
    static Task<int> answer_later() { co_return 42; }
    bool is_free() { return other.execute("r", nothing)->ran(); }

    VirtualTime time;
    ScriptedNodes nodes{3};
    LockService service =
        time.open({.nodes = nodes.factories(), .on_warning = [](auto) {}}).value();
    NamedLocks locks = NamedLocks::over(service), other = NamedLocks::over(service);
};

TEST_F(NamedOptions, try_acquire_waits_until_the_lock_is_free_or_the_time_is_over) {
    ASSERT_TRUE(*other.try_acquire("r", 10s).get());
    auto patient = locks.try_acquire("r", {.wait = 20s});
    EXPECT_FALSE(*locks.try_acquire("r", {.wait = 5s}).get());
    EXPECT_TRUE(*patient.get());
    time.advance(59s);
    EXPECT_TRUE(*locks.release("r").get()) << "the default expiry is the same with options";
}

TEST_F(NamedOptions, callers_of_one_object_wait_for_each_other) {
    ASSERT_TRUE(*locks.try_acquire("r").get());
    std::vector<Operation<Execution<int>>> callers;
    while (callers.size() < 20) callers.push_back(locks.execute_async("r", answer, {.wait = 5s}));
    time.advance(1s);
    ASSERT_TRUE(*locks.release("r").get());
    for (auto& caller : callers) EXPECT_TRUE(caller.get()->held());
}

TEST_F(NamedOptions, a_wait_can_be_cancelled_and_is_checked) {
    ASSERT_TRUE(*locks.try_acquire("r").get());
    std::stop_source stop;
    auto waiting = locks.execute_async("r", nothing, {.wait = 1h}, stop.get_token());
    time.advance(1s);
    stop.request_stop();
    EXPECT_TRUE(fails_with(Errc::cancelled, waiting.get()));
    EXPECT_TRUE(fails_with(Errc::invalid_argument, locks.execute("r", nothing, {.wait = -5s})));
}

TEST_F(NamedOptions, execute_follows_the_option_renew) {
    const auto slow = [&](Lock& lock) {
        time.advance(10min);
        EXPECT_EQ(lock.resource(), "r");
        EXPECT_EQ(lock.lost().stop_requested(), !lock.held());
        EXPECT_EQ(is_free(), !lock.held());
    };
    EXPECT_TRUE(locks.execute("r", slow, {.expiry = 10s, .renew = true})->held());
    EXPECT_TRUE(is_free());
    EXPECT_FALSE(locks.execute("r", slow, {.expiry = 10s, .renew = false})->held());
}

TEST_F(NamedOptions, functions_and_coroutines_get_the_fencing_token) {
    NamedLocks real = NamedLocks::open("memory:").value();
    const auto first = real.execute("r", [](auto& lock) { return lock.fence(); });
    const auto second =
        real.execute("r", [](const Lock& lock) -> Task<std::uint64_t> { co_return lock.fence(); });
    EXPECT_GT(first->value(), 0U);
    EXPECT_GT(second->value(), first->value());
}

TEST_F(NamedOptions, an_expiry_in_braces_is_not_ambiguous) {
    EXPECT_TRUE(locks.execute("r", nothing, {30s})->ran());
    EXPECT_TRUE(locks.execute_async("r", nothing, {30s}).get()->ran());
    EXPECT_TRUE(*locks.try_acquire("r", {30s}).get());
}

TEST_F(NamedOptions, a_long_lock_lasts_for_its_whole_expiry) {
    for (const Nanos expiry : {Nanos(600s), Nanos(24h)}) {
        ASSERT_TRUE(*locks.try_acquire("r", expiry).get());
        time.advance(expiry - 1s);
        EXPECT_FALSE(is_free());
        time.advance(2s);
        EXPECT_TRUE(locks
                        .execute(
                            "r", [&] { time.advance(expiry / 100 * 98); }, expiry)
                        ->held());
    }
}

TEST_F(NamedOptions, a_long_lock_keeps_others_out_after_an_outage) {
    ASSERT_TRUE(*locks.try_acquire("r", 600s).get());
    nodes.set_all(ScriptedNode::Mode::fail);
    time.advance(2min);
    nodes.set_all(ScriptedNode::Mode::normal);
    EXPECT_FALSE(*locks.try_acquire("r").get());
    for (int i = 0; i < 100; ++i) ASSERT_TRUE(*locks.try_acquire(std::to_string(i)).get());
    EXPECT_FALSE(is_free()) << "the table has removed its dead entries";
}

TEST_F(NamedOptions, the_mock_takes_all_options_and_has_a_lock) {
    ::testing::StrictMock<MockNamedLocks> mock;
    EXPECT_CALL(mock, try_acquire("r", Nanos(24h), ::testing::_))
        .WillOnce(Contended())
        .WillOnce(Granted());
    EXPECT_CALL(mock, release("r"));
    const NamedLockOptions options{.expiry = 24h, .wait = 1h, .renew = true};
    EXPECT_FALSE(*mock.try_acquire("r", options).get());
    EXPECT_TRUE(mock.execute(
                        "r", [](Lock& lock) { return lock.held(); }, options)
                    ->value());
}

TEST_F(NamedOptions, a_subclass_with_three_methods_says_what_it_cannot_do) {
    struct Granting : NamedLocksInterface {
        Operation<bool> try_acquire(std::string_view name, Nanos, std::stop_token) override {
            return release(name);
        }
        Operation<bool> extend(std::string_view name, Nanos) override { return release(name); }
        Operation<bool> release(std::string_view) override { return Operation<bool>::ready(true); }
    } own;
    EXPECT_TRUE(own.execute("r", nothing, {.wait = 1s})->ran());
    EXPECT_TRUE(fails_with(Errc::unsupported, own.execute("r", nothing, {.renew = true})));
    EXPECT_TRUE(fails_with(Errc::unsupported, own.execute("r", [](Lock&) {})));
}

class SkippedWork : public NamedOptions {
  protected:
    /// The warning comes once per process, so `program` runs twice in a new one.
    template <class F>
    void expect_stderr(const std::string& pattern, F program) {
        ::testing::GTEST_FLAG(death_test_style) = "threadsafe";
        EXPECT_EXIT((program(), program(), time.advance(5s), env::await_stderr(), std::_Exit(0)),
                    ::testing::ExitedWithCode(0), pattern);
    }
    static std::string one_warning(const std::string& why) {
        return "^quorumlock: execute.. did not run its function for \"r\" ." + why + "[^\n]*\n$";
    }
    static detail::Unawaited await_only(Operation<Execution<int>> run) {
        const auto result = co_await run;
        (void)result.has_value();
    }
};

TEST_F(SkippedWork, warns_once_if_nobody_asks_whether_it_ran) {
    const Lock taken = service.acquire("r").get().value();
    const std::string warning = one_warning("contended");
    expect_stderr(warning, [&] { (void)locks.execute("r", nothing).has_value(); });
    expect_stderr(warning, [&] { (void)locks.execute("r", answer, {.wait = 1s}).value(); });
    expect_stderr(warning, [&] { (void)locks.execute("r", answer_later).has_value(); });
    expect_stderr(warning, [&] { (void)locks.execute_async("r", nothing); });
    expect_stderr(warning, [&] { (void)locks.execute_async("r", nothing).as_future(); });
    expect_stderr(warning, [&] { locks.execute_async("r", answer).then([](const auto&) {}); });
    expect_stderr(warning, [&] { await_only(locks.execute_async("r", answer)); });
    expect_stderr(warning, [&] {
        auto result = locks.execute("r", nothing);
        result = locks.execute("free", nothing);
    });
}

TEST_F(SkippedWork, warns_once_if_nobody_looks_at_the_error) {
    nodes.set_all(ScriptedNode::Mode::fail);
    const std::string warning = one_warning("no_quorum");
    expect_stderr(warning, [&] { (void)locks.execute("r", nothing); });
    expect_stderr(warning, [&] { (void)locks.execute("r", answer_later); });
    expect_stderr(warning, [&] { (void)locks.execute_async("r", nothing); });
    expect_stderr(warning, [&] { (void)locks.execute_async("r", nothing).as_future(); });
    expect_stderr(warning, [&] { locks.execute_async("r", answer).then([](const auto&) {}); });
}

TEST_F(SkippedWork, a_program_that_asks_gets_no_warning) {
    const Lock taken = service.acquire("r").get().value();
    expect_stderr("^$", [&] {
        (void)locks.execute("free", nothing);
        (void)locks.execute("r", nothing)->held();
        (void)locks.execute("", answer_later).has_value();
        locks.execute_async("r", answer).then([](const auto& result) { (void)result->ran(); });
        const std::vector copies(3, locks.execute("r", answer));
        (void)static_cast<bool>(*copies[1]);
    });
}

}  // namespace
}  // namespace quorumlock::testing
