// Takes, extends and releases a real lock of each kind, on each node alone.
#pragma once

#include <vector>

#include "tools/cli/common/context.h"
#include "tools/cli/doctor/findings.h"

namespace quorumlock::cli {

/// Adds the findings "locks". Leaves out the nodes for which `findings` has an error already.
void try_locks(const Settings& settings, const std::vector<DoctorNode>& nodes,
               const DoctorTerms& terms, std::vector<Finding>& findings);

}  // namespace quorumlock::cli
