// Says in words what was wrong with each server.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/cli/bench/record.h"
#include "tools/cli/bench/stalls.h"

namespace quorumlock::cli {

/// From the least to the most serious.
enum class ServerFault : std::uint8_t { none, failed_requests, stalls, slow, unavailable, error };

struct ServerVerdict {
    ServerFault fault = ServerFault::none;  ///< The most serious one that `text` names.
    std::string text{};                     ///< "stalls: it alone was slow once, for 48 ms"
    std::string plural{};                   ///< The same, said of several servers.
    std::int64_t down = 0;                  ///< Nanoseconds without a connection or a reply.
    std::int64_t quarantined = 0;
    std::vector<ServerVerdict> shards{};  ///< Filled by conclude(), in the order of the record's.
};

/// A verdict for each server, in order. Requests that failed after `until` don't count.
std::vector<ServerVerdict> judge_servers(const BenchRecord& record, const Stalls& stalls,
                                         std::optional<std::int64_t> until);

}  // namespace quorumlock::cli
