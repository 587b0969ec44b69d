#include "tools/cli/common/signals.h"

#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <utility>

#include "lib/base/check.h"

namespace quorumlock::cli {

namespace {

/// Where die_if_interrupted() sends SIGINT: to this process, or to its whole group if it is 0. Less
/// than 0: there was no SIGINT.
pid_t interrupted = -1;

}  // namespace

Descriptor& Descriptor::operator=(Descriptor&& other) noexcept {
    if (this != &other) {
        reset();
        fd_ = other.fd_;
        other.fd_ = -1;
    }
    return *this;
}

void Descriptor::reset() noexcept {
    if (fd_ >= 0) ::close(fd_);
    fd_ = -1;
}

SignalDebouncer::Arrival SignalDebouncer::record(int signal) noexcept {
    constexpr std::int64_t kWindowMs = 100;
    const std::int64_t now =
        std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
    std::atomic<std::int64_t>& counted_at = counted_at_[static_cast<std::size_t>(signal)];
    std::int64_t before = 0;
    if (counted_at.compare_exchange_strong(before, now)) return Arrival::first;
    if (now - before <= kWindowMs) return Arrival::duplicate;
    counted_at = now;
    return Arrival::later;
}

SignalSource::SignalSource(std::initializer_list<int> signals)
    : timer_(::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK)) {
    sigset_t wanted;
    sigemptyset(&wanted);
    for (const int signal : signals) {
        struct sigaction now {};
        const bool ignored =
            ::sigaction(signal, nullptr, &now) == 0 && now.sa_handler == SIG_IGN;  // nohup
        if (!ignored) sigaddset(&wanted, signal);
    }
    QL_CHECK(::pthread_sigmask(SIG_BLOCK, &wanted, &previous_) == 0);
    final_mask_ = previous_;
    fd_ = Descriptor(::signalfd(-1, &wanted, SFD_CLOEXEC | SFD_NONBLOCK));
}

SignalSource::~SignalSource() { (void)::pthread_sigmask(SIG_SETMASK, &final_mask_, nullptr); }

Result<void> SignalSource::check() const {
    if (fd_.get() >= 0 && timer_.get() >= 0 && wake_.fd() >= 0) return {};
    return Error(Errc::no_quorum,
                 std::string("cannot start: ") + std::strerror(EMFILE) + "; see ulimit -n");
}

std::optional<int> SignalSource::take() noexcept {
    signalfd_siginfo info{};
    while (::read(fd_.get(), &info, sizeof info) == sizeof info) {
        const int signal = static_cast<int>(info.ssi_signo);
        if (!is_stop_signal(signal)) return signal;
        sigaddset(&final_mask_, signal);
        const bool by_parent =
            info.ssi_code == SI_USER && std::cmp_equal(info.ssi_pid, ::getppid());
        if (signal == SIGINT && !by_parent) may_share_sigint_ = true;
        if (debouncer_.record(signal) != SignalDebouncer::Arrival::duplicate) return signal;
    }
    return std::nullopt;
}

void discard_pending(int signal) noexcept {
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, signal);
    const timespec no_wait{};
    (void)::sigtimedwait(&one, nullptr, &no_wait);
}

bool stop_self(bool whole_group) noexcept {
    sigset_t stop;
    sigemptyset(&stop);
    sigaddset(&stop, SIGTSTP);
    // SIGTSTP, not SIGSTOP: the kernel ignores it in a group that no shell controls.
    (void)::kill(whole_group ? 0 : ::getpid(), SIGTSTP);
    (void)::pthread_sigmask(SIG_UNBLOCK, &stop, nullptr);
    (void)::pthread_sigmask(SIG_BLOCK, &stop, nullptr);
    sigset_t pending;
    return ::sigpending(&pending) == 0 && sigismember(&pending, SIGCONT) == 1;
}

int exit_code_after(int signal, bool whole_job) noexcept {
    if (signal == SIGINT) interrupted = whole_job ? 0 : ::getpid();
    return 128 + signal;
}

void die_if_interrupted() noexcept {
    if (interrupted < 0) return;
    (void)std::fflush(nullptr);
    (void)std::signal(SIGINT, SIG_DFL);
    sigset_t interrupt;
    sigemptyset(&interrupt);
    sigaddset(&interrupt, SIGINT);
    (void)::pthread_sigmask(SIG_UNBLOCK, &interrupt, nullptr);
    (void)::kill(interrupted, SIGINT);
}

bool asks_to_end(int signal) noexcept {
    switch (signal) {
        case SIGTSTP:
            (void)stop_self(false);
            return false;
        case SIGCHLD:
        case SIGCONT:
        case SIGWINCH:
        case SIGTTIN:
        case SIGTTOU:
            return false;
        default:
            return true;
    }
}

Wake::Wake() : fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {}

void Wake::set() const noexcept {
    const std::uint64_t one = 1;
    (void)!::write(fd_.get(), &one, sizeof one);
}

void Wake::clear() const noexcept {
    std::uint64_t count = 0;
    (void)!::read(fd_.get(), &count, sizeof count);
}

}  // namespace quorumlock::cli
