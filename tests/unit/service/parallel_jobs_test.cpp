// Runs with different run keys side by side. Rule O7.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/jobs.h>
#include <quorumlock/testing/conformance/support.h>

#include "lib/nodes/node_uri.h"
#include "lib/recipes/stored_run.h"
#include "lib/service/handles/service_state.h"
#include "lib/testing/serial_runner.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class ParallelJobs : public ::testing::Test {
  protected:
    /// A run that is abandoned records that in the background.
    void TearDown() override {
        (void)locks.close();
        env.advance(2s);
    }
    /// A memory node, because scripted ones have no readers.
    LockService open() {
        detail::ServiceState::Nodes owned;
        owned.push_back(nodes::make_node(*nodes::parse_node_uri("memory:"), {}, env));
        return detail::make_service(std::make_shared<detail::ServiceState>(
            std::make_unique<SerialRunner>(env), env, nullptr, *detail::check_options({}),
            std::move(owned), nullptr));
    }
    template <class T>
    Result<T> soon(Operation<T> operation) {
        env.advance(500ms);
        return operation.get();
    }
    Operation<detail::JobTurn> begin(const std::string& key,
                                     OnceOptions options = {.parallel = true}) {
        options.key = key;
        return detail::begin_job(locks, "job", 24h, options);
    }
    void succeed(detail::JobTurn& turn) { EXPECT_TRUE(is_ok(soon(turn.end({.succeeded = true})))); }
    auto count(RunOutcome outcome) {
        return std::ranges::count(soon(job_history(locks, "job"))->runs, outcome,
                                  &RunRecord::outcome);
    }
    void break_lock_of(const std::string& key) {
        const std::string name = detail::key_lock_name("job", detail::key_hash(key));
        EXPECT_TRUE(is_ok(soon(locks.release(name, soon(locks.inspect(name))->holder))));
    }

    VirtualEnv env;
    LockService locks = open();
};

TEST_F(ParallelJobs, a_standby_that_must_run_alone_keeps_new_readers_out) {
    const auto first = soon(begin("a"));
    const auto standby = begin("b", {});
    for (int i = 0; i < 10; ++i) {
        env.advance(300ms);
        EXPECT_FALSE(soon(locks.try_acquire("job", {.shared = true})));
    }
    EXPECT_TRUE(first);
    EXPECT_FALSE(standby.done());
}

TEST_F(ParallelJobs, ten_keys_run_at_once_and_all_are_in_the_history) {
    std::vector<Operation<detail::JobTurn>> asked;
    while (asked.size() < 10) asked.push_back(begin(std::to_string(asked.size())));
    std::vector<detail::JobTurn> turns;
    env.advance(100ms);
    for (auto& each : asked) {
        ASSERT_TRUE(each.done());
        turns.push_back(each.get().value());
    }
    env.advance(10min);
    EXPECT_EQ(count(RunOutcome::running), 10);
    EXPECT_FALSE(soon(job_history(locks, "job"))->last_failure);
    for (std::size_t i = turns.size(); i-- > 0;) succeed(turns[i]);
    EXPECT_EQ(count(RunOutcome::succeeded), 10);
    EXPECT_FALSE(soon(begin("3"))->must_run());
}

TEST_F(ParallelJobs, one_key_has_one_runner_and_growing_tokens_whoever_asks_for_parallel) {
    for (int kinds = 0; kinds < 4; ++kinds) {
        const std::string key = std::to_string(kinds);
        const OnceOptions one{.parallel = kinds / 2 == 1}, another{.parallel = kinds % 2 == 1};
        auto first = soon(begin(key, one)).value();
        auto standby = begin(key, another);
        env.advance(5min + 10s);
        ASSERT_FALSE(standby.done());
        ASSERT_TRUE(is_ok(soon(first.end({}))));
        auto second = soon(std::move(standby)).value();
        ASSERT_TRUE(second.must_run());
        EXPECT_GT(second.lock().fence(), first.lock().fence());
        standby = begin(key, one);
        succeed(second);
        EXPECT_FALSE(soon(std::move(standby))->must_run());
    }
}

TEST_F(ParallelJobs, a_run_that_loses_the_lock_of_its_key_is_lost_and_abandoned) {
    auto hurt = soon(begin("a")).value(), well = soon(begin("b")).value();
    const std::stop_token lost = hurt.lock().lost();
    break_lock_of("a");
    env.advance(11s);
    EXPECT_FALSE(hurt.lock().held());
    EXPECT_TRUE(lost.stop_requested());
    EXPECT_EQ(count(RunOutcome::abandoned), 1);
    EXPECT_EQ(count(RunOutcome::running), 1);
    EXPECT_TRUE(fails_with(Errc::lost, soon(hurt.end({.succeeded = true}))));
    succeed(well);
}

TEST_F(ParallelJobs, a_run_that_hangs_beyond_max_hold_frees_its_key) {
    auto hung = soon(begin("a", {.renew = {0s, 1min}, .parallel = true})).value();
    auto standby = begin("a");
    env.advance(3min);
    EXPECT_FALSE(hung.lock().held());
    ASSERT_TRUE(standby.done());
    EXPECT_TRUE(standby.get()->must_run());
}

TEST_F(ParallelJobs, needs_a_run_key) {
    EXPECT_TRUE(fails_with(Errc::invalid_argument, soon(begin(""))));
}

}  // namespace
}  // namespace quorumlock::testing
