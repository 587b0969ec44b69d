// What a member of a Redis Cluster replies that a single server does not.
#pragma once

#include <string>

#include "tests/sim/redis/command.h"

namespace quorumlock::sim {

/// Answers ASKING and CLUSTER SLOTS. Returns false for any other command.
bool answer_as_member(const ClusterView& view, Client& client, const Words& words,
                      ReplyWriter& reply);

/// Returns the error for a command whose keys this member does not serve now, such as MOVED. It is
/// empty if the member serves them, or if the server is not in a cluster.
std::string redirection(const RedisCore& server, const Client& client, const CommandRow& row,
                        const Words& words);

}  // namespace quorumlock::sim
