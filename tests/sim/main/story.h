// Prints what happened in a run, for people.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

/// One line: "seed 7: [validity] process 1 ... at 2.5 s".
void print_violation(const Outcome& outcome);
/// One line about the plan's nodes, clients and faults.
void print_world(const Plan& plan);
/// Prints a run that was recorded as text, in order of time.
void print_lines(Outcome outcome);
/// For a seed that breaks a rule: finds the smallest world that still breaks it, and prints its
/// run.
void print_smallest(std::uint64_t seed);

}  // namespace quorumlock::sim
