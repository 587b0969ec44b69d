// What a close says of the releases that the servers have not confirmed.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include <quorumlock/error.h>
#include <quorumlock/node.h>

namespace quorumlock::detail {

class Context;

/// The report of a node that has `count` of them, with the reason if it is not ready.
NodeReport unconfirmed_report(const nodes::NodeStatus& status, std::string label,
                              std::size_t count);
/// Names their locks and their servers. Call it before the nodes close.
Error unconfirmed_error(const Context& context, std::string lead, std::vector<NodeReport> reports);

}  // namespace quorumlock::detail
