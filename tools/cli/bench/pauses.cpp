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

/// Passes the part of each pause that lies between these times. The caller holds the mutex.
template <class Visit>
void PauseLog::visit_backwards(std::int64_t from, std::int64_t until, Visit visit) const {
    const auto visit_part = [&](const Pause& pause) {
        // A pause may have begun at any time while the thread slept.
        const Pause part{std::max(from, pause.from - kTick), std::min(until, pause.until)};
        if (part.from < part.until) visit(part);
    };
    if (until - kWorthSaying >= due_) visit_part({due_, until});
    for (auto pause = recent_.rbegin(); pause != recent_.rend() && pause->until > from; ++pause) {
        visit_part(*pause);
    }
}

std::int64_t PauseLog::within(std::int64_t from, std::int64_t until) const {
    const std::lock_guard guard(mutex_);
    std::int64_t sum = 0;
    visit_backwards(from, until, [&sum](const Pause& pause) { sum += pause.until - pause.from; });
    return sum;
}

std::int64_t PauseLog::at_ends(std::int64_t from, std::int64_t until) const {
    const std::lock_guard guard(mutex_);
    std::int64_t ran = until - from, paused_later = 0, sum = 0;
    visit_backwards(from, until, [&ran](const Pause& pause) { ran -= pause.until - pause.from; });
    visit_backwards(from, until, [&](const Pause& pause) {
        const std::int64_t length = pause.until - pause.from;
        const std::int64_t ran_after = until - pause.until - paused_later;
        // The service's thread may wake up later than ours, and has the pause's work to catch up
        // on.
        const std::int64_t margin = std::clamp(length / kTimesTheOthers, 2 * kTick, kLongStall);
        if (std::min(ran_after, ran - ran_after) < margin) sum += length;
        paused_later += length;
    });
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
