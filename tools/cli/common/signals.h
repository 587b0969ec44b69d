// What a waiting thread polls for: signals, other threads, and times.
#pragma once

#include <array>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <initializer_list>
#include <optional>

#include <quorumlock/result.h>

namespace quorumlock::cli {

/// A file descriptor that closes itself.
class Descriptor {
  public:
    explicit Descriptor(int fd = -1) noexcept : fd_(fd) {}
    Descriptor(Descriptor&& other) noexcept : fd_(other.fd_) { other.fd_ = -1; }
    Descriptor& operator=(Descriptor&& other) noexcept;
    ~Descriptor() { reset(); }
    int get() const noexcept { return fd_; }
    void reset() noexcept;

  private:
    int fd_;
};

/// Any thread can set it, also in a callback of the service. The main thread polls for it.
class Wake {
  public:
    Wake();
    int fd() const noexcept { return fd_.get(); }
    void set() const noexcept;
    void clear() const noexcept;

  private:
    Descriptor fd_;
};

constexpr bool is_stop_signal(int signal) noexcept {
    return signal == SIGTERM || signal == SIGINT || signal == SIGQUIT;
}

/// Counts the same signal once within 100 ms. timeout(1) signals its child and then its process
/// group, and a second signal would cut the clean-up short.
class SignalDebouncer {
  public:
    enum class Arrival { first, duplicate, later };
    /// Records a signal. Signal handlers may call this, on several threads at once.
    Arrival record(int signal) noexcept;

  private:
    std::array<std::atomic<std::int64_t>, NSIG> counted_at_{};  ///< In milliseconds; 0: never.
};

/// Blocks signals for this thread and for all threads that it starts from now on, and returns them
/// one by one. Signals that are ignored stay ignored. Create this before the service is opened, so
/// that no thread of the service gets the signals. The destructor restores the previous mask.
/// But a stop signal that was taken stays blocked, so that its duplicate cannot disturb the exit.
///
/// It also opens the other descriptors that a program polls while it holds a lock. Opening them
/// later could fail, and leave the lock behind.
class SignalSource {
  public:
    explicit SignalSource(std::initializer_list<int> signals);
    SignalSource(const SignalSource&) = delete;
    SignalSource& operator=(const SignalSource&) = delete;
    ~SignalSource();

    /// Returns an error if this process may not open another file.
    Result<void> check() const;
    /// Readable while a signal is pending.
    int fd() const noexcept { return fd_.get(); }
    /// The next signal; nullopt if none is pending. Skips the duplicates of a stop signal.
    std::optional<int> take() noexcept;
    /// Whether take() has returned a SIGINT that the parent did not send. The parent may then have
    /// got it too, as after Ctrl-C.
    bool may_share_sigint() const noexcept { return may_share_sigint_; }
    /// The mask from before. A child restores it before it becomes another program.
    const sigset_t& previous_mask() const noexcept { return previous_; }
    const Wake& wake() const noexcept { return wake_; }
    /// A timerfd that counts during suspend, as leases do. Rule T1.
    int timer() const noexcept { return timer_.get(); }

  private:
    sigset_t previous_{}, final_mask_{};
    SignalDebouncer debouncer_;
    Descriptor fd_, timer_;
    Wake wake_;
    bool may_share_sigint_ = false;
};

/// Discards a blocked signal if it is pending.
void discard_pending(int signal) noexcept;

/// Stops this process as Ctrl-Z does; with `whole_group`, its whole process group. SIGTSTP must be
/// blocked, and is blocked again afterwards. Returns true after a SIGCONT, which is left for the
/// SignalSource. Returns false if there was no stop, because no shell could wake us.
bool stop_self(bool whole_group) noexcept;

/// Returns the exit code for an end by this signal. After SIGINT, die_if_interrupted() ends the
/// program. `whole_job`: it also sends SIGINT to the rest of the process group, which has not got
/// it.
int exit_code_after(int signal, bool whole_job = false) noexcept;
/// At the end of main: lets SIGINT end this program. A shell script stops at Ctrl-C only if its
/// command has died of it.
void die_if_interrupted() noexcept;

/// For a program that only waits: returns true if the signal asks it to end. Obeys SIGTSTP with
/// stop_self().
bool asks_to_end(int signal) noexcept;

}  // namespace quorumlock::cli
