// Which observers take the place of the warnings on stderr.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/telemetry/logging.h>
#include <quorumlock/telemetry/prometheus.h>
#include <quorumlock/telemetry/tracing.h>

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

}  // namespace
}  // namespace quorumlock::testing
