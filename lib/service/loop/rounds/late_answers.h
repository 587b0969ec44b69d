// Takes the answers that no round waits for, where they still matter: a slow node's vote on a lock
// that was won without it (rule H3), and the reply to a release that a node has repeated after a
// reconnect (rule R12). On the loop.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include <quorumlock/node.h>

#include "lib/protocol/release_judge.h"
#include "lib/service/handles/lease.h"
#include "lib/service/loop/rounds/outage.h"

namespace quorumlock::detail {

class Context;

class LateAnswers {
  public:
    using SharedVerdict = std::shared_ptr<protocol::ReleaseVerdict>;

    LateAnswers(const Context& context, const Outage& outage)
        : context_(context), outage_(outage) {}

    /// The lock is held, and its attempt has stopped waiting for these nodes.
    void expect_votes(Lease& lease, NodeSet nodes);
    /// The verdict gets the replies to this token's releases, for as long as somebody owns it.
    void expect_releases(const Token& token, const SharedVerdict& verdict);
    void on_answer(int node, nodes::Step step, const Token& token, NodeVote vote);
    /// Adds what a verdict needs to know about a vote that has just arrived.
    protocol::ReleaseReply reply_of(int node, NodeVote vote) const;
    /// Gives a verdict a reply that belongs to no round.
    void count(protocol::ReleaseVerdict& verdict, int node, NodeVote vote) const;

    /// A block has ended without its release. Closing waits for that until `end` (rule R13).
    void continue_in_background(SharedVerdict verdict, Instant end);
    /// The handle of a valid lock was dropped, and its undo follows. If that meets a disconnect,
    /// closing waits for it as for a block's release.
    void on_dropped(const Lease& lease);
    bool has_background_releases();

  private:
    struct OpenVotes {
        /// Leases stay in their pool, so the token shows whether this is still the same lock.
        bool is_obsolete() const {
            return nodes.empty() || lease->hold() != Hold::held || !lease->is_new ||
                   lease->token() != token;
        }
        Lease* lease;
        Token token;
        NodeSet nodes;
    };
    struct BackgroundRelease {
        SharedVerdict verdict;
        Instant end;
    };
    struct DroppedLock {
        Token token;
        protocol::ReleaseVerdict verdict;
        Instant end;
    };

    void on_vote(int node, const Token& token, NodeVote vote);
    bool is_disconnected() const;
    void await_dropped(const DroppedLock& lock);
    void forget_finished();

    const Context& context_;
    const Outage& outage_;
    std::vector<OpenVotes> votes_;
    std::map<decltype(Token::hex), std::weak_ptr<protocol::ReleaseVerdict>> releases_;
    std::size_t sweep_at_ = 0;  ///< The size at which `releases_` drops its expired entries.
    std::deque<BackgroundRelease> background_;
    /// The service may notice a disconnect only after a drop, or by the reply to its undo. Nodes
    /// send undos in order, so the last one stands for all, and a steady drop allocates nothing.
    std::optional<DroppedLock> last_dropped_;
};

}  // namespace quorumlock::detail
