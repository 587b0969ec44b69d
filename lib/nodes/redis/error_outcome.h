// Decides what an error reply means for its request and for the connection. It has no clock and no
// I/O. Rules N2 and N4.
#pragma once

#include <cstdint>

#include <quorumlock/node.h>

#include "lib/nodes/redis/redis_errors.h"
#include "lib/nodes/redis/redis_pipeline.h"

namespace quorumlock::nodes {

struct ErrorOutcome {
    enum class Undo : std::uint8_t {
        unchanged,
        needless,  ///< This acquire was not applied, so its undo need not succeed.
        answered,  ///< This node has done what it can for this release.
        repeat,    ///< This release must be sent again.
    };
    enum class Reconnect : std::uint8_t {
        no,
        yes,
        to_new_primary,  ///< Only if a new connection may lead to one.
        as_cluster,      ///< Only if the node's owner can switch to a cluster.
    };

    NodeVote vote = NodeVote::unknown;  ///< `failed` or `unknown`.
    Undo undo = Undo::unchanged;
    Reconnect reconnect = Reconnect::no;
    bool hides_history = false;  ///< The server no longer allows INFO on this connection.
};

/// `entry` is the request that got the error. See NodeUri and NodeOptions for the two flags.
ErrorOutcome error_outcome(const ErrorMeaning& meaning, const Outstanding& entry, bool in_cluster,
                           bool refuses_unguarded) noexcept;

}  // namespace quorumlock::nodes
