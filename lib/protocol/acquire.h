// One round of ACQUIRE as a pure state machine from votes to a decision. Rules A3..A8, F1 and F2.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include <quorumlock/options.h>

#include "lib/base/node_set.h"
#include "lib/protocol/quorum.h"
#include "lib/protocol/timing.h"

namespace quorumlock::protocol {

/// Finds the fencing number of a round from the counters that its nodes have reached. Pure.
/// Rules F1 and F2.
class FenceCount {
  public:
    void begin() {
        std::fill_n(nodes_.begin(), end_, Reach{});
        highest_ = 0;
        end_ = 0;
    }

    /// The node granted our token, with its counter at `counter` (> 0).
    void on_granted(int node, std::int64_t counter) {
        nodes_[static_cast<std::size_t>(node)] = {counter, 0, 0};
        highest_ = std::max(highest_, counter);
        end_ = std::max(end_, node + 1);
    }

    /// RAISE(counter) is sent to this node.
    void on_raise_asked(int node, std::int64_t counter) {
        nodes_[static_cast<std::size_t>(node)].asked = counter;
    }

    /// The node has granted the RAISE.
    void on_raised(int node) {
        Reach& reach = nodes_[static_cast<std::size_t>(node)];
        reach.raised = reach.asked;
    }

    /// The node's counter no longer counts: the key was lost, or the result of the RAISE is
    /// unknown.
    void drop(int node) { nodes_[static_cast<std::size_t>(node)] = {}; }

    /// The number that `needed` nodes have reached under our token, or 0. Rule F1.
    std::int64_t won(int needed) const {
        for (int i = 0; i < end_; ++i) {
            const Reach& reach = nodes_[static_cast<std::size_t>(i)];
            // Check the larger number first: a quorum may have reached both.
            if (reach.raised > 0 && reached(reach.raised) >= needed) return reach.raised;
            if (reach.granted > 0 && reached(reach.granted) >= needed) return reach.granted;
        }
        return 0;
    }

    /// The largest counter that a node has reported. The other nodes are raised to it. Rule F2.
    std::int64_t highest() const { return highest_; }
    /// Returns true if this node has reached at least `counter`, or was asked to.
    bool is_at_least(int node, std::int64_t counter) const {
        const Reach& reach = nodes_[static_cast<std::size_t>(node)];
        return std::max({reach.granted, reach.asked, reach.raised}) >= counter;
    }

  private:
    /// A node's counter when it granted the key, and the value that it was last raised to. The node
    /// has reached both, but not necessarily the numbers between them.
    struct Reach {
        std::int64_t granted = 0, asked = 0, raised = 0;
    };
    int reached(std::int64_t counter) const {
        return static_cast<int>(
            std::count_if(nodes_.begin(), nodes_.begin() + end_, [counter](const Reach& reach) {
                return reach.granted == counter || reach.raised == counter;
            }));
    }

    std::array<Reach, limits::kMaxNodes> nodes_{};
    std::int64_t highest_ = 0;
    int end_ = 0;  ///< One past the last node that granted.
};

enum class AcquireDecision : std::uint8_t {
    open,
    acquired,   ///< Q nodes granted it in time, and agree on the fencing number if there is one
    contended,  ///< refusals decided it: the nodes that could vote would have been a quorum
    no_quorum,  ///< too many nodes failed or are unknown
    expired,    ///< Q nodes granted it, but no more than min_validity is left
};

class AcquireRound {
  public:
    /// `nodes`: 1..32. `t0` was read before the first byte was handed to any node (rule A3).
    /// `fenced`: rules F1 and F2 apply, and each grant brings its node's counter.
    void begin(int nodes, Instant t0, const Terms& terms, bool fenced = false);
    /// A node has answered. A late `yes` counts until the round is decided. After that, an answer
    /// only moves the node to the right set.
    AcquireDecision on_vote(int node, NodeVote vote, Instant now, std::int64_t counter = 0);
    /// Returns the nodes that need RAISE(fence_target()) now. Rules F2 and F4.
    NodeSet to_raise() const;
    std::int64_t fence_target() const;
    void on_raise_asked(int node);
    /// A RAISE was answered. If it failed before the decision, the node's vote is unknown.
    AcquireDecision on_raise(int node, bool raised, Instant now);
    /// The round's time limit has passed. Nodes that have not answered are unknown (rule A5), which
    /// decides the round.
    AcquireDecision on_time_limit(Instant now);

    AcquireDecision decision() const { return decision_; }
    const Votes& votes() const { return votes_; }
    /// When the lock ends, once the decision is `acquired` (rule T3).
    Instant validity_end() const { return validity_end_; }
    /// The fencing number, once the decision is `acquired`. 0 without a fence. Rule F1.
    std::int64_t fence() const { return fence_; }

  private:
    AcquireDecision decide(Instant now);

    Votes votes_;
    Instant validity_end_{};
    Nanos min_validity_{0};
    FenceCount count_;
    NodeSet raising_;
    std::int64_t fence_ = 0;
    bool fenced_ = false;
    std::int8_t nodes_ = 0;
    AcquireDecision decision_ = AcquireDecision::open;
};

}  // namespace quorumlock::protocol
