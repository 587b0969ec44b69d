// The holder that an earlier round of a wait has proven, for the errors of later rounds. No I/O.
// Rule C7.
#pragma once

#include "lib/base/node_set.h"
#include "lib/protocol/quorum.h"
#include "lib/protocol/split.h"

namespace quorumlock::protocol {

class ProvenHolder {
  public:
    void on_round(const Tally& tally) {
        const NodeSet proof = tally.refused_for(tally.leader());
        const NodeSet lack_its_key =
            (tally.votes.yes | tally.votes.no).minus(tally.refused_for(party_));
        if (proof.size() >= quorum(tally.nodes)) {
            party_ = tally.leader();
            proof_ = proof;
        } else if (!(proof_ & lack_its_key).empty()) {
            *this = {};  // Its remaining key may be a leftover by now.
        }
    }
    /// kUnnamedParty if there is none.
    Party party() const noexcept { return party_; }

  private:
    Party party_ = kUnnamedParty;
    NodeSet proof_;
};

}  // namespace quorumlock::protocol
