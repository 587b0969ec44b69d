// Decides when the first waiter of a queue asks the nodes, and which. Rules A9, W1 and W4 to W6.
#pragma once

#include <algorithm>
#include <chrono>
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

/// Bounds the time for which a process passes a lock among its own waiters without a gap. Clients
/// outside the line get it only in a gap. Rule W5.
class HandOffs {
  public:
    static constexpr Nanos kLongest = std::chrono::milliseconds(100);
    static constexpr int kRoundsOfGap = 4;

    /// Returns false if it is time for a gap.
    bool next(Instant now) noexcept {
        if (until_ == Instant::max()) until_ = now + kLongest;
        if (now < until_) return true;
        until_ = Instant::max();
        return false;
    }

  private:
    Instant until_ = Instant::max();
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

    /// `first`: the node that is asked before the others; less than 0: all are asked at once.
    void on_asked(int first);
    /// The attempt failed. `random`: 64 uniform bits, here and below.
    void on_failed(const Outcome& outcome, Instant now, std::uint64_t random);
    /// These nodes sent a notification: the key has changed there.
    void on_notified(NodeSet nodes, Instant now, std::uint64_t random);
    /// This process now holds the lock.
    void on_held_here();
    /// This process no longer has the lock, and asks at this time. `busy`: the nodes that did not
    /// grant it the lock.
    void on_free(NodeSet busy, Instant at, std::uint64_t random);
    /// What is known is outdated, and no attempt is open: all nodes are asked at once.
    void start_over(Instant now);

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
    Retry retry_;
    Instant when_ = Instant::max();
    NodeSet busy_;      ///< Nodes that did not grant the lock and have sent no notification since.
    NodeSet notified_;  ///< Nodes that have sent a notification during the current attempt.
    int first_ = -1;
    bool asking_ = false;
    bool held_here_ = false;
    /// The last attempt was not decided, so notifications are ignored (rule W1).
    bool backs_off_ = false;
    bool woken_ = false;  ///< The current or the next attempt follows a notification.
};

}  // namespace quorumlock::protocol
