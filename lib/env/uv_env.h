// Env on libuv (loop, poll, look-up), timerfd (BOOTTIME) and getrandom. One per loop. This is what
// its owner sees; UvCore implements it, so that only lib/env needs the headers of libuv.
#pragma once

#include <functional>
#include <memory>

#include <quorumlock/result.h>

#include "lib/env/env.h"

struct uv_loop_s;

namespace quorumlock::env {

class UvEnv : public Env {
  public:
    /// Callbacks in each turn, on the loop.
    class TurnEvents {
      public:
        /// Comes before the buffered bytes are sent and the loop waits. Takes in what other threads
        /// have queued. Called in every turn, also in a caller's loop.
        virtual void before_wait() = 0;
        /// Comes after the bytes were sent, right before the loop waits. Returns true if the loop
        /// must not wait, because another thread has queued something.
        virtual bool about_to_wait() = 0;
        /// The loop has stopped waiting, with or without an event.
        virtual void woke() = 0;

      protected:
        ~TurnEvents() = default;
    };

    /// `loop` null: creates its own loop, driven by turn(). Otherwise the caller runs `loop`.
    static Result<std::unique_ptr<UvEnv>> create(uv_loop_s* loop, TurnEvents& events);

    /// One turn of the own loop: handles events and fires timers. If `wait`, it waits for events
    /// first.
    virtual void turn(bool wait) = 0;
    /// Hands all buffered bytes to the kernel now, without a turn.
    virtual void flush() = 0;
    /// Ends the wait of the current turn, or makes a caller's loop take a turn. Any thread, any
    /// time before close_handles().
    virtual void wake() noexcept = 0;
    /// Closes the handles. Runs the own loop until they are gone. In a caller's loop this is
    /// asynchronous: `done` is called from the loop when the last handle is gone. This object may
    /// be destroyed then.
    virtual void close_handles(std::function<void()> done) = 0;

    /// Runs the task. If memory runs out in it, that is noted.
    virtual void run(Task& task) noexcept = 0;
    /// Whether something on the loop was broken off because memory ran out.
    virtual bool out_of_memory() const noexcept = 0;
};

}  // namespace quorumlock::env
