// Counts the replies to a release, and decides its result. The kind of the call selects the rule:
// the majority of one round (rule R2), or one verdict over all rounds (rule R12). No I/O.
#pragma once

#include <cstdint>
#include <memory>

#include "lib/protocol/release.h"
#include "lib/protocol/release_verdict.h"

namespace quorumlock::protocol {

enum class ReleaseKind : std::uint8_t {
    valid_handle,    ///< Its lock was valid until the call. Only this kind has a verdict.
    invalid_handle,  ///< Its lock had expired or was lost.
    delayed,         ///< The nodes keep a handle's lock for a while (rule R8).
    bare_token,
};

/// What a call passes from a failed round to the next.
struct ReleaseHistory {
    ReleaseKind kind = ReleaseKind::bare_token;
    /// For `valid_handle` and `bare_token`. Replies that arrive between the rounds go there too.
    std::shared_ptr<ReleaseVerdict> verdict{};
};

struct ReleaseReply {
    NodeVote vote;
    // Only a verdict needs these two.
    Instant at{};
    bool quarantined = false;
};

class ReleaseJudge {
  public:
    /// Begins the first round of a call. See ReleaseVerdict::begin().
    void begin(ReleaseKind kind, int nodes, NodeSet holders, NodeSet asked, Instant validity_end);
    /// Begins a later round, before which the nodes may have executed the release.
    void repeat(ReleaseHistory history, int nodes, NodeSet asked);
    /// `delay_lasts`: the node must still have the lock. Returns the vote that the reply counts as.
    NodeVote on_reply(int node, const ReleaseReply& reply, bool delay_lasts = false);
    void on_time_limit() { (void)round_.on_time_limit(); }

    /// `hopeless`: a verdict does not wait for these nodes.
    ReleaseDecision decide(NodeSet hopeless = {}) const;
    /// The lock is free, and the open replies could only reveal a loss.
    bool awaits_only_a_loss() const;

    ReleaseKind kind() const { return history_.kind; }
    bool has_verdict() const { return kind() == ReleaseKind::valid_handle; }
    bool is_repeated() const { return is_repeated_; }
    const Votes& round_votes() const { return round_.votes(); }
    /// The votes of this round, completed by what the verdict knows from other replies.
    Votes votes() const;

    /// Lets the verdict outlast this round, which allocates. Returns true the first time.
    bool share_verdict();
    /// Call share_verdict() first.
    const ReleaseHistory& history() const { return history_; }
    /// Gives up this round's share of the verdict.
    void end() { history_.verdict.reset(); }

  private:
    ReleaseVerdict& verdict() { return history_.verdict ? *history_.verdict : first_verdict_; }
    const ReleaseVerdict& verdict() const {
        return history_.verdict ? *history_.verdict : first_verdict_;
    }
    /// For a bare token, the verdict decides nothing. It only shows where the key was deleted.
    bool keeps_replies() const { return has_verdict() || kind() == ReleaseKind::bare_token; }
    bool shows_earlier_release(int node, NodeVote vote) const;

    ReleaseRound round_;
    ReleaseHistory history_;
    ReleaseVerdict first_verdict_;  ///< Until it is shared.
    bool is_repeated_ = false;
};

}  // namespace quorumlock::protocol
