#include "tools/cli/run/late_release.h"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <stop_token>
#include <utility>

namespace quorumlock::cli {
namespace {

void repeat_release(const std::stop_token& stop, LockService* service, const std::string& name,
                    const std::string& token) {
    std::mutex mutex;
    std::condition_variable_any pause;
    std::unique_lock guard(mutex);
    while (!stop.stop_requested()) {
        const Result<void> released = service->release(name, token).get();
        if (released || released.error().code() == Errc::not_held) return;
        pause.wait_for(guard, stop, std::chrono::seconds(1), [] { return false; });
    }
}

}  // namespace

std::jthread release_when_possible(LockService& service, std::string name, std::string token) {
    return std::jthread(repeat_release, &service, std::move(name), std::move(token));
}

}  // namespace quorumlock::cli
