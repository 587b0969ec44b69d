// When a waiting writer keeps new readers out. Pure. Rule C3.
#pragma once

#include <chrono>
#include <cstdint>

#include <quorumlock/time.h>

namespace quorumlock::protocol {

class Announcement {
  public:
    enum class Step : std::uint8_t { none, announce, withdraw };
    /// How long the nodes refuse new readers after it.
    static constexpr Nanos kLasts = std::chrono::seconds(2);

    /// `called`: the first waiter is a writer, and it is its turn.
    Step next(bool called, Instant now) noexcept {
        const State before = state_;
        if (state_ == State::due) state_ = State::needed;
        if (called && before == State::needed) return Step::none;
        if (called && before == State::due) {
            until_ = now + kLasts;
            again_at_ = now + kLasts / 2;
            return Step::announce;
        }
        if (!stands(now)) return Step::none;
        until_ = again_at_ = {};
        return Step::withdraw;
    }

    /// `goes_on`: the writer has time for another attempt.
    void on_met_readers(bool goes_on, Instant now) noexcept {
        state_ = goes_on && again_at_ <= now ? State::due : State::needed;
    }
    /// The writer has won, or has failed for another reason.
    void on_needless() noexcept { state_ = State::needless; }
    /// Another writer may have withdrawn the announcement of both.
    void on_key_changed() noexcept { again_at_ = {}; }

    bool stands(Instant now) const noexcept { return now < until_; }
    bool operator==(const Announcement&) const = default;

  private:
    enum class State : std::uint8_t { needless, due, needed };

    State state_ = State::needless;
    Instant until_{}, again_at_{};
};

}  // namespace quorumlock::protocol
