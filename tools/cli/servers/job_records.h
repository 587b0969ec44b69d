// Finds the records of jobs among the keys of all servers.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/error.h>
#include <quorumlock/result.h>

#include "tools/cli/common/context.h"

namespace quorumlock::cli {

enum class AfterRecord { go_on, remove, stop };

/// Calls `on_record` with the name of each record on each server, perhaps more than once. Returns a
/// report for each node that could not be searched to its end.
///
/// Errors: invalid_argument, and unsupported for Dapr.
Result<std::vector<NodeReport>> search_records(
    const Settings& settings, const std::function<AfterRecord(std::string_view name)>& on_record);

/// Where an application keeps its records.
struct RecordScope {
    std::optional<int> database;  ///< nullopt: that of the URIs.
    std::string prefix;

    auto operator<=>(const RecordScope&) const = default;
};
using OnRecord = std::function<AfterRecord(const RecordScope& scope, std::string_view name)>;

struct RecordSearch {
    std::vector<NodeReport> failed;  ///< The nodes that could not be searched to their end.
    /// How many servers are behind a proxy, or have not shown that they aren't. A proxy may apply a
    /// SELECT to all its clients.
    int may_share_database = 0;
    std::string proxy;  ///< A node that seems to be behind a proxy. Empty: none.
    bool has_other_databases = false;
};

/// The same for the records of every prefix. If all URIs name the same database, it searches the
/// other databases too, except behind a proxy.
Result<RecordSearch> search_all_records(const Settings& settings, const OnRecord& on_record);

}  // namespace quorumlock::cli
