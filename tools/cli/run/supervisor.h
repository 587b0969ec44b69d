// Watches a command and its lock: neither outlives the other.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/lock.h>

#include "tools/cli/common/signals.h"
#include "tools/cli/run/ctrl_c_witness.h"
#include "tools/cli/run/guard.h"
#include "tools/cli/run/health_check.h"
#include "tools/cli/run/processes.h"
#include "tools/cli/run/relay.h"
#include "tools/cli/run/renewal_wait.h"
#include "tools/cli/run/terminal.h"

namespace quorumlock::cli {

/// What to do when the command has ended and processes that it started still run.
enum class Background {
    by_result,  ///< `wait`, but after a failure only for SupervisorOptions::linger.
    wait,       ///< Hold the lock until they end.
    kill,       ///< End them.
    leave,      ///< Release the lock; they go on.
};

/// How a command ended.
struct Ending {
    int exit_code = 0;          ///< Its own, or 128 + n for signal n.
    bool lock_lost = false;     ///< It was ended because the lock was lost, or ran without it.
    int exec_error = 0;         ///< The errno, if it never ran.
    bool interrupted = false;   ///< The command had the terminal, so our caller missed a Ctrl-C.
    bool asked_to_end = false;  ///< By SIGTERM, SIGINT or SIGQUIT to this program, or by Ctrl-C.
    bool unhealthy = false;     ///< It was stopped because its checks failed.
    /// Its processes got a signal that may have ended them, which its exit code need not show.
    bool cut_short = false;
};

struct SupervisorOptions {
    /// If no renewal succeeds, the command is asked to end this long before the lease ends. It then
    /// has at most this time.
    Nanos kill_after{0};
    /// Whether `kill_after` also limits the processes that outlive the command in a shutdown.
    bool limits_shutdown = false;
    Nanos linger{0};    ///< The time that a failed command's processes get to finish.
    Nanos max_hold{0};  ///< As given to the acquire; 0: no limit.
    Background background = Background::by_result;
    SignalTo signal_to = SignalTo::all;
    bool is_service = false;  ///< SIGHUP is a reload, even if the terminal was closed.
    /// Set if max_ttl ends the lease before the servers' keys expire.
    std::string outage_advice{};
    HealthCheck* check = nullptr;
    /// Added to the command's environment: values that are known only once the locks are held.
    std::vector<std::pair<std::string, std::string>> environment;
    /// Called once when the lock is lost, with what happened. `ask_servers`: their replies explain
    /// it.
    std::function<void(const std::string& why, bool ask_servers)> on_loss;
    /// Gets one line about processes that keep the lock, or that cannot be ended.
    std::function<void(const std::string&)> on_notice;
    /// Called when the command has failed or was asked to stop, perhaps more than once.
    std::function<void()> on_stopping;
};

/// Runs one command from its start to the end of all its descendants. Single-threaded. Its
/// SignalSource needs SIGCHLD, SIGCONT, the job control signals, and all signals that are to be
/// forwarded.
class Supervisor {
  public:
    /// `locks` are held together: if one is lost, the command ends.
    Supervisor(const std::vector<Lock>& locks, SignalSource& signals, GuardedCommand& command,
               SupervisorOptions options);

    Ending run();

  private:
    enum class Phase { running, terminating, killed };

    void turn();
    std::vector<int> take_signals();
    void on_ended(int status);
    void on_left_behind(Instant now);
    void look_at_leftovers(Instant now);
    void on_stopped(int signal);
    void give_terminal();
    void on_signal(int signal, Instant now);
    void reload(int signal);
    void on_stop_signal(int signal, Instant now);
    void watch_health(Instant now);
    /// Whether the command has failed, or was asked to stop.
    bool stopping() const;
    void watch_lock(Instant now);
    bool held() const;
    Instant validity_end() const;  ///< Of the lock that ends first.
    void lose(const std::string& why, bool ask_servers, Instant now, Instant kill_at);
    void terminate(Instant kill_at);
    void enforce(Instant now);
    void keep_lock_for(const std::string& unstoppable);
    void sleep_until_news();
    Instant next_deadline(Instant now) const;
    bool over() const;
    void signal_group(int signal) const;
    void signal_all(int signal) const;

    const std::vector<Lock>& locks_;
    SignalSource& signals_;
    GuardedCommand& command_;
    SupervisorOptions options_;
    Relay relay_;
    Terminal terminal_;
    CtrlCWitness witness_{command_};
    Phase phase_ = Phase::running;
    Instant hold_end_ = Instant::max();  ///< When --max-hold is over.
    Instant kill_at_{}, give_up_at_{};
    Instant name_at_ = Instant::max();  ///< When to name what the command left running.
    Instant look_at_ = Instant::max();  ///< When to call look_at_leftovers().
    Instant shutdown_end_ = Instant::max();
    Instant lease_end_{};  ///< The last one known while the lock was held.
    RenewalWait renewal_wait_{options_.kill_after};
    std::optional<int> status_;  ///< The command's, once it has ended.
    Ending ending_;
    bool asked_to_end_ = false;  ///< By a signal to us, or by Ctrl-C.
    bool unstoppable_named_ = false;
    bool gave_up_ = false;
};

}  // namespace quorumlock::cli
