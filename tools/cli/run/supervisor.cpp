#include "tools/cli/run/supervisor.h"

#include <poll.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <list>
#include <stop_token>
#include <thread>
#include <utility>

#include "tools/cli/common/durations.h"
#include "tools/cli/run/reload.h"

namespace quorumlock::cli {
namespace {

using std::chrono::milliseconds;

// A process that SIGKILL has not ended by then belongs to another user, or hangs in the kernel.
constexpr Nanos kGiveUpAfter = std::chrono::seconds(1);
// SIGKILL is repeated this often, because processes may start others meanwhile.
constexpr Nanos kKillAgain = milliseconds(20);
// Many scripts leave a process that ends at once, such as a `tee` that reads their output.
constexpr Nanos kNameAfter = milliseconds(500);
// During a shutdown, processes whose parents have exited are looked for this often.
constexpr Nanos kLookAgain = milliseconds(200);

}  // namespace

Supervisor::Supervisor(const std::vector<Lock>& locks, SignalSource& signals,
                       GuardedCommand& command, SupervisorOptions options)
    : locks_(locks),
      signals_(signals),
      command_(command),
      options_(std::move(options)),
      relay_(command, options_.signal_to) {}

Ending Supervisor::run() {
    if (options_.max_hold > Nanos{0}) hold_end_ = boot_now() + options_.max_hold;
    const auto wake_up = [this] { signals_.wake().set(); };
    std::list<std::stop_callback<decltype(wake_up)>> on_loss;
    for (const Lock& lock : locks_) on_loss.emplace_back(lock.lost(), wake_up);
    lease_end_ = held() ? validity_end() : boot_now();
    const int error = command_.start({.lease_end = lease_end_,
                                      .environment = options_.environment,
                                      .terminal = terminal_.for_start(),
                                      .before_terminal = [this] { witness_.start(); }});
    if (error != 0) {
        (void)terminal_.take_back();
        ending_ = {.exit_code = 126, .exec_error = error};
        if (error == GuardedCommand::kLeaseOver) {
            ending_.lock_lost = true;
            options_.on_loss("the lock was lost before the command started, so it was not started",
                             true);
        }
        return ending_;
    }
    if (options_.check != nullptr) options_.check->begin(command_.pid(), boot_now());
    while (!over()) turn();
    (void)take_signals();  // The command may have got one sooner than we did.
    command_.leave();
    if (command_.killed_by_guard() && !ending_.lock_lost) {
        ending_.lock_lost = true;
        options_.on_loss(
            "the lock was lost while this program was stopped, so the command was killed", false);
    }
    if (!status_) on_ended(SIGKILL);
    return ending_;
}

void Supervisor::turn() {
    sleep_until_news();
    // Take the signals before looking at the children: a SIGCHLD that comes later wakes us again.
    const std::vector<int> signals = take_signals();
    const auto on_other = [this](pid_t pid, int status) {
        witness_.on_reaped(pid, status);
        if (options_.check != nullptr) options_.check->on_reaped(pid, status);
    };
    while (const auto status = command_.take_status(on_other)) {
        if (WIFSTOPPED(*status)) {
            on_stopped(WSTOPSIG(*status));
        } else {
            on_ended(*status);
        }
    }
    if (command_.all_ended()) return;
    // Do this before signals are forwarded: the SIGCONT after a long stop must not wake a command
    // that has lost its lock.
    const Instant now = boot_now();
    watch_lock(now);
    enforce(now);
    for (const int signal : signals) on_signal(signal, now);
    watch_health(now);
    if (stopping()) options_.on_stopping();
}

std::vector<int> Supervisor::take_signals() {
    std::vector<int> signals;
    while (const auto signal = signals_.take()) {
        signals.push_back(*signal);
        ending_.asked_to_end = ending_.asked_to_end || is_stop_signal(*signal);
    }
    return signals;
}

void Supervisor::on_ended(int status) {
    status_ = status;
    const bool by_signal = WIFSIGNALED(status);
    ending_.exit_code = by_signal ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
    ending_.exec_error = command_.exec_error();
    int key = 0;  // The signal that the terminal may have sent.
    if (terminal_.take_back() && by_signal) {
        terminal_.restore_modes();
        key = WTERMSIG(status);
    }
    const bool saw_ctrl_c = witness_.finish();
    ending_.asked_to_end = ending_.asked_to_end || saw_ctrl_c;
    ending_.interrupted = saw_ctrl_c || key == SIGINT;
    // If the command has handled the key, --background decides about the processes that it left.
    if (!asked_to_end_ && (key == SIGINT || key == SIGQUIT)) {
        asked_to_end_ = true;
        relay_.on_asked_by_terminal(key);
    }
    if (!command_.all_ended() && phase_ == Phase::running) on_left_behind(boot_now());
}

void Supervisor::on_left_behind(Instant now) {
    const bool crashed = WIFSIGNALED(*status_) && !is_stop_signal(WTERMSIG(*status_));
    // Without the guard, the other processes would go on if we were killed too. So end them now.
    if (!command_.guarded() || options_.background == Background::kill ||
        (asked_to_end_ && crashed)) {
        // `kill` says that they are not part of the work.
        if (options_.background != Background::kill) ending_.cut_short = true;
        terminate(now + options_.kill_after);
    } else if (asked_to_end_) {
        // A command that has handled the signal may have passed it on.
        const bool handled = options_.signal_to == SignalTo::command && WIFEXITED(*status_);
        look_at_ = handled ? now + options_.kill_after : now;
        name_at_ = now + options_.kill_after + kNameAfter;
    } else if (options_.background == Background::by_result && ending_.exit_code != 0) {
        // A `tee` or an upload may still be delivering the log of the failure.
        look_at_ = now + options_.linger;
        name_at_ = now + kNameAfter;
    } else if (options_.background != Background::leave) {
        name_at_ = now + kNameAfter;
    }
}

void Supervisor::look_at_leftovers(Instant now) {
    if (asked_to_end_ && options_.limits_shutdown)
        shutdown_end_ = std::min(shutdown_end_, now + options_.kill_after);
    look_at_ = std::min(now + kLookAgain, shutdown_end_);
    const bool overdue = now >= shutdown_end_;
    const Instant limit = std::min(lease_end_, shutdown_end_);
    if (asked_to_end_ && !overdue && relay_.ask_heirs(limit)) return;  // They are shutting down.
    const std::vector<RunningProcess> left = command_.processes();
    terminate(std::min(now + options_.kill_after, shutdown_end_));
    if (left.empty()) return;
    if (overdue) {
        options_.on_notice("the shutdown takes longer than --kill-after; killing " +
                           names_of(left));
    } else if (!asked_to_end_) {
        options_.on_notice("the command has failed; stopping what it left: " + names_of(left) +
                           " (see --linger)");
    }
}

void Supervisor::on_stopped(int signal) {
    if (signal == SIGSTOP) return;  // SIGSTOP is meant for the command, not for the job.
    const bool wants_terminal = signal == SIGTTIN || signal == SIGTTOU;
    if (wants_terminal && terminal_.ours()) {
        give_terminal();
        signal_group(SIGCONT);
        return;
    }
    // A shell sees the job as stopped only if we are stopped too. If the command had the terminal,
    // Ctrl-Z reached only the command, so stop the rest of our job.
    const bool had_terminal = terminal_.take_back();
    if (stop_self(had_terminal) || wants_terminal) return;
    // No shell could wake us, so we did not stop. Without us the command would have ignored the
    // signal.
    if (had_terminal) give_terminal();
    signal_group(SIGCONT);
}

void Supervisor::give_terminal() {
    witness_.start();
    terminal_.give(command_.pid());
}

void Supervisor::on_signal(int signal, Instant now) {
    switch (signal) {
        case SIGCHLD:
        case SIGTTIN:
        case SIGTTOU:
            return;
        case SIGTERM:
        case SIGINT:
        case SIGQUIT:
            return on_stop_signal(signal, now);
        case SIGHUP:
            if (!options_.is_service && terminal_.closed()) {  // This is not a reload.
                ending_.cut_short = true;
                signal_all(SIGHUP);
                signal_all(SIGCONT);  // A stopped command must get it too.
                return;
            }
            if (options_.check != nullptr) options_.check->on_reload(now);
            return reload(signal);
        case SIGUSR1:
        case SIGUSR2:
            if (!status_) reload(signal);
            return;
        case SIGCONT:
            if (!status_ && terminal_.for_start() >= 0) give_terminal();
            // systemd and timeout(1) send it after SIGTERM. The relay resumes each process itself.
            if (relay_.deadline() != Instant::max()) return;
            break;
        default:
            break;
    }
    signal_group(signal);
}

void Supervisor::reload(int signal) {
    const ReloadTerms terms{.command = status_ ? 0 : command_.pid(),
                            .is_service = options_.is_service,
                            .stops_as_one = options_.background == Background::by_result ||
                                            options_.background == Background::kill};
    const Receivers receivers = receivers_of(signal, terms, command_.processes());
    for (const RunningProcess& each : receivers.processes) {
        // No command is left that would notice its death.
        if (status_ && !each.ignores(signal)) ending_.cut_short = true;
        (void)::kill(each.pid, signal);
    }
    if (!receivers.obstacle.empty())
        options_.on_notice("the reload signal was not passed on: " + receivers.obstacle);
}

void Supervisor::on_stop_signal(int signal, Instant now) {
    const bool again = std::exchange(asked_to_end_, true);
    if (!status_) {
        const auto denied = relay_.ask(signal, phase_ == Phase::running ? lease_end_ : kill_at_);
        if (!ending_.lock_lost) keep_lock_for(names_of(denied));
    } else if (again) {
        relay_.forget();
        terminate(std::min(now + options_.kill_after, shutdown_end_));
    } else if (phase_ == Phase::running) {
        look_at_ = now;
    }
}

void Supervisor::watch_health(Instant now) {
    if (options_.check == nullptr) return;
    // A service that finishes its last tasks often answers no more checks.
    if (stopping()) return options_.check->stop();
    options_.check->advance(now);
    if (!options_.check->failed()) return;
    ending_.unhealthy = true;
    terminate(now + options_.kill_after);
    options_.on_loss(
        "the command is not healthy (--check); stopping it, so that another machine leads", false);
}

bool Supervisor::stopping() const {
    return asked_to_end_ || phase_ != Phase::running || look_at_ < Instant::max();
}

bool Supervisor::held() const {
    return std::all_of(locks_.begin(), locks_.end(), [](const Lock& lock) { return lock.held(); });
}

Instant Supervisor::validity_end() const {
    Instant end = Instant::max();
    for (const Lock& lock : locks_) end = std::min(end, lock.validity_end());
    return end;
}

void Supervisor::watch_lock(Instant now) {
    if (held()) {
        lease_end_ = validity_end();
        if (ending_.lock_lost) return;
        command_.set_lease_end(lease_end_);
        if (now >= hold_end_) {
            const std::string limit = format_duration(options_.max_hold);
            lose("your --max-hold of " + limit + " is over", false, now,
                 std::min(lease_end_, now + options_.kill_after));
            return;
        }
        if (!renewal_wait_.is_over(now, lease_end_)) return;
        // No renewal has succeeded (rule E6). The command has the rest of the lease to end.
        const auto left = std::chrono::ceil<milliseconds>(lease_end_ - now);
        const std::string& advice = options_.outage_advice;
        lose(advice.empty() ? "the lock cannot be renewed, and expires in " + format_duration(left)
                            : "the lock cannot be renewed, and is trusted for only " +
                                  format_duration(left) + " more (" + advice + ")",
             true, now, lease_end_);
    } else if (lease_end_ > now) {
        const Instant kill_at = std::min(lease_end_, now + options_.kill_after);
        lease_end_ = now;
        lose("the lock is lost: most of the servers no longer have it", true, now, kill_at);
    } else if (!ending_.lock_lost) {
        lose(options_.outage_advice.empty()
                 ? "the lock is lost: it has expired"
                 : "the lock is lost: it was not renewed within --max-ttl",
             true, now, now);
    }
}

void Supervisor::lose(const std::string& why, bool ask_servers, Instant now, Instant kill_at) {
    relay_.forget();  // A shutdown has no more time.
    terminate(kill_at);
    enforce(now);
    if (std::exchange(ending_.lock_lost, true)) return;
    // Asking the servers takes a moment. The guard kills in time.
    command_.set_lease_end(kill_at_);
    while (relay_.deadline() < kill_at_) {  // No process may stay paused during that moment.
        std::this_thread::sleep_for(relay_.deadline() - boot_now());
        relay_.advance(boot_now());
    }
    options_.on_loss(why + "; stopping the command", ask_servers);
}

void Supervisor::terminate(Instant kill_at) {
    kill_at_ = phase_ == Phase::running ? kill_at : std::min(kill_at_, kill_at);
    if (phase_ != Phase::running) return;
    phase_ = Phase::terminating;
    name_at_ = look_at_ = Instant::max();
    options_.on_stopping();
    relay_.ask_the_rest(kill_at_);
}

void Supervisor::enforce(Instant now) {
    if (now >= look_at_) look_at_leftovers(now);
    if (now >= name_at_) {
        name_at_ = Instant::max();
        const std::vector<RunningProcess> left = command_.processes();
        if (!left.empty()) {  // They may have ended just now.
            options_.on_notice(
                "the command has exited; the lock stays held until these exit too: " +
                names_of(left) + " (see --background)");
        }
    }
    if (phase_ == Phase::terminating && now >= kill_at_) {
        phase_ = Phase::killed;
        give_up_at_ = now + kGiveUpAfter;
    }
    if (phase_ != Phase::killed) return relay_.advance(now);
    command_.kill_all();
    // A wrapper that we may not kill, such as sudo, stops itself when its child is paused, and
    // would keep the lock forever. After a loss, the guard resumes only such wrappers.
    if (!ending_.lock_lost) {
        signal_group(SIGCONT);  // /proc may hide them.
        signal_all(SIGCONT);
    }
    if (now < give_up_at_) return;
    const std::vector<RunningProcess> left = command_.processes();
    // The last process may have ended just now. If so, the guard exits in a moment.
    if (left.empty() && now < give_up_at_ + kGiveUpAfter) return;
    const std::string names = left.empty() ? "a process that /proc does not show" : names_of(left);
    if (ending_.lock_lost) {
        gave_up_ = true;
        options_.on_notice("cannot stop " + names + ": still running, now without the lock");
    } else {
        keep_lock_for(names);
    }
}

void Supervisor::keep_lock_for(const std::string& unstoppable) {
    if (unstoppable.empty() || std::exchange(unstoppable_named_, true)) return;
    options_.on_notice("cannot stop " + unstoppable + ": still running, so the lock stays held");
}

Instant Supervisor::next_deadline(Instant now) const {
    Instant next = std::min(name_at_, look_at_);
    if (options_.check != nullptr) next = std::min(next, options_.check->deadline());
    if (phase_ != Phase::killed) next = std::min(next, relay_.deadline());
    if (phase_ == Phase::terminating) next = std::min(next, kill_at_);
    if (phase_ == Phase::killed) {
        next = std::min(next, now + (now < give_up_at_ ? kKillAgain : kGiveUpAfter));
    }
    if (ending_.lock_lost) return next;
    // Wake up after a quarter of the lease, so that the guard learns of renewals in good time.
    const Instant refresh = now + std::max((lease_end_ - now) / 4, Nanos(milliseconds(1)));
    const Instant look = renewal_wait_.next_look(lease_end_);
    return std::min({next, refresh, hold_end_, look});
}

void Supervisor::sleep_until_news() {
    const Nanos at = std::max(next_deadline(boot_now()).time_since_epoch(), Nanos{1});
    const auto seconds = std::chrono::floor<std::chrono::seconds>(at);
    const itimerspec when{{}, {static_cast<time_t>(seconds.count()), (at - seconds).count()}};
    (void)::timerfd_settime(signals_.timer(), TFD_TIMER_ABSTIME, &when, nullptr);
    std::array<pollfd, 4> watched{{{signals_.fd(), POLLIN, 0},
                                   {signals_.wake().fd(), POLLIN, 0},
                                   {signals_.timer(), POLLIN, 0},
                                   {command_.fd(), POLLIN, 0}}};
    (void)::poll(watched.data(), watched.size(), -1);
    signals_.wake().clear();
}

bool Supervisor::over() const {
    if (command_.all_ended()) return true;
    if (gave_up_) return true;
    return status_ && !stopping() && options_.background == Background::leave;
}

void Supervisor::signal_group(int signal) const {
    // The id of a group that has ended may belong to another group by now.
    if (!status_) command_.send_signal(-command_.pid(), signal);
}

void Supervisor::signal_all(int signal) const {
    for (const RunningProcess& each : command_.processes()) command_.send_signal(each.pid, signal);
}

}  // namespace quorumlock::cli
