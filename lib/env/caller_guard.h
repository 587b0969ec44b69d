// Makes a thread of the program safe to turn the loop on.
#pragma once

#include <signal.h>

namespace quorumlock::env {

/// Blocks the host's signals in this thread, except those that a fault in the thread itself raises:
/// the host's crash handler must see them.
class SignalsBlocked {
  public:
    SignalsBlocked() noexcept;
    SignalsBlocked(const SignalsBlocked&) = delete;
    SignalsBlocked& operator=(const SignalsBlocked&) = delete;
    ~SignalsBlocked();

  private:
    sigset_t before_{};
};

/// While this exists, no code of the program runs on this thread, and nothing cancels it. A signal
/// handler could block, jump away or call exit(), and the loop would stay in the middle of a turn.
class CallerGuard {
  public:
    CallerGuard() noexcept;
    CallerGuard(const CallerGuard&) = delete;
    CallerGuard& operator=(const CallerGuard&) = delete;
    ~CallerGuard();

    /// False on a stack that may be too small for libuv and OpenSSL, such as that of a fiber.
    static bool has_room() noexcept;

  private:
    SignalsBlocked signals_;
    int cancel_state_ = 0;
};

}  // namespace quorumlock::env
