// Prints its metrics for each line of input. After "outlive" a function has outlived its lock, and
// after "flood" its observer has been too slow. The servers are those of QUORUMLOCK_NODES.
#include <chrono>
#include <iostream>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <quorumlock/named_locks.h>
#include <quorumlock/observer.h>
#include <quorumlock/telemetry/prometheus.h>

namespace {

struct SlowObserver final : quorumlock::Observer {
    void on_acquire(const quorumlock::AcquireEvent&) override { const std::lock_guard pass(gate); }
    std::mutex gate;
};

}  // namespace

int main() {
    using namespace quorumlock;
    using namespace std::chrono_literals;
    const auto metrics = std::make_shared<PrometheusMetrics>();
    const auto slow = std::make_shared<SlowObserver>();
    ServiceOptions options;
    options.observer =
        std::make_shared<Observers>(std::vector<std::shared_ptr<Observer>>{metrics, slow});
    auto locks = NamedLocks::open({}, options);
    if (!locks) return 1;
    for (std::string line; std::getline(std::cin, line);) {
        if (line == "outlive") {
            const auto run = locks->execute(
                "slow", [] { std::this_thread::sleep_for(3s); }, 2s);
            (void)run.has_value();
        } else if (line == "flood") {
            const std::lock_guard closed(slow->gate);
            for (int i = 0; i < 4000; ++i) (void)locks->execute("fast", [] {}).has_value();
        }
        std::cout << metrics->text() << "# END" << std::endl;
    }
}
