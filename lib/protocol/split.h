// Clients that try together may each win a minority, so that all are refused and nobody holds the
// lock. This decides whether the refusals of a round prove a holder, and what a try-acquire does if
// they don't. No I/O. Rules V1..V4.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include <quorumlock/options.h>
#include <quorumlock/time.h>

#include "lib/base/node_set.h"
#include "lib/protocol/quorum.h"

namespace quorumlock::protocol {

/// Whose key made a node refuse: a hash of its token, or one of the values below.
using Party = std::uint64_t;
inline constexpr Party kUnnamedParty = 0;  ///< The node did not say.
inline constexpr Party kReadersParty = 1;  ///< All readers count as one party.
inline constexpr Party kWaitingWriterParty = 2;

enum class Standing : std::uint8_t {
    held,    ///< Another client has the lock.
    unsure,  ///< Another client may have it, counting the nodes that have named no token.
    split,   ///< Nobody has a majority.
};

/// The answers of a round that refusals have decided.
struct Tally {
    int nodes = 0;
    Votes votes{};
    std::array<Party, limits::kMaxNodes> parties{};  ///< Valid for the nodes in votes.no.

    /// Whether the refusals prove a holder, as a quorum of refusals for one token does (rule V1).
    Standing standing() const;
    /// The party that the most nodes have named.
    Party leader() const;
    /// The nodes that have refused for this party.
    NodeSet refused_for(Party party) const;
    /// The nodes that cannot vote.
    NodeSet mute() const { return votes.failed | votes.unknown; }
    /// Nodes that don't name the holder have refused, and none has granted the lock.
    bool only_unnamed() const;
};

/// Decides when a try-acquire asks again after rounds that proved no holder. Rules V2 and V3.
class Settlement {
  public:
    struct Pace {
        int ahead = 0;  ///< Refusing nodes that come before all granting ones (rule W4's order).
        Nanos round_trip{0};
        Nanos time_limit{0};        ///< The time limit of one round (rule T5).
        std::uint64_t random = 0;   ///< 64 uniform bits.
        bool of_set = false;        ///< The attempt was for several keys (rule V4).
        Nanos took = Nanos::max();  ///< The attempt was decided after this time.
    };

    /// Returns the pause before the next attempt. nullopt: the acquire ends with this round.
    std::optional<Nanos> next(const Tally& tally, const Pace& pace, Instant now);

  private:
    void note_stuck(const Tally& tally, Instant now);

    int rounds_ = 0;
    Instant began_{};
    std::optional<Party> holder_;  ///< Who had a key of the set at the last attempt.
    /// These nodes have refused for the same parties in every round since `stuck_since_`.
    NodeSet stuck_;
    Instant stuck_since_{};
    std::array<Party, limits::kMaxNodes> parties_{};
};

}  // namespace quorumlock::protocol
