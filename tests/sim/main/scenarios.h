// The runs that a seed can have.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

struct Scenario {
    std::string_view name;
    bool (*belongs_to)(std::uint64_t seed);
    Outcome (*run)(std::uint64_t seed, bool telling);
};

/// Each seed has either a world or a drill, and may have other scenarios too.
inline constexpr std::string_view kWorlds = "worlds", kDrills = "drills";

std::span<const Scenario> scenarios();

}  // namespace quorumlock::sim
