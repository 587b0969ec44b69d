// The moments in which servers replied much later than they usually do.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/cli/bench/outages.h"
#include "tools/cli/bench/record.h"

namespace quorumlock::cli {

/// Consecutive slices with late replies are one stall, unless both have prompt replies too.
struct Stall {
    std::int64_t from = 0, until = 0;  ///< The starts of its first and its last slice.
    std::int64_t slowest = 0;          ///< The time of its slowest reply.
    std::vector<std::size_t> with{};   ///< The other servers that were as late as that reply.
    bool witnessed = false;            ///< Another server replied in time beside that reply.
    std::int64_t lost = 0;             ///< The sum of its slices' delays.
};

struct ServerStalls {
    std::int64_t p50 = 0;    ///< Of the replies that were judged. 0: there are none.
    std::vector<Stall> own;  ///< Another server replied in time. Empty if they may be noise.
};

struct Stalls {
    std::vector<ServerStalls> servers;
    std::vector<Stall> of_all;  ///< No server replied in time, so the network may be the cause.
};

/// Judges the slices before `until`, or all. Leaves out what an outage, a server's absence or a
/// pause of this process explains.
Stalls find_stalls(const BenchRecord& record, const std::vector<Outage>& outages,
                   std::optional<std::int64_t> until);

/// The time of the slowest reply, or 0.
std::int64_t slowest_reply(const std::vector<Stall>& stalls);
/// "once, for 51 ms" or "3 times, for up to 48 ms". `stalls` must not be empty.
std::string how_often(const std::vector<Stall>& stalls);

}  // namespace quorumlock::cli
