#include "lib/nodes/redis/connecting/mark_commands.h"

#include <algorithm>
#include <format>

#include "lib/nodes/redis/database_pin.h"
#include "lib/nodes/redis/redis_scripts.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

namespace {

std::string mark_script_with(std::string_view memo) {
    return std::format("{}{}", kServerMarkScript, memo);
}

}  // namespace

std::string memo_text(protocol::Memo memo, const protocol::ServerData& server) {
    if (memo == protocol::Memo::none) return {};
    std::string text = std::format("-- {} {} {}", server.run_id, server.history,
                                   memo == protocol::Memo::lost ? "lost" : "over");
    // A server's own words must not end the comment.
    std::ranges::replace_if(
        text, [](unsigned char c) { return c < ' '; }, '_');
    return text;
}

std::string mark_swap_command(std::string_view key, std::string_view stored,
                              std::string_view wanted, std::string_view memo) {
    return resp::command({"EVAL", mark_script_with(memo), "1", key, stored, wanted});
}

std::string memo_digest_command(std::string_view key, std::string_view memo,
                                std::optional<int> pinned) {
    const std::string pin =
        pinned ? std::format("{}{}{}", kBeforeDatabase, *pinned, kAfterDatabase) : "";
    // A proxy chooses the server by the first argument.
    return resp::command({"EVAL", kDigestScript, "0", key, pin + mark_script_with(memo)});
}

std::string memo_probe_command(std::string_view key, std::string_view digest) {
    return resp::command({"EVALSHA", digest, "1", key, "", ""});
}

}  // namespace quorumlock::nodes
