// Which observers take the place of the warnings on stderr.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/telemetry/logging.h>
#include <quorumlock/telemetry/prometheus.h>
#include <quorumlock/telemetry/tracing.h>

#include "lib/service/handles/service_ref.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

class WarningsOnStderr : public ::testing::Test {
  protected:
    struct NoTracer final : Tracer {
        void on_span(const Span&) override {}
    };

    static std::vector<std::string> printed_with(const ServiceOptions& options) {
        ServiceWorld world(1, options);
        world.open();
        world.state->core().notice("the server may evict locks");
        const Lock lock = world.try_acquire("r", 1s).value();
        world.env.advance(2s);
        return world.env.warnings;
    }
    static std::shared_ptr<Observer> combined(std::vector<std::shared_ptr<Observer>> all) {
        return std::make_shared<Observers>(std::move(all));
    }

    const std::shared_ptr<Observer> metrics_ = std::make_shared<PrometheusMetrics>();
};

TEST_F(WarningsOnStderr, stay_with_metrics_and_traces) {
    const auto usual = printed_with({});
    EXPECT_EQ(usual.size(), 2U);
    const auto traces = std::make_shared<TracingObserver>(std::make_shared<NoTracer>());
    EXPECT_EQ(printed_with({.observer = metrics_}), usual);
    EXPECT_EQ(printed_with({.observer = combined({metrics_, combined({traces, nullptr})})}), usual);
}

TEST_F(WarningsOnStderr, name_the_cause_of_a_watched_loss_that_the_metrics_count) {
    ServiceWorld world(1, {.observer = metrics_});
    Lock lock = world.after(0s, world.open().acquire("r", {.ttl = 1s, .renew = true})).value();
    EXPECT_FALSE(lock.lost().stop_requested());
    world.nodes[0]->forget("r");
    world.env.advance(1s);
    EXPECT_THAT(world.env.warnings, ::testing::ElementsAre(::testing::HasSubstr("was removed")));
}

TEST_F(WarningsOnStderr, give_way_to_a_log_an_own_observer_and_on_warning) {
    using ::testing::IsEmpty;
    struct Own final : Observer {};
    const auto log = std::make_shared<LoggingObserver>([](LogLevel, std::string_view) {});
    const auto own = std::make_shared<Own>();
    EXPECT_THAT(printed_with({.observer = own}), IsEmpty());
    EXPECT_THAT(printed_with({.observer = combined({metrics_, log})}), IsEmpty());
    EXPECT_THAT(printed_with({.observer = combined({metrics_, combined({own})})}), IsEmpty());
    EXPECT_THAT(printed_with({.observer = metrics_, .on_warning = [](auto) {}}), IsEmpty());
}

class LossWarnings : public ::testing::Test {
  protected:
    static void lose_at_release(ServiceWorld& world, const std::string& name) {
        Lock lock = world.try_acquire(name).value();
        world.scripted.forget(name);
        EXPECT_FALSE(world.after(0s, lock.release()));
    }
    static void let_expire(ServiceWorld& world, const std::string& name, bool watches = false) {
        const Lock lock = world.try_acquire(name).value();
        if (watches) (void)lock.lost();
        world.env.advance(2s);
    }
    static auto are_about(const std::string& first, const std::string& second) {
        using ::testing::HasSubstr;
        return ::testing::ElementsAre(HasSubstr('"' + first + '"'), HasSubstr('"' + second + '"'));
    }
};

TEST_F(LossWarnings, a_loss_that_the_program_knows_does_not_hide_an_unnoticed_one) {
    for (const std::string known : {"release", "extend", "watch"}) {
        ServiceWorld world(1, {.observer = std::make_shared<PrometheusMetrics>()});
        world.open();
        if (known == "watch") let_expire(world, known, /*watches=*/true);
        if (known == "extend") {
            Lock lock = world.try_acquire(known).value();
            world.scripted.forget(known);
            EXPECT_FALSE(world.after(0s, lock.extend(1s)));
        }
        for (int i = 0; i < 2; ++i) lose_at_release(world, "release");
        for (int i = 0; i < 2; ++i) let_expire(world, "unnoticed");
        EXPECT_THAT(world.env.warnings, are_about(known, "unnoticed"));
    }
}

TEST_F(LossWarnings, losses_in_blocks_do_not_hide_an_unnoticed_one) {
    ServiceWorld world(1);
    world.open();
    for (int i = 0; i < 5; ++i) {
        const Lock lock = world.try_acquire("block").value();
        EXPECT_TRUE(detail::begin_block(lock));
        world.env.advance(2s);
    }
    let_expire(world, "unnoticed");
    EXPECT_THAT(world.env.warnings, are_about("block", "unnoticed"));
}

TEST_F(LossWarnings, losses_that_releases_by_token_find_do_not_hide_an_unnoticed_one) {
    ServiceWorld world(1);
    world.open();
    for (int i = 0; i < 5; ++i) {
        const Lock lock = world.try_acquire("token").value();
        world.scripted.forget("token");
        EXPECT_FALSE(world.after(0s, world.locks->release("token", lock.token())));
        world.env.advance(2s);
    }
    let_expire(world, "unnoticed");
    EXPECT_THAT(world.env.warnings, are_about("token", "unnoticed"));
}

TEST_F(LossWarnings, a_loss_that_a_later_call_returns_frees_the_warning_once) {
    for (const std::string call : {"release", "extend"}) {
        ServiceWorld world(1);
        world.open();
        const auto handle_a_loss = [&] {
            Lock lock = world.try_acquire(call).value();
            world.env.advance(2s);
            world.scripted.forget(call);
            EXPECT_FALSE(world.after(0s, call == "release" ? lock.release() : lock.extend(1s)));
        };
        handle_a_loss();
        let_expire(world, "unnoticed");
        for (int i = 0; i < 5; ++i) handle_a_loss();
        EXPECT_THAT(world.env.warnings, are_about(call, "unnoticed"));
    }
}

TEST_F(LossWarnings, a_loss_during_the_hold_is_not_blamed_on_the_release) {
    ServiceWorld world(1);
    world.open();
    let_expire(world, "watched", /*watches=*/true);
    let_expire(world, "unnoticed");
    EXPECT_THAT(world.env.warnings,
                ::testing::ElementsAre(::testing::HasSubstr("\"unnoticed\" has expired or was")));
}

TEST_F(LossWarnings, a_lock_that_was_released_by_its_token_gets_none) {
    ServiceWorld world(1);
    const Lock lock = world.after(0s, world.open().acquire("r", {.renew = true})).value();
    EXPECT_TRUE(world.after(0s, world.locks->release("r", lock.token())));
    world.env.advance(60s);
    EXPECT_FALSE(lock.held());
    EXPECT_THAT(world.env.warnings, ::testing::IsEmpty());
}

TEST_F(LossWarnings, on_warning_gets_them_unless_an_observer_logs_the_losses) {
    const auto taken_with = [](std::shared_ptr<Observer> observer) {
        std::vector<std::string> taken;
        ServiceWorld world(1, {.observer = std::move(observer),
                               .on_warning = [&](auto text) { taken.emplace_back(text); }});
        world.open();
        lose_at_release(world, "release");
        let_expire(world, "unnoticed");
        EXPECT_THAT(world.env.warnings, ::testing::IsEmpty());
        return taken;
    };
    EXPECT_THAT(taken_with(nullptr), are_about("release", "unnoticed"));
    EXPECT_THAT(taken_with(std::make_shared<PrometheusMetrics>()),
                are_about("release", "unnoticed"));
    EXPECT_THAT(taken_with(std::make_shared<LoggingObserver>([](LogLevel, std::string_view) {})),
                ::testing::IsEmpty());
}

TEST_F(LossWarnings, that_are_queued_go_to_stderr_too_when_they_are_withdrawn) {
    int taken = 0;
    ServiceWorld world(1, {.on_warning = [&](auto) { ++taken; }});
    world.open();
    Lock lock = world.try_acquire("r").value();
    world.env.skip(2s);
    const auto extension = lock.extend(1s);
    world.runner->run_in_loop(
        env::new_task([&] { world.state->core().end_warnings_about_locks(); }));
    world.env.run();
    EXPECT_EQ(taken, 0);
    EXPECT_THAT(world.env.warnings, ::testing::ElementsAre(::testing::HasSubstr("has expired")));
}

TEST_F(LossWarnings, reach_on_warning_before_the_call_returns_or_has_waited) {
    std::promise<void> returned;
    ServiceOptions options{.node_timeout = 20s};
    options.on_warning = [&](std::string_view text) {
        if (text.starts_with("the lock ")) returned.get_future().wait();
    };
    LockService locks = LockService::open("memory:", options).value();
    Lock lock = locks.acquire("r").get().value();
    EXPECT_TRUE(locks.break_lock("r", lock.token(), "an operator").get());
    const Instant start = BootClock::now();
    EXPECT_FALSE(lock.release().get());
    EXPECT_GE(BootClock::now() - start, 90ms);
    returned.set_value();
}

TEST_F(LossWarnings, go_to_stderr_once_the_destructor_or_the_exit_has_begun) {
    for (const std::string how : {"held", "expired", "work", "exit"}) {
        std::vector<std::string> taken;
        ServiceWorld world(1, {.on_warning = [&](auto text) { taken.emplace_back(text); }});
        world.open();
        const Lock lock = world.try_acquire(how).value();
        if (how == "work") detail::ServiceRef::set_use(lock, detail::Use::work);
        if (how == "expired" || how == "exit") world.env.skip(2s);
        if (how == "exit") {
            (void)detail::ServiceRef(*world.locks).close({detail::Closing::Kind::at_exit});
        } else {
            world.locks.reset();
        }
        world.env.advance(2s);
        EXPECT_THAT(taken, ::testing::IsEmpty()) << how;
        EXPECT_THAT(world.env.warnings,
                    ::testing::Contains(::testing::StartsWith("the lock \"" + how)));
    }
}

}  // namespace
}  // namespace quorumlock::testing
