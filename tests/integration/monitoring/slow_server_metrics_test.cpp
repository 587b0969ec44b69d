// The metrics name a slow server, although the others decide every call without it.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "tests/integration/support/five_redis.h"
#include "tests/support/fault_proxy.h"
#include "tests/support/metric_value.h"

namespace quorumlock::testing {
namespace {

class SlowServerMetrics : public FiveRedis {};

TEST_F(SlowServerMetrics, replies_are_measured_after_the_decision_and_after_the_time_limit) {
    FaultProxy proxy(server(0).port());
    auto nodes = uris();
    nodes[0] = proxy.uri();
    const auto metrics = std::make_shared<PrometheusMetrics>();
    auto locks = service_on(nodes, {.observer = metrics});
    ASSERT_TRUE(eventually([&] { return metric_value(*metrics, "nodes_ready") == kNodes; }));
    const auto slower_than = [&](const std::string& seconds) {
        const std::string bucket = "node_round_trip_seconds_bucket{node=\"" + proxy.label();
        return metric_value(*metrics, bucket + "\",le=\"+Inf\"}") -
               metric_value(*metrics, bucket + "\",le=\"" + seconds + "\"}");
    };

    proxy.set(Fault::delay, 300);
    auto lock = locks.acquire("short").get();
    ASSERT_TRUE(lock && lock->release().get());
    EXPECT_TRUE(eventually([&] { return slower_than("0.25") == 2; })) << metrics->text();

    proxy.set(Fault::delay, 550);
    lock = locks.acquire("long").get();
    ASSERT_TRUE(lock);
    EXPECT_TRUE(eventually([&] { return slower_than("0.25") >= 3 && slower_than("0.5") >= 1; }));
}

}  // namespace
}  // namespace quorumlock::testing
