// What an acquire is for. Only the observer's events and gauges depend on it.
#pragma once

#include <cstdint>

namespace quorumlock::detail {

/// The standbys of a job or an election wait for long by design.
enum class Purpose : std::uint8_t { lock, job, election };

}  // namespace quorumlock::detail
