// What errors, `nodes` and `doctor` say when the restart record lengthens a quarantine. Rule G4.
#pragma once

#include <format>
#include <string>

#include <quorumlock/node.h>
#include <quorumlock/options.h>

#include "lib/base/spelling.h"

namespace quorumlock::detail {

/// To be appended to the text about the quarantine.
inline std::string long_quarantine_text(const ServiceOptions& options) {
    return std::format(
        "; another client with a larger {} has lengthened the quarantine, through the key {}{} "
        "(see \"End a long quarantine\" in the manual)",
        spelled("max_ttl"), options.prefix, nodes::kRecordPrefix);
}

}  // namespace quorumlock::detail
