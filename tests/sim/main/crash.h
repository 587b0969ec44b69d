// Prints the seed before the program dies, if the code under test crashes or fails a check.
#pragma once

#include <cstdint>

namespace quorumlock::sim {

/// Call this once, before the first run.
void print_seed_on_crash();
/// The seed of the current run.
void note_seed(std::uint64_t seed) noexcept;

}  // namespace quorumlock::sim
