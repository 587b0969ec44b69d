// For `inspect` and `break`: each holder of a lock or a semaphore, and the waiters in their order.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include <quorumlock/lock_service.h>

#include "tools/cli/common/context.h"
#include "tools/cli/locks/holders.h"

namespace quorumlock::cli {

class DetailsReader;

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

/// Like read_details(), but it begins before the inspection is there, which saves round trips.
class EarlyDetails {
  public:
    /// `slots` as for `inspect`: 0 reads the lock, and also the semaphore of its name.
    EarlyDetails(const Context& context, const std::string& resource, int slots);
    ~EarlyDetails();

    /// Reads until `is_inspected` returns true.
    void read_until(const std::function<bool()>& is_inspected);
    LockDetails finish(const Inspection& seen);

  private:
    const Context& context_;
    const std::string resource_;
    const int slots_;
    std::unique_ptr<DetailsReader> reader_;
};

/// A holder without a label names itself after 2 s. If one is younger, this waits for that.
void await_names(const Context& context, const std::string& resource, const Inspection& seen,
                 int slots, LockDetails& details);

void put_details(nlohmann::ordered_json& object, const LockDetails& details);
/// Tables and advice, to follow the summary. `clients`: Inspection::waiting.
std::string details_text(const LockDetails& details, int clients);

}  // namespace quorumlock::cli
