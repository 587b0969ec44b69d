// A new name needs no script: two plain SETs take the lock and start its counter. This decides when
// a node tries that, and whether the result is a vote. No I/O. Rule F9.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>

#include <quorumlock/time.h>

namespace quorumlock::protocol {

/// No client has a shorter fence_retention by default.
inline constexpr Nanos kDefaultRetention = std::chrono::minutes(1);

/// A SET that arrives after a larger counter has expired must be expired itself. So its counter
/// must not outlive those of other clients.
constexpr bool may_start_unchecked(Nanos retention) { return retention <= kDefaultRetention; }

/// Guesses whether the next name is new. A wrong guess costs a round trip, so beside a near
/// server it pays while more than three of four names are new. Across a network it must be rare.
class NameGuess {
  public:
    static constexpr int kNeeded = 32;
    static constexpr int kNeededInARow = 200;
    static constexpr Nanos kFar = std::chrono::microseconds(750);

    void note(bool was_new) noexcept {
        score_ = std::clamp(score_ + (was_new ? 1 : -3), 0, 2 * kNeeded);
        in_a_row_ = was_new ? std::min(in_a_row_ + 1, kNeededInARow) : 0;
    }
    bool expects_new(Nanos round_trip) const noexcept {
        return round_trip < kFar ? score_ >= kNeeded : in_a_row_ == kNeededInARow;
    }

    /// Remembers a name that turned out not to be new, because it is likely to come again. A later
    /// name with the same index replaces it.
    void note_known(std::string_view name) noexcept {
        const std::uint32_t hash = hash_of(name);
        known_[hash % known_.size()] = hash;
    }
    bool expects_new(std::string_view name, Nanos round_trip) const noexcept {
        if (!expects_new(round_trip)) return false;
        const std::uint32_t hash = hash_of(name);
        return known_[hash % known_.size()] != hash;
    }

  private:
    static std::uint32_t hash_of(std::string_view name) noexcept {
        std::uint32_t hash = 1;
        for (const char byte : name) hash = hash * 131 + static_cast<unsigned char>(byte);
        return hash;
    }

    int score_ = 0;
    int in_a_row_ = 0;
    std::array<std::uint32_t, 251> known_{};
};

struct PlainStart {
    bool locked = false;        ///< The first SET has taken the lock.
    bool started = false;       ///< The second one has started the counter at the proposal.
    std::int64_t clock_us = 0;  ///< The server's clock afterwards. 0: not known, or not credible.

    bool was_new() const noexcept { return locked && started && clock_us != 0; }
    /// Rule F3: a counter starts at the server's clock or above.
    bool is_vote(std::int64_t proposal) const noexcept { return was_new() && proposal >= clock_us; }
};

}  // namespace quorumlock::protocol
