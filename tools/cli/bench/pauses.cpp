#include "tools/cli/bench/pauses.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <system_error>
#include <utility>

#include "tools/cli/bench/plan.h"

namespace quorumlock::cli {

void PauseLog::tick(std::int64_t now, std::int64_t began) {
    constexpr std::size_t kMaxRecent = 4096;
    const std::lock_guard guard(mutex_);
    if (now - kWorthSaying >= due_) recent_.push_back({due_, now});
    if (recent_.size() > kMaxRecent) count_oldest(began, kNeverYet);
    due_ = now + kTick;
}

void PauseLog::stop() {
    const std::lock_guard guard(mutex_);
    due_ = kNeverYet;
}

std::int64_t PauseLog::within(std::int64_t from, std::int64_t until) const {
    // A pause may have begun at any time while the thread slept.
    const auto overlap = [&](const Pause& pause) {
        return std::max<std::int64_t>(
            std::min(until, pause.until) - std::max(from, pause.from - kTick), 0);
    };
    const std::lock_guard guard(mutex_);
    std::int64_t sum = until - kWorthSaying >= due_ ? overlap({due_, until}) : 0;
    for (auto pause = recent_.rbegin(); pause != recent_.rend() && pause->until > from; ++pause) {
        sum += overlap(*pause);
    }
    return sum;
}

void PauseLog::move_to(BenchRecord& record, std::int64_t began, std::int64_t ended) {
    const std::lock_guard guard(mutex_);
    while (!recent_.empty()) count_oldest(began, ended);
    record.pauses = std::move(older_);
    record.paused = older_sum_;
}

void PauseLog::count_oldest(std::int64_t began, std::int64_t ended) {
    const std::int64_t from = std::max(recent_.front().from, began);
    const std::int64_t until = std::min(recent_.front().until, ended);
    recent_.pop_front();
    if (until <= from) return;
    older_.add(until - began, until - from);
    older_sum_ += until - from;
}

PauseMeter::PauseMeter(PauseLog& log, const std::atomic<std::int64_t>& began)
    : thread_([&log, &began](const std::stop_token& stop) {
          log.tick(bench_now(), began);
          while (!stop.stop_requested()) {
              std::this_thread::sleep_for(std::chrono::nanoseconds(PauseLog::kTick));
              log.tick(bench_now(), began);
          }
          log.stop();
      }) {
    if (const int error = pthread_getcpuclockid(thread_.native_handle(), &cpu_clock_); error != 0) {
        throw std::system_error(error, std::generic_category());
    }
}

double PauseMeter::cpu_us_of_others() const {
    timespec own{};
    (void)clock_gettime(cpu_clock_, &own);
    return process_cpu_us() - static_cast<double>(own.tv_sec) * 1e6 -
           static_cast<double>(own.tv_nsec) / 1e3;
}

}  // namespace quorumlock::cli
