// The stress test with real servers. Here replies come in any order, and undos take time on the
// network.
#include <chrono>

#include "tests/integration/support/five_redis.h"
#include "tests/support/stress.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

using StressTest = FiveRedis;

TEST_F(StressTest, every_operation_ends_once_and_two_are_never_inside) {
    ServiceOptions options = patient();  // Some TTLs are a few milliseconds.
    options.retry_delay = 1ms;
    options.retry_delay_max = 5ms;
    Stress(service_on(uris(), options), 27).run();
}

}  // namespace quorumlock::testing
