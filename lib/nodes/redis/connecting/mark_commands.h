// The commands for a server's mark and its memos. A memo is a comment in the script that replaces
// the mark, so the server's script cache keeps it when the key is gone. Rule G10.
#pragma once

#include <string>
#include <string_view>

#include <quorumlock/time.h>

#include "lib/protocol/server_mark.h"

namespace quorumlock::nodes {

/// `span`: the length of this client's quarantine after a restart.
std::string memo_text(protocol::Memo memo, const protocol::ServerData& server, Nanos span);

/// Replaces the text `stored` by `wanted`, and replies with what the key has then.
std::string mark_swap_command(std::string_view key, std::string_view stored,
                              std::string_view wanted, std::string_view memo = {});
/// Replies with the digest for memo_probe_command(). The server computes it, because OpenSSL would
/// read files on the loop.
std::string memo_digest_command(std::string_view key, std::string_view memo);
/// Replies with a text if the server has the memo, and otherwise with NOSCRIPT.
std::string memo_probe_command(std::string_view key, std::string_view digest);

}  // namespace quorumlock::nodes
