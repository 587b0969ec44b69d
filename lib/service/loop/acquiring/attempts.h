// An attempt of an acquire: a round for its key, or one for each key of its set. The attempt wins
// all of them or none. On the loop. Rules A2, A6 and S2.
#pragma once

#include <string>

#include "lib/service/loop/acquiring/lines.h"
#include "lib/service/loop/rounds/leases.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

/// In place of the node that an attempt asks first: it asks all nodes at the same time.
inline constexpr int kAllAtOnce = -1;

class Attempts {
  public:
    enum class Progress : std::uint8_t { open, won, no_token };

    Attempts(Lines& lines, Leases& leases, Rounds& rounds, Attempt::Events& events)
        : lines_(lines), leases_(leases), rounds_(rounds), events_(events) {}

    /// `first`: the node to ask before the others, or kAllAtOnce. `first_limit` is then the time
    /// limit of the first request.
    Progress begin(OperationState& operation, int first, Nanos first_limit);
    /// The round of this lease has won. If that was the last, the operation has its leases.
    Progress on_granted(Lease& lease);
    /// Returns true if somebody waits for one of the names of the operation's set.
    bool meets_line(const OperationState& operation);
    /// Undoes the operation's attempt, if it has one. The undo is never cancelled with the caller.
    void abandon(OperationState& operation);
    /// The attempt has failed, and nobody knows whether some nodes have its keys.
    void remember_keys(OperationState& operation);
    /// Undoes the remembered keys again, and forgets them. Returns false if there are none.
    bool undo_earlier_keys(OperationState& operation);

  private:
    Progress ask(OperationState& operation, int first, Nanos time_limit);
    Progress ask_for_more(OperationState& operation);
    void abandon(Lease& lease, OperationState& operation);

    Lines& lines_;
    Leases& leases_;
    Rounds& rounds_;
    Attempt::Events& events_;
    std::string line_;  ///< A buffer for the key of a line, reused to avoid allocations.
};

}  // namespace quorumlock::detail
