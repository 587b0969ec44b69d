// The part of os.h that needs libuv.
#pragma once

#include <uv.h>

#include <quorumlock/time.h>

namespace quorumlock::env::os {

/// Wakes a loop at an instant of BootClock, also if that instant passed during a suspend.
class Alarm {
  public:
    /// Called on the loop with the handle's `data`. It may come early: check, and set it again.
    using Ring = void (*)(void* data);

    /// Returns 0 or an error number for error_text(). After an error nothing is left open.
    int open(uv_loop_t* loop, Ring ring) noexcept;
    /// Sets it to ring once, or moves it.
    void set(Instant when) noexcept;
    uv_handle_t* handle() noexcept { return &handle_.handle; }
    void close(uv_close_cb closed) noexcept;

  private:
    /// The handle is the first member, so a callback can find its Alarm.
    static Alarm& of(void* handle) noexcept { return *static_cast<Alarm*>(handle); }

    uv_any_handle handle_{};
    Ring ring_ = nullptr;
};

/// uv_loop_init(), but without an io_uring, whose closing would interrupt the program's threads.
int open_loop(uv_loop_t& loop);
/// uv_loop_close(), in a way that a program's ThreadSanitizer can follow.
int close_loop(uv_loop_t& loop) noexcept;

}  // namespace quorumlock::env::os
