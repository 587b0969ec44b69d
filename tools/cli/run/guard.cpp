#include "tools/cli/run/guard.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <sstream>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "tools/cli/common/own_arguments.h"

namespace quorumlock::cli {
namespace {

constexpr int kHasKilled = 1;  // The guard's exit code.

/// From `run` to the guard. The first order starts the command and is followed by its environment.
/// The others move the end of the lease.
struct Order {
    std::int64_t lease_end = 0;  ///< 0: end, and leave everything alone.
    int terminal = -1;
};

std::int64_t as_order(Instant lease_end) {
    return std::max<std::int64_t>(lease_end.time_since_epoch().count(), 1);
}

/// Limit for the environment. The tokens and numbers of 1,000 slots fit in.
constexpr std::size_t kMostBytes = 128 * 1024;

/// From the guard to `run`. The first one answers the start, the others report changes.
struct Report {
    pid_t pid = -1;
    int status = 0;
    int error = 0;
    bool last = false;  ///< All descendants have ended, too.
};

/// Returns false if the other side is gone and has left nothing to read.
template <class Message>
bool receive(int socket, Message& message, int flags = 0) noexcept {
    ssize_t size = 0;
    do {
        size = ::recv(socket, &message, sizeof message, flags);
        // ECONNRESET: the other side ended before it had read all of our messages. Its own come
        // next.
    } while (size < 0 && (errno == EINTR || errno == ECONNRESET));
    return size == sizeof message;
}

/// Closes `first` and all higher descriptors.
void close_from(int first) {
#ifdef SYS_close_range  // musl and glibc before 2.34 have no function for it.
    if (::syscall(SYS_close_range, first, ~0U, 0) == 0) return;
#endif
    // Linux before 5.9, or a container that refuses the call. `run` needs /proc anyway.
    (void)::close(first);  // The listing needs a free descriptor.
    std::vector<int> open;
    std::error_code error;
    for (std::filesystem::directory_iterator at("/proc/self/fd", error), end; !error && at != end;
         at.increment(error)) {
        open.push_back(std::atoi(at->path().filename().c_str()));
    }
    for (const int descriptor : open) {
        if (descriptor >= first) (void)::close(descriptor);
    }
}

/// Whether this process has a child with that id (P_PID), or in that process group (P_PGID). If so,
/// the id cannot have passed to an unrelated process.
bool has_child(idtype_t kind, pid_t id) noexcept {
    siginfo_t unused{};
    return id > 0 &&
           ::waitid(kind, static_cast<id_t>(id), &unused, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/// Kills all below `ancestor`. `command` and its `group` are 0 if their id may have been reused.
void kill_job(pid_t ancestor, bool is_guard, pid_t command, pid_t group) {
    const auto signal_known = [&](int signal) {
        if (group > 0) (void)::kill(-group, signal);
        if (command > 0) (void)::kill(command, signal);
    };
    // Their work must end now, and /proc is slow to search. SIGKILL would close their pipes, and a
    // reader outside the group would take its truncated input for complete.
    signal_known(SIGSTOP);
    kill_descendants(ancestor, is_guard, command);
    signal_known(SIGKILL);  // /proc may hide them.
}

class Guard {
  public:
    Guard(ChildSpec spec, int socket) : spec_(std::move(spec)), socket_(socket) {}

    [[noreturn]] void run() {
        // The guard must not get signals from the terminal, or those that a service manager sends
        // to all.
        (void)::setpgid(0, 0);
        sigset_t all;
        sigfillset(&all);
        (void)::sigprocmask(SIG_SETMASK, &all, nullptr);
        // `killall quorumlock` and `pkill -f quorumlock` must not hit the guard too.
        (void)::prctl(PR_SET_NAME, "lock-guard");
        set_process_title("lock-guard");
        (void)::prctl(PR_SET_CHILD_SUBREAPER, 1);
        Order order;
        if (!receive(socket_, order) || order.lease_end == 0) ::_exit(0);
        start(order);
        close_others();
        watch(order.lease_end);
    }

  private:
    void send(const Report& report) const {
        (void)::send(socket_, &report, sizeof report, MSG_NOSIGNAL | MSG_DONTWAIT);
    }

    void start(const Order& order) {
        std::string text(kMostBytes, '\0');
        text.resize(std::max<ssize_t>(::recv(socket_, text.data(), text.size(), 0), 0));
        for (std::istringstream all(text); std::getline(all, text, '\0');) {
            const std::size_t name = text.find('=');
            spec_.environment.emplace_back(text.substr(0, name), text.substr(name + 1));
        }
        spec_.terminal = order.terminal;
        if (order.terminal < 0) spec_.gate = -1;
        // The last look at the clock. From now on the guard kills the command when the lease ends.
        if (as_order(boot_now()) >= order.lease_end) {
            send({.error = GuardedCommand::kLeaseOver});
            ::_exit(0);
        }
        child_ = start_child(spec_);
        send({.pid = child_.pid, .error = child_.pid < 0 ? errno : 0});
        if (child_.pid < 0) ::_exit(0);
    }

    /// Keeps only the socket and the exec pipe: an open stdout would keep its reader waiting.
    void close_others() {
        const int socket = ::fcntl(socket_, F_DUPFD_CLOEXEC, 10);
        const int exec_error = ::fcntl(child_.exec_error.get(), F_DUPFD_CLOEXEC, 10);
        (void)::dup2(socket, 0);
        (void)::dup2(exec_error, 1);
        close_from(2);
        socket_ = 0;
        child_.exec_error = Descriptor(1);
    }

    void reap() {
        int status = 0;
        pid_t pid = 0;
        std::optional<Report> end;
        while ((pid = ::waitpid(-1, &status, WNOHANG | WUNTRACED | WCONTINUED)) > 0) {
            if (pid != child_.pid) continue;
            if (WIFCONTINUED(status)) {
                suspended_ = false;
            } else if (WIFSTOPPED(status)) {
                suspended_ = WSTOPSIG(status) != SIGSTOP;
                send({.pid = pid, .status = status});
            } else {
                end = {.pid = pid, .status = status, .error = exec_failure(child_)};
            }
        }
        // No process can escape: one that loses its parent becomes our child.
        const bool none_left = pid < 0 && errno == ECHILD;
        if (end) {
            end->last = none_left;
            send(*end);
        }
        if (none_left) ::_exit(killing_ ? kHasKilled : 0);
    }

    [[noreturn]] void watch(std::int64_t lease_end) {
        sigset_t child;
        sigemptyset(&child);
        sigaddset(&child, SIGCHLD);
        const int signals = ::signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
        int timer = ::timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
        arm(timer, lease_end);
        int pause = -1;
        for (;;) {
            // A negative descriptor is ignored.
            std::array<pollfd, 3> watched{
                {{signals, POLLIN, 0}, {socket_, POLLIN, 0}, {timer, POLLIN, 0}}};
            (void)::poll(watched.data(), watched.size(), pause);
            signalfd_siginfo ignored;
            while (::read(signals, &ignored, sizeof ignored) > 0) {
            }
            reap();
            if (watched[1].revents != 0) {
                Order order;
                if (!receive(socket_, order)) {  // `run` was killed.
                    killing_ = true;
                    socket_ = -1;
                } else if (order.lease_end == 0) {
                    ::_exit(0);
                } else {
                    arm(timer, order.lease_end);
                }
            } else if (watched[2].revents != 0) {
                killing_ = true;
                timer = -1;
            }
            if (!killing_) continue;
            // Repeat it, because they may start others meanwhile. The pause grows for those we may
            // not signal.
            kill_job(::getpid(), /*is_guard=*/true, has_child(P_PID, child_.pid) ? child_.pid : 0,
                     has_child(P_PGID, child_.pid) ? child_.pid : 0);
            // Ctrl-Z also stops other users' processes, and they must not resume their work now.
            if (!suspended_) resume_wrappers();
            pause = std::clamp(pause * 2, 1, 1000);
        }
    }

    static void arm(int timer, std::int64_t lease_end) {
        constexpr std::int64_t kSecond = 1'000'000'000;
        const itimerspec when{{}, {lease_end / kSecond, lease_end % kSecond}};
        (void)::timerfd_settime(timer, TFD_TIMER_ABSTIME, &when, nullptr);
    }

    ChildSpec spec_;
    int socket_;
    Child child_;
    bool killing_ = false;
    bool suspended_ = false;  ///< Job control has stopped the command.
};

}  // namespace

GuardedCommand::GuardedCommand(const ChildSpec& spec) {
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) return;
    socket_ = Descriptor(ends[0]);
    Descriptor theirs(ends[1]);
    // Then this process adopts what is left if the guard is killed.
    (void)::prctl(PR_SET_CHILD_SUBREAPER, 1);
    if (::isatty(STDIN_FILENO) != 0) gate_.emplace();
    guard_ = ::fork();
    if (guard_ != 0) return;
    socket_.reset();
    ChildSpec gated = spec;
    if (gate_) gated.gate = gate_->fd();
    Guard(std::move(gated), theirs.get()).run();
}

int GuardedCommand::start(const Start& start) {
    lease_end_ = start.lease_end;
    const Order order{.lease_end = as_order(start.lease_end), .terminal = start.terminal};
    std::string text;
    for (const auto& [name, value] : start.environment) text += name + "=" + value + '\0';
    if (guard_ < 0) return EAGAIN;
    (void)::send(socket_.get(), &order, sizeof order, MSG_NOSIGNAL);
    (void)::send(socket_.get(), text.data(), text.size(), MSG_NOSIGNAL);
    Report report;
    if (!receive(socket_.get(), report)) return ECHILD;
    pid_ = report.pid;
    if (pid_ > 0 && start.terminal >= 0) start.before_terminal();
    if (gate_) gate_->set();
    return report.error;
}

std::optional<int> GuardedCommand::take_status(
    const std::function<void(pid_t, int status)>& other) {
    int status = 0;
    pid_t pid = 0;
    while ((pid = ::waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0) {
        if (pid == pid_ && !ended_) return note(status);  // Adopted, because the guard was killed.
        if (WIFSTOPPED(status)) continue;
        if (pid != guard_) {
            if (other) other(pid, status);
            continue;
        }
        on_guard_ended(status);
        all_ended_ = WIFEXITED(status);  // It exits by itself when nothing is left.
    }
    all_ended_ = all_ended_ || pid < 0;
    // Read this after waitpid(): what the guard sent before it ended has arrived by then.
    Report report;
    if (receive(socket_.get(), report, MSG_DONTWAIT)) {
        exec_error_ = report.error;
        all_ended_ = all_ended_ || report.last;
        return note(report.status);
    }
    if (guard_ < 0) socket_.reset();
    return std::nullopt;
}

std::vector<RunningProcess> GuardedCommand::processes() const {
    return descendants(guarded() ? guard_ : ::getpid(), ended_ ? 0 : pid_);
}

void GuardedCommand::kill_all() const {
    kill_job(guarded() ? guard_ : ::getpid(), guarded(), ended_ ? 0 : pid_,
             !ended_ || has_child(P_PGID, pid_) ? pid_ : 0);
}

void GuardedCommand::send_signal(pid_t target, int signal) const noexcept {
    if (signal != SIGCONT || boot_now() < lease_end_) (void)::kill(target, signal);
}

int GuardedCommand::note(int status) noexcept {
    ended_ = !WIFSTOPPED(status);
    return status;
}

void GuardedCommand::set_lease_end(Instant lease_end) noexcept {
    lease_end_ = lease_end;
    const Order order{.lease_end = as_order(lease_end)};
    (void)::send(socket_.get(), &order, sizeof order, MSG_NOSIGNAL | MSG_DONTWAIT);
}

void GuardedCommand::leave() noexcept {
    if (guard_ <= 0) return;
    const Order order;
    (void)::send(socket_.get(), &order, sizeof order, MSG_NOSIGNAL);
    int status = 0;
    (void)::waitpid(guard_, &status, 0);
    on_guard_ended(status);
}

void GuardedCommand::on_guard_ended(int status) noexcept {
    killed_by_guard_ = WIFEXITED(status) && WEXITSTATUS(status) == kHasKilled;
    guard_ = -1;
    // A program with a file capability loses its PR_SET_PDEATHSIG when it starts.
    if (WIFSIGNALED(status) && !ended_ && has_child(P_PID, pid_)) (void)::kill(pid_, SIGKILL);
}

Instant boot_now() noexcept {
    timespec now{};
    (void)::clock_gettime(CLOCK_BOOTTIME, &now);
    return Instant(std::chrono::seconds(now.tv_sec) + Nanos(now.tv_nsec));
}

}  // namespace quorumlock::cli
