// os.h, alarm.h, sentry.h and a part of sockets.h with Linux's own calls.
#include <linux/filter.h>
#include <linux/futex.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <climits>
#include <system_error>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/caller_guard.h"
#include "lib/env/os/alarm.h"
#include "lib/env/os/os.h"
#include "lib/env/os/posix/descriptors.h"
#include "lib/env/os/sentry.h"
#include "lib/env/os/sockets.h"
#include "lib/env/system.h"

quorumlock::Instant quorumlock::BootClock::now() noexcept {
    timespec now{};
    clock_gettime(CLOCK_BOOTTIME, &now);
    return Instant(std::chrono::seconds(now.tv_sec) + Nanos(now.tv_nsec));
}

extern "C" [[gnu::weak, gnu::visibility("default")]] void __sanitizer_syscall_pre_impl_close(long);

namespace quorumlock::env::os {

namespace {

int descriptor_of(const uv_handle_t* handle) noexcept {
    int fd = -1;
    (void)uv_fileno(handle, &fd);
    return fd;
}

/// Installs a seccomp filter that fails io_uring_setup() with ENOSYS, for this thread only. Errors
/// are ignored: the loop works with a ring too. See open_loop().
void deny_io_uring_to_this_thread() noexcept {
    constexpr unsigned kIoUringSetup = 425;  // Older C libraries have no name for it.
    sock_filter steps[]{BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, kIoUringSetup, 0, 1),
                        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
                        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    const sock_fprog filter{std::size(steps), steps};
    (void)prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L);
    (void)prctl(PR_SET_SECCOMP, long{SECCOMP_MODE_FILTER}, &filter, 0L, 0L);
}

}  // namespace

void sleep_while(const std::atomic<std::uint32_t>& word, std::uint32_t value,
                 const timespec* limit) noexcept {
    static_assert(sizeof word == 4);
    syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, value, limit, nullptr, 0);
}

void wake(const void* word) noexcept {
    syscall(SYS_futex, word, FUTEX_WAKE_PRIVATE, INT_MAX, nullptr, nullptr, 0);
}

Flag::~Flag() {
    const CancellationDeferred deferred;
    if (fd_ >= 0) ::close(fd_);
}

int Flag::open() noexcept {
    fd_ = write_fd_ = new_descriptor([] { return eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK); });
    return fd_ < 0 ? errno : 0;
}

void Flag::raise() const noexcept {
    const CancellationDeferred deferred;
    (void)eventfd_write(fd_, 1);
}

void Flag::lower() const noexcept {
    const CancellationDeferred deferred;
    eventfd_t count = 0;
    (void)eventfd_read(fd_, &count);
}

int Alarm::open(uv_loop_t* loop, Ring ring) noexcept {
    const int fd =
        new_descriptor([] { return timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC); });
    if (fd < 0) return errno;
    if (const int error = uv_poll_init(loop, &handle_.poll, fd); error != 0) {
        ::close(fd);
        return -error;
    }
    ring_ = ring;
    uv_poll_start(&handle_.poll, UV_READABLE, [](uv_poll_t* poll, int, int) {
        std::uint64_t expirations = 0;
        (void)!::read(descriptor_of(of(poll).handle()), &expirations, sizeof expirations);
        of(poll).ring_(poll->data);
    });
    return 0;
}

void Alarm::set(Instant when) noexcept {
    const auto ns = when.time_since_epoch().count();
    const itimerspec at{{}, {ns / 1'000'000'000, ns % 1'000'000'000}};
    QL_CHECK(timerfd_settime(descriptor_of(handle()), TFD_TIMER_ABSTIME, &at, nullptr) == 0);
}

void Alarm::close(uv_close_cb closed) noexcept {
    const int fd = descriptor_of(handle());
    uv_close(handle(), closed);
    ::close(fd);
}

Sentry::~Sentry() {
    if (fd_ >= 0) ::close(fd_);
    if (timer_fd_ >= 0) ::close(timer_fd_);
}

bool Sentry::open(int loop_fd, Nanos limit) noexcept {
    loop_fd_ = loop_fd;
    limit_ = limit;
    fd_ = new_descriptor([] { return epoll_create1(EPOLL_CLOEXEC); });
    timer_fd_ = new_descriptor([] { return timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC); });
    epoll_event readable{.events = EPOLLIN, .data = {}};
    return epoll_ctl(fd_, EPOLL_CTL_ADD, timer_fd_, &readable) == 0 &&
           epoll_ctl(fd_, EPOLL_CTL_ADD, loop_fd_, &readable) == 0;
}

void Sentry::wait() const noexcept {
    epoll_event event{};
    (void)epoll_wait(fd_, &event, 1, -1);  // One event, and no timeout.
}

void Sentry::set_muted(bool muted) noexcept {
    if (std::exchange(muted_, muted) == muted) return;
    epoll_event event{.events = muted ? 0U : unsigned{EPOLLIN}, .data = {}};
    QL_CHECK(epoll_ctl(fd_, EPOLL_CTL_MOD, loop_fd_, &event) == 0);
}

void Sentry::set_limited(bool limited) noexcept {
    if (std::exchange(limited_, limited) == limited) return;
    const auto ns = limited ? limit_.count() : 0;
    const itimerspec after{{}, {ns / 1'000'000'000, ns % 1'000'000'000}};
    QL_CHECK(timerfd_settime(timer_fd_, 0, &after, nullptr) == 0);
}

bool on_main_thread() noexcept { return syscall(SYS_gettid) == getpid(); }

/// /proc/self/task has a subdirectory for each thread. A directory's link count is two plus the
/// number of its subdirectories, so one stat() counts the threads.
long count_threads() noexcept {
    struct stat tasks {};
    if (stat("/proc/self/task", &tasks) != 0 || tasks.st_nlink < 2) return 0;
    return static_cast<long>(tasks.st_nlink - 2);
}

/// From 1.45 on, libuv gives a loop an io_uring, and has no option against it. Closing the ring
/// interrupts (EINTR) each thread that made or used it, such as a caller that borrowed the loop. So
/// the loop is created on a short-lived thread that may not make a ring. A filter cannot be
/// removed, but it ends with its thread.
int open_loop(uv_loop_t& loop) try {
    if (uv_version() < 0x012d00) return uv_loop_init(&loop);
    int error = 0;
    start_thread("ql-open", [&] {
        deny_io_uring_to_this_thread();
        error = uv_loop_init(&loop);
    }).join();
    return error;
} catch (const std::system_error&) {
    return uv_loop_init(&loop);  // The runner reports the lack of threads.
}

/// libuv closes its descriptors with a raw system call. The sanitizer would miss that, and report a
/// race with the thread that gets one of their numbers next.
int close_loop(uv_loop_t& loop) noexcept {
    const int descriptors[]{loop.backend_fd, loop.async_io_watcher.fd, loop.signal_pipefd[0],
                            loop.signal_pipefd[1]};
    for (const int fd : descriptors) {
        if (__sanitizer_syscall_pre_impl_close != nullptr && fd >= 0)
            __sanitizer_syscall_pre_impl_close(fd);
    }
    return uv_loop_close(&loop);
}

ssize_t read_random(void* to, std::size_t size) noexcept { return getrandom(to, size, 0); }

void wipe_in_children(void* pages, std::size_t size) noexcept {
    (void)madvise(pages, size, MADV_WIPEONFORK);
}

int open_socket(int family) noexcept {
    const int fd = new_descriptor(
        [family] { return socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0); });
    return fd >= 0 ? fd : -errno;
}

void limit_retransmission(int fd, unsigned seconds) noexcept {
    const unsigned ms = seconds * 1000;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms);
}

ssize_t send_bytes(int fd, const void* bytes, std::size_t size) noexcept {
    const ssize_t sent = send(fd, bytes, size, MSG_NOSIGNAL | MSG_DONTWAIT);
    return sent >= 0 ? sent : -errno;
}

void name_thread(pthread_t thread, const char* name) noexcept { pthread_setname_np(thread, name); }

}  // namespace quorumlock::env::os
