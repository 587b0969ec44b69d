// Decides when the first waiter of a queue asks the nodes, and which. Rules A9, W1, W2, W4.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include <quorumlock/time.h>

#include "lib/base/node_set.h"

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

    bool full() const noexcept { return asking_ >= size_; }
    /// The window has shrunk, so more queues ask than should.
    bool overfull() const noexcept { return asking_ > size_; }
    void enter() noexcept { ++asking_; }
    void leave() noexcept { --asking_; }
    void on_result(bool decided) noexcept {
        size_ = decided ? std::min(size_ + 1, kWidest) : std::max(size_ / 2, kNarrowest);
    }

  private:
    std::size_t size_ = kWidest;
    std::size_t asking_ = 0;
};

class Waiting {
  public:
    /// Why an attempt failed. If it ended at the first node, this is that node's answer.
    struct Outcome {
        bool refused = false;    ///< Refusals decided the attempt.
        bool no_quorum = false;  ///< Too few nodes answered.
        NodeSet subscribed{};  ///< Nodes that will send a notification when the key changes there.
        NodeSet granted{};     ///< Nodes that granted the lock although the attempt failed.
        /// What is left of the holder's lease.
        std::optional<Nanos> remaining{};
    };

    /// Nobody has asked yet: the first attempt starts at once and asks all nodes.
    void begin(int nodes, Nanos retry_delay, Nanos retry_delay_max);

    /// How long an attempt has recently taken until it was decided.
    void set_round_time(Nanos takes) { round_time_ = takes; }

    /// `first`: the node that is asked before the others; less than 0: all are asked at once.
    void on_asked(int first);
    /// The attempt failed. `random`: 64 uniform bits, here and below.
    void on_failed(const Outcome& outcome, Instant now, std::uint64_t random);
    /// These nodes sent a notification: the key has changed there.
    void on_notified(NodeSet nodes, Instant now, std::uint64_t random);
    /// This process now holds the lock. `fence`: its fencing number, or 0 if it has none.
    void on_held_here(std::int64_t fence);
    /// Begins a turn of this process. Call it before on_held_here(). Returns how many grants in a
    /// row the process may have: as many as it has `waiters`, at least 2 and at most 16. While no
    /// other process takes the lock between two turns, each turn may last twice as long as the one
    /// before.
    int begin_turn(std::size_t waiters, std::int64_t fence, Instant now);
    bool turn_lasts(Instant now) const noexcept { return now < turn_until_; }
    /// This process no longer has the lock, and its turn is over. `busy`: the nodes that did not
    /// grant it the lock.
    void on_free(NodeSet busy, Instant now, std::uint64_t random);
    /// The first waiter left while it was asking: the next one asks at once.
    void on_abandoned(Instant now);

    /// When to ask again. max(): not before the next event. Always max() during an attempt.
    Instant when() const noexcept { return asking_ ? Instant::max() : when_; }
    bool asking() const noexcept { return asking_; }
    /// Returns true if the current attempt asks one node before the others, or if the last one
    /// ended at that node.
    bool asked_first() const noexcept { return first_ >= 0; }
    /// The nodes of which one may be asked before the others. Empty: ask all at once (rule W4).
    NodeSet candidates() const noexcept {
        return woken_ ? NodeSet::first(nodes_).minus(busy_) : NodeSet{};
    }

  private:
    void follow(Instant now, std::uint64_t random);

    int nodes_ = 0;
    Nanos round_time_{0};
    Retry retry_;
    Instant when_ = Instant::max();
    NodeSet busy_;      ///< Nodes that did not grant the lock and have sent no notification since.
    NodeSet notified_;  ///< Nodes that have sent a notification during the current attempt.
    int first_ = -1;
    bool asking_ = false;
    bool held_here_ = false;
    /// The last attempt was not decided, so notifications are ignored (rule W1).
    bool backs_off_ = false;
    bool woken_ = false;      ///< The current or the next attempt follows a notification.
    std::int64_t fence_ = 0;  ///< Of our last grant. 0: another process has had the lock since.
    Nanos alone_for_{0};      ///< How long a turn lasts at least.
    Instant turn_until_{};
    int in_vain_ = 0;  ///< Notifications after which another process was faster, since our turn.
};

}  // namespace quorumlock::protocol
