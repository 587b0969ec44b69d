// nodes --end-quarantine: an operator states that a restart or failover has lost nothing. A script
// will also state that after the one failover that went wrong, so this refuses whatever it can
// disprove. Rule G12.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/common/context.h"

namespace quorumlock::cli {

struct FormerPrimaryFlags {
    std::vector<std::string> places;  ///< --former-primary
    bool skip = false;
};

/// Returns the exit code.
int end_quarantine(const Context& context, const FormerPrimaryFlags& flags);

}  // namespace quorumlock::cli
