// What a call remembers of the attempts that an outage has failed. Rule A10.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <quorumlock/error.h>
#include <quorumlock/time.h>
#include <quorumlock/token.h>

#include "lib/base/node_set.h"
#include "lib/protocol/call_limits.h"
#include "lib/protocol/release_judge.h"

namespace quorumlock::detail {

struct FailedAttempts {
    struct Key {
        std::string resource;
        Token token;
    };

    std::optional<Error> error;  ///< From the last attempt. The caller gets it if the outage lasts.
    Instant next_at{};           ///< No attempt begins earlier.
    Instant limit{};             ///< No attempt begins after this.
    /// A try whose connections have died waits for new ones until then, but only once.
    std::optional<Instant> reconnected_by;
    std::vector<Key> keys;  ///< An acquire may have left these on the servers.
    NodeSet had_key;        ///< For a release: all nodes but those that lacked the key.
    protocol::ReleaseHistory release;
    bool met_outage = false;  ///< If not, the call only waits for a new lock's missing vote.
};

}  // namespace quorumlock::detail
