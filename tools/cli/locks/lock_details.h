// For `inspect` and `break`: each holder of a lock or a semaphore, and the waiters in their order.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include <quorumlock/lock_service.h>

#include "tools/cli/common/context.h"
#include "tools/cli/locks/holders.h"

namespace quorumlock::cli {

struct LockDetails {
    std::optional<LockHolder> holder;  ///< Only if it is alone, and not a reader.
    std::vector<LockHolder> readers;
    std::map<int, LockHolder> slots;
    std::optional<std::vector<LockWaiter>> waiters;
};

/// Reads what `seen` lacks from the servers that have answered. Leaves out what this user or this
/// kind of node cannot read. `slots`: how many the semaphore may have. `token`: whose keys count,
/// which a minority may have.
LockDetails read_details(const Context& context, const std::string& resource,
                         const Inspection& seen, int slots, const std::string& token);

/// A holder without a label names itself after 2 s. If one is younger, this waits for that.
void await_names(const Context& context, const std::string& resource, const Inspection& seen,
                 int slots, LockDetails& details);

void put_details(nlohmann::ordered_json& object, const LockDetails& details);
/// Tables and advice, to follow the summary. `clients`: Inspection::waiting.
std::string details_text(const LockDetails& details, int clients);

}  // namespace quorumlock::cli
