// What the record of a run keeps of an error.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/error.h>

#include "lib/base/cause_parts.h"
#include "tools/cli/bench/record.h"
#include "tools/cli/bench/words.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {

inline constexpr std::string_view kPrefixAdvice =
    "bench locks names that begin with bench:, so if this user may lock only names such as "
    "orders:*, add --prefix orders:";

/// Quotes the server that explains the error best, if there is one. `advice` may be empty.
inline RunError run_error(const Error& error, std::string_view advice = "") {
    const Errc code = error.code();
    // `lost` is also the code of the run's own checks, such as two holders at once.
    RunError kept{error.message(), code == Errc::rejected_by_server || code == Errc::unsupported ||
                                       code == Errc::invalid_argument ||
                                       code == Errc::duplicate_node || code == Errc::lost};
    const auto& nodes = error.nodes();
    const auto helpless = std::ranges::find_if(nodes, needs_help, &NodeReport::kind);
    const auto failed = std::ranges::find(nodes, NodeVote::failed, &NodeReport::vote);
    // A server that has only missed its time limit is not quoted, but it tells two errors apart.
    auto culprit = std::ranges::find(nodes, CauseClass::unresponsive, &NodeReport::kind);
    if (code != Errc::contended && helpless != nodes.end()) {
        kept = {helpless->node + ": " + helpless->cause, true};
        culprit = helpless;
    } else if (code == Errc::no_quorum && failed != nodes.end()) {
        kept.text.append("; ").append(failed->node).append(": ").append(failed->cause);
        culprit = failed;
    }
    kept.sort = errc_name(code);
    if (culprit != nodes.end())
        kept.sort += ' ' + culprit->node + ' ' + sort_of(culprit->kind, reply_in(culprit->parts));
    kept.text = one_line(kept.text);
    if (!advice.empty()) kept.text.append("; ").append(advice);
    return kept;
}

/// Why a lock was lost although the service renews it.
inline Error renewal_error(const std::vector<ServerRecord>& servers) {
    std::vector<NodeReport> failed;
    for (const ServerRecord& server : servers) {
        if (server.failed_renewal) failed.push_back(*server.failed_renewal);
    }
    if (2 * failed.size() < servers.size())
        return {Errc::lost, "a held lock expired before this process had renewed it: raise --ttl"};
    std::string message = "a held lock was lost: renewals failed on " +
                          std::to_string(failed.size()) + " of " +
                          count_text(servers.size(), "server");
    return {Errc::lost, std::move(message), std::move(failed)};
}

}  // namespace quorumlock::cli
