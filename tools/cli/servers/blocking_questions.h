// Questions to one server, for a subcommand that does nothing else until it has the answers.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <quorumlock/cause.h>

#include "lib/nodes/node_uri.h"
#include "lib/resp/reader.h"

namespace quorumlock::cli {

using TakeReply = std::function<void(const resp::Value& reply, const nodes::NodeUri& seed)>;
/// Calls `take` with the first reply of a seed, if there is one. `command` is RESP.
void ask_a_seed(const nodes::NodeUri& uri, std::string command, Nanos limit, TakeReply take);

struct BlockingQuestion {
    std::string command;  ///< RESP.
    std::function<void(const resp::Value& reply)> take;
};
/// Sends the questions on a new connection. If Sentinels or endpoints lead to the server, `uri`
/// gets its host and port. Returns why some were not answered; otherwise its kind is `none`.
Cause ask_a_server(nodes::NodeUri& uri, const std::vector<BlockingQuestion>& questions,
                   Nanos limit);

}  // namespace quorumlock::cli
