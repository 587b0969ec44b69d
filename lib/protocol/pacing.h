// How often waiters ask the nodes: the back-off, the limit on concurrent attempts, and the pauses
// that give other clients a chance. No I/O. Rules A9 and W4 to W6.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <quorumlock/time.h>

#include "lib/base/check.h"

namespace quorumlock::protocol {

/// When a waiting acquire asks again. Rule A9.
class Retry {
  public:
    /// `first`: the first pause, doubled after each attempt up to `most`. Zero is allowed.
    void begin(Nanos first, Nanos most);
    /// The failed round had no quorum of answers. From now on the pause is at least 1 ms: if no
    /// node can be asked, retrying at once would be a busy loop.
    void no_quorum();
    /// Returns the pause before the next attempt: the back-off times a random factor of 0.5 to 1.5,
    /// or the holder's remaining time + 1 ms if that is less. `random`: 64 uniform bits.
    /// `holder_remaining`: negative counts as unknown.
    Nanos next(std::uint64_t random, std::optional<Nanos> holder_remaining);
    bool operator==(const Retry&) const = default;

  private:
    Nanos pause_{0};
    Nanos most_{0};
};

/// How many wait queues may ask the nodes at a time (rule W6).
/// Grows with each attempt that the nodes decide in time, and halves with each other one.
class AskWindow {
  public:
    static constexpr std::size_t kNarrowest = 16;
    static constexpr std::size_t kWidest = 256;

    std::size_t asking() const noexcept { return asking_; }
    bool full() const noexcept { return asking_ >= size_; }
    /// The window has shrunk, so more queues ask than should.
    bool overfull() const noexcept { return asking_ > size_; }
    /// Enough queues are asking that further ones can wait for room in the nodes' backlogs without
    /// starving.
    bool is_busy() const noexcept { return asking_ >= kNarrowest; }
    void enter() noexcept { ++asking_; }
    void leave() noexcept {
        QL_CHECK(asking_ > 0);
        --asking_;
    }
    void on_result(bool decided) noexcept {
        size_ = decided ? std::min(size_ + 1, kWidest) : std::max(size_ / 2, kNarrowest);
    }

  private:
    std::size_t size_ = kWidest;
    std::size_t asking_ = 0;
};

/// How long an attempt has recently taken until it was decided.
class RoundTime {
  public:
    /// Zero: unknown.
    Nanos usual() const noexcept { return usual_; }
    /// The time limit for the node that is asked first (rule W4). `time_limit`: the limit of a
    /// whole round. `least`: the time that this kind of node needs.
    Nanos limit_first(Nanos time_limit, Nanos least) const noexcept;
    void on_round(Nanos took) noexcept;

  private:
    Nanos usual_{0};
};

/// Leaves a busy lock free now and then, because clients outside the line get it only in such a
/// gap. `round`: how long an attempt takes. Rule W5.
class Gaps {
  public:
    static Nanos length(Nanos round) noexcept;
    /// Decides at random whether to leave a gap, for a service that sees only this one hand-over
    /// and so cannot count the period. `turn`: the time since the previous hand-over.
    static bool draw(Nanos turn, Nanos round, std::uint64_t random) noexcept;
    /// For each hand-over within a service. Returns true if it is time for a gap.
    bool on_hand_off(Instant now, Nanos round) noexcept;
    bool operator==(const Gaps&) const = default;

  private:
    Instant due_ = Instant::max();
};

}  // namespace quorumlock::protocol
