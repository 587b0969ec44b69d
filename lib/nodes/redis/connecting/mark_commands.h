// The commands for a server's mark and its memos. A memo is a comment in the script that replaces
// the mark, so the server's script cache keeps it when the key is gone. Rule G10.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/protocol/server_mark.h"

namespace quorumlock::nodes {

/// It names the process, because Redis 6 passes its scripts on to files and replicas.
std::string memo_text(protocol::Memo memo, const protocol::ServerData& server);

/// Replaces the text `stored` by `wanted`, and replies with what the key has then.
std::string mark_swap_command(std::string_view key, std::string_view stored,
                              std::string_view wanted, std::string_view memo = {});
/// Replies with the digest for memo_probe_command(). The server computes it, because OpenSSL would
/// read files on the loop. `pinned`: the database that the scripts select, if any (rule G9).
std::string memo_digest_command(std::string_view key, std::string_view memo,
                                std::optional<int> pinned = {});
/// Replies with a text if the server has the memo, and otherwise with NOSCRIPT.
std::string memo_probe_command(std::string_view key, std::string_view digest);

}  // namespace quorumlock::nodes
