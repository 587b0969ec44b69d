// Takes the answers that no round waits for, where they still matter: a slow node's vote on a lock
// that was won without it (rule H3), and the reply to a release that a node has repeated after a
// reconnect (rule R12). On the loop.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <vector>

#include <quorumlock/node.h>

#include "lib/protocol/release_judge.h"
#include "lib/service/handles/lease.h"

namespace quorumlock::detail {

class Context;

class LateAnswers {
  public:
    using SharedVerdict = std::shared_ptr<protocol::ReleaseVerdict>;

    explicit LateAnswers(const Context& context) : context_(context) {}

    /// The lock is held, and its attempt has stopped waiting for these nodes.
    void expect_votes(Lease& lease, NodeSet nodes);
    /// The verdict gets the replies to this token's releases, for as long as somebody owns it.
    void expect_releases(const Token& token, const SharedVerdict& verdict);
    void on_answer(int node, nodes::Step step, const Token& token, NodeVote vote);
    /// Adds what a verdict needs to know about a vote that has just arrived.
    protocol::ReleaseReply reply_of(int node, NodeVote vote, bool precedes_restore) const;
    /// The only server lacks the key, but has granted no lock since it may have lost it.
    bool is_lost_unclaimed(int node, NodeVote vote) const;
    /// Gives a verdict a reply that belongs to no round.
    void count(protocol::ReleaseVerdict& verdict, int node, NodeVote vote) const;

  private:
    bool is_missing_in_quarantine(int node, NodeVote vote) const;
    struct OpenVotes {
        /// Leases stay in their pool, so the token shows whether this is still the same lock.
        bool is_obsolete() const {
            return nodes.empty() || lease->hold() != Hold::held || !lease->keys.is_new() ||
                   lease->token() != token;
        }
        Lease* lease;
        Token token;
        NodeSet nodes;
    };

    void on_vote(int node, const Token& token, NodeVote vote);

    const Context& context_;
    std::vector<OpenVotes> votes_;
    std::map<decltype(Token::hex), std::weak_ptr<protocol::ReleaseVerdict>> releases_;
    std::size_t sweep_at_ = 0;  ///< The size at which `releases_` drops its expired entries.
};

}  // namespace quorumlock::detail
