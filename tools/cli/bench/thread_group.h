// The worker threads of a run. Either all of them work, or none does.
#pragma once

#include <functional>
#include <future>
#include <thread>
#include <vector>

namespace quorumlock::cli {

/// Calls `work` with each number below `count`. Throws std::system_error if a thread cannot start.
inline std::vector<std::jthread> start_threads(int count, const std::function<void(int)>& work) {
    std::vector<std::jthread> threads;
    threads.reserve(static_cast<std::size_t>(count));
    std::promise<bool> all_started;
    const std::shared_future<bool> may_work = all_started.get_future();
    try {
        for (int i = 0; i < count; ++i) {
            threads.emplace_back([may_work, work, i] {
                if (may_work.get()) work(i);
            });
        }
    } catch (...) {
        all_started.set_value(false);
        throw;
    }
    all_started.set_value(true);
    return threads;
}

}  // namespace quorumlock::cli
