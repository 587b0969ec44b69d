// What errors, `nodes` and `doctor` say when the restart record lengthens a quarantine. Rule G4.
#pragma once

#include <string>

#include <quorumlock/node.h>
#include <quorumlock/options.h>

namespace quorumlock::detail {

/// To be appended to the text about the quarantine.
inline std::string long_quarantine_text(const ServiceOptions& options) {
    return "; another client with a larger max_ttl has lengthened the quarantine, through the "
           "key " +
           options.prefix + std::string(nodes::kRecordPrefix) +
           " (see \"End a long quarantine\" in the manual)";
}

}  // namespace quorumlock::detail
