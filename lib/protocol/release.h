// One round of RELEASE as a pure state machine. Rules R1..R3.
#pragma once

#include "lib/protocol/quorum.h"

namespace quorumlock::protocol {

enum class ReleaseDecision : std::uint8_t {
    open,
    released,  ///< Q nodes released it
    not_held,  ///< too many nodes answered absent or taken for a quorum of releases
    unknown,   ///< neither: the lock may stay on some nodes until its lease ends
};

class ReleaseRound {
  public:
    /// `nodes`: 1..32. `asked`: the nodes that get the RELEASE. The others certainly never held the
    /// token, and count as absent (rule R1). If `asked` is smaller than a quorum, the round is
    /// decided at once.
    void begin(int nodes, NodeSet asked);
    /// `granted` is released, and `refused` is absent or taken. The round is decided
    /// when no open answer can change the result, so the order of the answers does not matter.
    ReleaseDecision on_vote(int node, NodeVote vote);
    /// The round's time limit has passed. Nodes that have not answered are unknown, which decides
    /// the round.
    ReleaseDecision on_time_limit();

    ReleaseDecision decision() const { return decision_; }
    const Votes& votes() const { return votes_; }

  private:
    ReleaseDecision decide();

    Votes votes_;
    std::int8_t nodes_ = 0;
    ReleaseDecision decision_ = ReleaseDecision::open;
};

}  // namespace quorumlock::protocol
