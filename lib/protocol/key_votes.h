// Where the keys of one token may be, and which of them count as votes. No I/O.
//
// A key that its holder has put back keeps others away at once, but it votes only later:
//
// - It may have been missing because the lock was broken, or because another client has held it
//   meanwhile. So the other nodes must confirm the lock first, in a round that began after the key
//   was back (rule H4). The first key of a new lock on a node needs no such proof (rule H3).
// - During a quarantine, a rival's attempt may still count a vote that the restart has lost. So a
//   key that is set then votes only in rounds that begin after the quarantine (rule G5). A proxy
//   may pass a request to a restarted server, so this includes a key that no reply has confirmed.
#pragma once

#include <cstdint>
#include <utility>

#include <quorumlock/error.h>

#include "lib/base/node_set.h"

namespace quorumlock::protocol {

class KeyVotes {
  public:
    enum class Standing : std::uint8_t {
        vote,
        obstacle,  ///< It waits for the end of a quarantine.
        unproven,  ///< It waits for a round of the other nodes.
    };
    /// Its sender keeps this until the answer.
    struct Repair {
        bool completes = false;  ///< It is like a late ACQUIRE, and needs no proof.
        bool adds_obstacle = false;
    };

    /// Granted or unknown, and not yet asked to release.
    NodeSet may_hold() const noexcept { return may_hold_; }
    /// What a key on this node counts as.
    Standing standing(int node) const noexcept;
    /// Returns true if the key needs a proof, even if it is also an obstacle.
    bool unproven(int node) const noexcept { return unproven_.has(node); }
    /// Returns true if a successful round would prove a key.
    bool awaits_round() const noexcept { return !present_.empty(); }
    /// A REPAIR is on its way there. A second one could set the key again after its proof.
    NodeSet repairing() const noexcept { return repairing_; }
    /// Returns true while the lock may complete its votes without a proof.
    bool is_new() const noexcept { return is_new_; }
    /// Returns true from a grant by only some nodes until take_missing().
    bool lacks_votes() const noexcept { return lacks_votes_; }
    /// Returns true while the only server may lack the key because of a restart or failover.
    bool awaits_restore() const noexcept { return awaits_restore_; }
    bool operator==(const KeyVotes&) const = default;

    // ---- getting the lock, and giving it up ----
    /// These are all nodes that were asked to set the key.
    void on_asked(NodeSet nodes) noexcept { may_hold_ = nodes; }
    void on_answer(int node, NodeVote vote) noexcept;
    /// The same after the time limit, when a REPAIR may have followed.
    void on_late_answer(int node, NodeVote vote) noexcept;
    void on_granted(NodeSet by, NodeSet all) noexcept;
    /// Returns true once if the missing votes must be asked for.
    bool take_missing() noexcept { return std::exchange(lacks_votes_, false); }
    void end_newness() noexcept { is_new_ = false; }
    /// Starts over with the reader's keys. Returns the nodes that may have the writer's.
    NodeSet on_downgraded(NodeSet may_have_swapped) noexcept;
    /// These nodes may have a key that an earlier call or another client has set.
    void assume(NodeSet nodes) noexcept { may_hold_ = nodes; }
    /// Returns may_hold(), which is empty afterwards.
    NodeSet take_for_release() noexcept { return std::exchange(may_hold_, {}); }

    // ---- putting a key back ----
    void set_awaits_restore(bool awaits) noexcept { awaits_restore_ = awaits; }
    /// The node must not be in repairing().
    Repair begin_repair(int node, bool quarantined) noexcept;
    /// Returns true if the key is there and votes at once.
    bool end_repair(int node, Repair repair, NodeVote vote) noexcept;
    /// Nobody waits for the answer any more.
    void abandon_repair(int node) noexcept { end_repair(node, {}, NodeVote::unknown); }
    /// A reply shows that the node has the key. Returns true if that calls for a round.
    /// `quarantined`: the server may have been when it was asked.
    bool on_present(int node, bool quarantined) noexcept;
    /// The key needs no round, because the only server has given the lock to nobody else (rule G7).
    void accept(int node) noexcept;

    // ---- an extension ----
    void begin_round() noexcept { proving_ = present_; }
    /// The key may have been set during the quarantine that its server is in.
    void suspect(int node) noexcept { obstacles_.add(node); }
    /// Returns the nodes whose keys this round has turned into votes.
    NodeSet on_success() noexcept;

  private:
    NodeSet may_hold_;
    NodeSet obstacles_;
    NodeSet repairing_;
    // Each is a subset of the one before.
    NodeSet unproven_;
    NodeSet present_;
    NodeSet proving_;
    bool is_new_ = false;
    bool lacks_votes_ = false;
    bool awaits_restore_ = false;
};

}  // namespace quorumlock::protocol
