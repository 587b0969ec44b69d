// One round of EXTEND as a pure state machine. Rules E1..E4.
#pragma once

#include "lib/protocol/quorum.h"
#include "lib/protocol/timing.h"

namespace quorumlock::protocol {

enum class ExtendDecision : std::uint8_t {
    open,
    extended,   ///< Q nodes granted it before the current validity ended
    too_late,   ///< the validity ended before Q nodes had answered: lost (rules E1, E4)
    lost,       ///< Q nodes no longer hold it: the lock is lost (rule L2)
    no_quorum,  ///< neither: the lock stays valid until its own expiry (rule E3)
};

class ExtendRound {
  public:
    /// `nodes`: 1..32. `t0` was read before the first byte was handed to any node (rule T3).
    /// `current_end`: when the current validity ends, or Instant::max() for a bare token.
    void begin(int nodes, Instant t0, const Terms& terms, Instant current_end);
    /// `granted` is extended, and `refused` is absent or taken. The round is decided
    /// when no open answer can change the result, so the order of the answers does not matter.
    ExtendDecision on_vote(int node, NodeVote vote, Instant now);
    ExtendDecision on_time_limit(Instant now);

    ExtendDecision decision() const { return decision_; }
    const Votes& votes() const { return votes_; }
    /// When the lock ends. After `extended`, this is the later of its current and its new end (rule
    /// E2). For a bare token it is t0, and after `extended` the new end.
    Instant validity_end() const { return validity_end_; }

  private:
    ExtendDecision decide(Instant now);

    Votes votes_;
    Instant current_end_{};
    Instant new_end_{};
    Instant validity_end_{};
    std::int8_t nodes_ = 0;
    ExtendDecision decision_ = ExtendDecision::open;
};

}  // namespace quorumlock::protocol
