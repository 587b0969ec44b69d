// alarm.h and sentry.h with libuv alone, for macOS and Windows.
#include <algorithm>
#include <chrono>
#include <cstdint>

#include "lib/base/check.h"
#include "lib/env/os/alarm.h"
#include "lib/env/os/sentry.h"

namespace quorumlock::env::os {

namespace {

/// The kernel's wait does not count suspended time. So an alarm rings at least this often, which
/// bounds how late the loop sees a deadline after a resume.
constexpr std::chrono::milliseconds kMaxAlarmWait{100};

}  // namespace

int Alarm::open(uv_loop_t* loop, Ring ring) noexcept {
    ring_ = ring;
    return -uv_timer_init(loop, &handle_.timer);
}

void Alarm::set(Instant when) noexcept {
    const Nanos left = std::clamp<Nanos>(when - BootClock::now(), Nanos(1), kMaxAlarmWait);
    const auto ms = std::chrono::ceil<std::chrono::milliseconds>(left).count();
    uv_update_time(handle_.timer.loop);
    const auto ring = [](uv_timer_t* timer) { of(timer).ring_(timer->data); };
    QL_CHECK(uv_timer_start(&handle_.timer, ring, static_cast<std::uint64_t>(ms), 0) == 0);
}

void Alarm::close(uv_close_cb closed) noexcept { uv_close(handle(), closed); }

int open_loop(uv_loop_t& loop) { return uv_loop_init(&loop); }
int close_loop(uv_loop_t& loop) noexcept { return uv_loop_close(&loop); }

/// These systems lend no loop: open() returns false, and the other methods are only placeholders.
Sentry::~Sentry() { QL_CHECK(fd_ < 0 && timer_fd_ < 0); }

bool Sentry::open(int loop_fd, Nanos limit) noexcept {
    loop_fd_ = loop_fd;
    limit_ = limit;
    return false;
}

void Sentry::wait() const noexcept { QL_CHECK(fd_ >= 0); }
void Sentry::set_muted(bool muted) noexcept { muted_ = muted; }
void Sentry::set_limited(bool limited) noexcept { limited_ = limited; }

bool on_main_thread() noexcept { return true; }
long count_threads() noexcept { return 0; }

}  // namespace quorumlock::env::os
