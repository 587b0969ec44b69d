// Reads and writes several marks (the records of a job's runs) on all nodes in one round trip. The
// caller decides what the replies mean: see lib/recipes/record_set.h.
#pragma once

#include <string>
#include <vector>

#include <quorumlock/node.h>

#include "lib/base/node_set.h"

namespace quorumlock::detail {

struct MarkWrite {
    std::string name{};
    nodes::Mark mark{};
    NodeSet to{};
};

struct MarkRequest {
    std::vector<std::string> reads{};  ///< The names of the marks.
    std::vector<MarkWrite> writes{};
    bool quorum_is_enough = false;  ///< Don't wait for more nodes once a majority is `complete`.
    Nanos delay{0};                 ///< The time to wait before asking.
    bool of_running_job = false;    ///< A service that is closed still records the job's run.
};

struct MarkCopy {
    std::string name{};
    int node = 0;
    nodes::Mark mark{};
};

struct MarkReplies {
    std::vector<MarkCopy> copies{};  ///< What was read.
    /// These nodes did all that they were asked. A node in quarantine never completes a read,
    /// because it may have lost a mark, or have an old one.
    NodeSet complete{};
    NodeSet silent{};    ///< These nodes did not answer everything in time.
    NodeSet refusing{};  ///< These nodes will fail again until somebody changes them.
    std::vector<NodeReport> reports{};
    std::string advice{};  ///< For the error, if too few nodes are `complete`. May be empty.
};

/// Belongs to the loop until the operation is done.
struct MarkExchange {
    MarkRequest request;
    MarkReplies replies{};
};

}  // namespace quorumlock::detail
