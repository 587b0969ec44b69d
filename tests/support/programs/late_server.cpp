// Preloaded into a Redis server, makes it read each request 150 ms late. Requests that arrive on
// the same connection meanwhile are read together with the first.
//
// Unlike a proxy, this leaves the server's addresses, its TLS and the effect of signals as they
// are.
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <thread>

namespace {

using Clock = std::chrono::steady_clock;
constexpr auto kDelay = std::chrono::milliseconds(150);
constexpr Clock::time_point kNothingWaits{};

/// When the server may read the bytes that wait at this descriptor.
Clock::time_point& due_time(int fd) {
    static std::array<Clock::time_point, 65536> times{};
    return times[static_cast<std::size_t>(fd) % times.size()];
}

bool has_bytes(int fd) {
    const int error = errno;
    int count = 0;
    const bool has = ::ioctl(fd, FIONREAD, &count) == 0 && count > 0;
    errno = error;
    return has;
}

bool must_wait(int fd) {
    Clock::time_point& due = due_time(fd);
    if (due == kNothingWaits && has_bytes(fd)) due = Clock::now() + kDelay;
    return Clock::now() < due;
}

}  // namespace

/// Hides the events that are not due. The kernel reports them again in the next call.
extern "C" __attribute__((visibility("default"))) int epoll_wait(int epfd, epoll_event* events,
                                                                 int maxevents, int timeout) {
    const int count = ::epoll_pwait(epfd, events, maxevents, timeout, nullptr);
    if (count <= 0) return count;
    int kept = 0;
    for (int i = 0; i < count; ++i) {
        epoll_event event = events[i];
        if (must_wait(event.data.fd)) event.events &= EPOLLOUT;
        if (event.events != 0) events[kept++] = event;
    }
    if (kept == 0) std::this_thread::sleep_for(std::chrono::milliseconds(2));
    return kept;
}

extern "C" __attribute__((visibility("default"))) ssize_t read(int fd, void* buf, size_t nbytes) {
    const ssize_t count = ::syscall(SYS_read, fd, buf, nbytes);
    if (due_time(fd) != kNothingWaits && !has_bytes(fd)) due_time(fd) = kNothingWaits;
    return count;
}
