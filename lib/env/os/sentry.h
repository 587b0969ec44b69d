// The calls that lending a loop needs. The portable form has none of them, so it lends no loop.
#pragma once

#include <quorumlock/time.h>

namespace quorumlock::env::os {

/// Lets a thread wait for a loop's events without running that loop. Other threads can change what
/// it waits for without waking it. Only one thread at a time may make changes.
class Sentry {
  public:
    Sentry() = default;
    Sentry(const Sentry&) = delete;
    Sentry& operator=(const Sentry&) = delete;
    ~Sentry();

    /// `loop_fd` is readable while the loop has events. Returns false if the system cannot do this.
    bool open(int loop_fd, Nanos limit) noexcept;
    /// Returns when the loop has events, unless they are muted, or when the limit has passed.
    void wait() const noexcept;
    void set_muted(bool muted) noexcept;
    bool muted() const noexcept { return muted_; }
    /// Starts or stops the time limit. A limit that is already running keeps its deadline.
    void set_limited(bool limited) noexcept;
    void restart_limit() noexcept {
        limited_ = false;
        set_limited(true);
    }

  private:
    int fd_ = -1;
    int timer_fd_ = -1;
    int loop_fd_ = -1;
    Nanos limit_{0};
    bool muted_ = false;
    bool limited_ = false;
};

/// True on the thread to which the kernel prefers to deliver the signals of the process.
bool on_main_thread() noexcept;
/// How many threads this process has. 0: not known.
long count_threads() noexcept;

}  // namespace quorumlock::env::os
