// Decides when a waiting writer announces itself to the nodes. They then refuse new readers, so
// that a stream of readers cannot starve the writer. No I/O. Rule C3.
#pragma once

#include <chrono>
#include <cstdint>

#include <quorumlock/time.h>

namespace quorumlock::protocol {

class Announcement {
  public:
    enum class Step : std::uint8_t { none, announce, withdraw };
    /// How long the nodes refuse new readers after an announcement.
    static constexpr Nanos kLasts = std::chrono::seconds(2);

    /// Returns what to send now. `called`: the first waiter is a writer, and its turn has come.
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

    /// Readers have the lock, so the writer was refused. `goes_on`: it has time for another
    /// attempt.
    void on_met_readers(bool goes_on, Instant now) noexcept {
        state_ = goes_on && again_at_ <= now ? State::due : State::needed;
    }
    /// The writer has won, or has failed for another reason.
    void on_needless() noexcept { state_ = State::needless; }
    /// Writers share one announcement, and another writer may have withdrawn it. So the next
    /// refusal repeats it at once.
    void on_key_changed() noexcept { again_at_ = {}; }

    bool stands(Instant now) const noexcept { return now < until_; }
    bool operator==(const Announcement&) const = default;

  private:
    enum class State : std::uint8_t { needless, due, needed };

    State state_ = State::needless;
    Instant until_{}, again_at_{};
};

}  // namespace quorumlock::protocol
