// Makes it safe to run our event loop on one of the program's own threads. See loan.h.
#pragma once

#include <optional>

#include "lib/env/os/platform.h"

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
    os::SignalMask before_{};
};

/// Counts this thread as one of ours, which gets none of the host's signals.
class OwnThreadMark {
  public:
    OwnThreadMark() noexcept;
    OwnThreadMark(const OwnThreadMark&) = delete;
    OwnThreadMark& operator=(const OwnThreadMark&) = delete;
    ~OwnThreadMark();
};

/// Defers pthread_cancel() of this thread, which would unwind it in a wait or a system call. That
/// aborts the process in a destructor or a noexcept function. So a thread of the program needs this
/// wherever it waits on a condition, sleeps, or opens, reads, writes or closes a descriptor.
class CancellationDeferred {
  public:
    CancellationDeferred() noexcept;
    CancellationDeferred(const CancellationDeferred&) = delete;
    CancellationDeferred& operator=(const CancellationDeferred&) = delete;
    ~CancellationDeferred();

  private:
    [[maybe_unused]] int before_ = 0;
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
    /// True if blocking this thread's signals would make the kernel run the program's handler on
    /// another thread, where the program may not expect it.
    static bool diverts_signals() noexcept;
    /// For an interpreter, whose handlers only note a signal and return. From now on, a guard
    /// leaves the signals of the main thread alone.
    static void trust_handlers() noexcept;

  private:
    std::optional<SignalsBlocked> signals_;
    CancellationDeferred cancellation_;
};

}  // namespace quorumlock::env
