// os.h and a part of sockets.h with POSIX, for macOS. QUORUMLOCK_PORTABLE selects it on Linux too.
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

#include <quorumlock/time.h>

#include "lib/base/check.h"
#include "lib/env/caller_guard.h"
#include "lib/env/os/os.h"
#include "lib/env/os/posix/descriptors.h"
#include "lib/env/os/sockets.h"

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
    const CancellationDeferred deferred;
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

Flag::~Flag() {
    const CancellationDeferred deferred;
    if (fd_ < 0) return;
    ::close(write_fd_);
    ::close(fd_);
}

int Flag::open() noexcept {
    std::array<int, 2> ends{};
    fill_standard_descriptors();
    if (pipe(ends.data()) != 0) return errno;
    fd_ = ends[0];
    write_fd_ = ends[1];
    QL_CHECK(prepare_descriptor(fd_) && prepare_descriptor(write_fd_));
    return 0;
}

/// This object keeps the reading end open, so there is no SIGPIPE.
void Flag::raise() const noexcept {
    const CancellationDeferred deferred;
    (void)!::write(write_fd_, "", 1);
}

void Flag::lower() const noexcept {
    const CancellationDeferred deferred;
    std::array<char, 64> bytes{};
    while (::read(fd_, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size())) {
    }
}

ssize_t read_random(void* to, std::size_t size) noexcept {
    size = std::min(size, kMaxEntropyBytes);
    return getentropy(to, size) == 0 ? static_cast<ssize_t>(size) : -1;
}

void wipe_in_children(void* /*pages*/, std::size_t /*size*/) noexcept {}

int open_socket(int family) noexcept {
    const int fd = new_descriptor([family] { return socket(family, SOCK_STREAM, 0); });
    if (fd < 0) return -errno;
    if (prepare_descriptor(fd) && suppress_sigpipe(fd)) return fd;
    const int error = errno;
    ::close(fd);
    return -error;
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
    const ssize_t sent = send(fd, bytes, size, kSendFlags);
    return sent >= 0 ? sent : -errno;
}

void name_thread([[maybe_unused]] pthread_t thread, [[maybe_unused]] const char* name) noexcept {
#ifndef __APPLE__  // There a thread can name only itself.
    pthread_setname_np(thread, name);
#endif
}

}  // namespace quorumlock::env::os
