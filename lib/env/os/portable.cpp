// os.h and alarm.h with POSIX and libuv, for macOS. QUORUMLOCK_PORTABLE selects it on Linux too.
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <new>

#include "lib/base/check.h"
#include "lib/env/os/alarm.h"
#include "lib/env/os/os.h"
#include "lib/env/os/sentry.h"

quorumlock::Instant quorumlock::BootClock::now() noexcept {
    timespec now{};
#if defined(__APPLE__)
    // This is mach_continuous_time(). Unlike Linux's clock of that name, it counts during sleep.
    clock_gettime(CLOCK_MONOTONIC_RAW, &now);
#elif defined(__linux__)
    clock_gettime(CLOCK_BOOTTIME, &now);
#else
#error "quorumlock needs a clock that counts suspended time, and knows none on this system"
#endif
    return Instant(std::chrono::seconds(now.tv_sec) + Nanos(now.tv_nsec));
}

namespace quorumlock::env::os {

namespace {

/// The kernel's wait does not count suspended time. So an alarm rings at least this often, which
/// bounds how late the loop sees a deadline after a resume.
constexpr std::chrono::milliseconds kMaxAlarmWait{100};
constexpr std::size_t kMaxEntropyBytes = 256;  // getentropy() refuses more

/// Where threads sleep. Several words share one queue.
struct SleepQueue {
    std::mutex mutex;
    std::condition_variable woken;
};
using SleepQueues = std::array<SleepQueue, 61>;

/// Never destroyed, because our threads may run during exit.
alignas(SleepQueues) std::array<std::byte, sizeof(SleepQueues)> sleep_storage;
pthread_once_t sleep_once = PTHREAD_ONCE_INIT;

void reset_sleep_queues() { new (sleep_storage.data()) SleepQueues; }

SleepQueue& sleep_queue_of(const void* word) noexcept {
    pthread_once(&sleep_once, [] {
        reset_sleep_queues();
        // A child lacks the threads that held these mutexes or slept here.
        pthread_atfork(nullptr, nullptr, reset_sleep_queues);
    });
    auto& queues = *std::launder(reinterpret_cast<SleepQueues*>(sleep_storage.data()));
    const auto key = reinterpret_cast<std::uintptr_t>(word);
    return queues[key % queues.size()];
}

/// Makes a descriptor non-blocking, and has exec() close it.
bool prepare_descriptor(int fd) noexcept {
    return fcntl(fd, F_SETFD, FD_CLOEXEC) == 0 && fcntl(fd, F_SETFL, O_NONBLOCK) == 0;
}

#ifdef SO_NOSIGPIPE
constexpr int kSendFlags = 0;

bool suppress_sigpipe(int fd) noexcept {
    const int on = 1;
    return setsockopt(fd, SOL_SOCKET, SO_NOSIGPIPE, &on, sizeof on) == 0;
}
#else
constexpr int kSendFlags = MSG_NOSIGNAL;

bool suppress_sigpipe(int /*fd*/) noexcept { return true; }
#endif

}  // namespace

void sleep_while(const std::atomic<std::uint32_t>& word, std::uint32_t value,
                 const timespec* limit) noexcept {
    SleepQueue& queue = sleep_queue_of(&word);
    std::unique_lock lock(queue.mutex);
    if (word.load() != value) return;
    if (limit == nullptr) return queue.woken.wait(lock);
    queue.woken.wait_for(lock, std::chrono::seconds(limit->tv_sec) + Nanos(limit->tv_nsec));
}

void wake(const void* word) noexcept {
    SleepQueue& queue = sleep_queue_of(word);
    // A thread that has seen the old value holds the mutex until it sleeps.
    const std::lock_guard lock(queue.mutex);
    queue.woken.notify_all();
}

int Flag::open() noexcept {
    std::array<int, 2> ends{};
    if (pipe(ends.data()) != 0) return errno;
    fd_ = ends[0];
    write_fd_ = ends[1];
    QL_CHECK(prepare_descriptor(fd_) && prepare_descriptor(write_fd_));
    return 0;
}

/// This object keeps the reading end open, so there is no SIGPIPE.
void Flag::raise() const noexcept { (void)!::write(write_fd_, "", 1); }

void Flag::lower() const noexcept {
    std::array<char, 64> bytes{};
    while (::read(fd_, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size())) {
    }
}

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

ssize_t read_random(void* to, std::size_t size) noexcept {
    size = std::min(size, kMaxEntropyBytes);
    return getentropy(to, size) == 0 ? static_cast<ssize_t>(size) : -1;
}

void wipe_in_children(void* /*pages*/, std::size_t /*size*/) noexcept {}

int open_socket(int family) noexcept {
    const int fd = socket(family, SOCK_STREAM, 0);
    if (fd < 0 || (prepare_descriptor(fd) && suppress_sigpipe(fd))) return fd;
    const int error = errno;
    ::close(fd);
    errno = error;
    return -1;
}

void limit_retransmission([[maybe_unused]] int fd, [[maybe_unused]] unsigned seconds) noexcept {
#ifdef TCP_RXT_CONNDROPTIME
    (void)setsockopt(fd, IPPROTO_TCP, TCP_RXT_CONNDROPTIME, &seconds, sizeof seconds);
#elif defined(TCP_USER_TIMEOUT)
    const unsigned ms = seconds * 1000;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms);
#endif
}

ssize_t send_bytes(int fd, const void* bytes, std::size_t size) noexcept {
    return send(fd, bytes, size, kSendFlags);
}

void name_thread([[maybe_unused]] pthread_t thread, [[maybe_unused]] const char* name) noexcept {
#ifndef __APPLE__  // There a thread can name only itself.
    pthread_setname_np(thread, name);
#endif
}

int close_loop(uv_loop_t& loop) noexcept { return uv_loop_close(&loop); }

}  // namespace quorumlock::env::os
