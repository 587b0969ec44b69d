// The states of a service, from its first connections to the end of its close. No I/O. Closer
// reports the events and performs the steps. Rules R6 and R10.
#pragma once

#include <cstdint>

namespace quorumlock::protocol {

class ServiceLife {
  public:
    enum class State : std::uint8_t {
        connecting,  ///< Calls wait for the first connections.
        running,
        /// A close is ending calls and locks. This state lasts only for a part of one event.
        ending_calls,
        /// Work still holds locks, and a close waits for the releases of the other locks.
        draining_with_work,
        lingering,  ///< Work still holds locks, and only a shutdown waits for them.
        draining,   ///< No lock is left, and the servers have yet to confirm the last releases.
        closed,
    };
    /// What a new close has to do.
    enum class Step : std::uint8_t {
        end_calls,  ///< End the calls and locks, call on_calls_ended(), and drain.
        drain,      ///< Wait for the servers to confirm the releases, and call on_drained().
        wait,       ///< An earlier close is doing all that is left.
        reply,      ///< Nothing is left to do.
    };

    void on_connected() noexcept;
    /// `may_linger`: this kind of close lets running work keep its locks.
    Step on_close(bool may_linger) noexcept;
    void on_calls_ended(bool has_work) noexcept;
    void on_drained() noexcept;

    State state() const noexcept { return state_; }
    bool is_connecting() const noexcept { return state_ == State::connecting; }
    /// It accepts new calls.
    bool is_open() const noexcept { return is_connecting() || state_ == State::running; }
    /// It accepts only the calls of running work.
    bool lingers() const noexcept {
        return state_ == State::draining_with_work || state_ == State::lingering;
    }
    /// It renews and repairs the locks that it holds.
    bool keeps_locks() const noexcept { return state_ == State::running || lingers(); }
    bool is_ending() const noexcept {
        return state_ == State::ending_calls || state_ == State::draining;
    }
    bool drains() const noexcept {
        return state_ == State::draining_with_work || state_ == State::draining;
    }
    bool is_closed() const noexcept { return state_ == State::closed; }

  private:
    Step enter(State state, Step step) noexcept {
        state_ = state;
        return step;
    }

    State state_ = State::connecting;
};

}  // namespace quorumlock::protocol
