#include <algorithm>
#include <format>
#include <string>

#include "tests/sim/redis/errors_said.h"
#include "tests/sim/redis/handlers.h"

namespace quorumlock::sim {

namespace {

struct KillFilter {
    ClientId id = 0;  ///< 0: all
    bool skip_me = true;
};

/// Reads the filters that this server knows: ID and SKIPME. Returns the error, or an empty text.
std::string_view read_filter(const Words& words, KillFilter& filter) {
    for (std::size_t i = 2; i < words.size(); i += 2) {
        if (i + 1 == words.size()) return said::kSyntax;
        if (is_word(words[i], "id")) {
            const auto id = whole_number(words[i + 1]);
            if (!id || *id < 1) return "ERR client-id should be greater than 0";
            filter.id = *id;
        } else if (is_word(words[i], "skipme")) {
            filter.skip_me = is_word(words[i + 1], "yes");
            if (!filter.skip_me && !is_word(words[i + 1], "no")) return said::kSyntax;
        } else {
            return said::kSyntax;
        }
    }
    return {};
}

}  // namespace

void run_client_id(Call& call) { call.reply.integer(call.client.id); }

void run_client_setname(Call& call) {
    const std::string_view name = call.words[2];
    if (std::any_of(name.begin(), name.end(), [](char c) { return c < '!' || c > '~'; })) {
        return call.reply.error(
            "ERR Client names cannot contain spaces, newlines or special characters.");
    }
    call.client.name = name;
    call.reply.ok();
}

void run_client_getname(Call& call) {
    if (call.client.name.empty()) return call.reply.null();
    call.reply.bulk(call.client.name);
}

/// Lists only replicas, and of each only its first fields.
void run_client_list(Call& call) {
    constexpr WallMicros kSecond = 1'000'000;
    const Words& words = call.words;
    if (words.size() != 4 || !is_word(words[2], "type") || !is_word(words[3], "replica"))
        return call.reply.error(said::kSyntax);
    const SimRedisState& state = call.server.state;
    const WallMicros now = call.server.now();
    const std::int64_t age = now / kSecond - state.replicas_since.value_or(now) / kSecond;
    std::string text;
    for (int replica = 0; replica < state.replicas; ++replica) {
        text += std::format(
            "id={0} addr=127.0.0.1:{0} laddr=127.0.0.1:6379 fd=8 name= age={1} idle=0 flags=S\n",
            50'000 + replica, age);
    }
    call.reply.bulk(text);
}

void run_client_kill(Call& call) {
    // The form with an address. No client has one here.
    if (call.words.size() == 3) return call.reply.error("ERR No such client");
    KillFilter filter;
    const std::string_view error = read_filter(call.words, filter);
    if (!error.empty()) return call.reply.error(error);
    const ClientId me = call.client.id;
    std::int64_t killed = 0;
    bool me_too = false;
    for (const ClientId id : call.server.clients.open()) {
        if (filter.id != 0 && id != filter.id) continue;
        if (id == me && filter.skip_me) continue;
        ++killed;
        if (id == me) {
            me_too = true;
        } else {
            call.server.clients.kill(id);
        }
    }
    call.reply.integer(killed);
    if (me_too) call.client.closing = true;
}

}  // namespace quorumlock::sim
