// When a server refuses a command. The checks are in the server's order.
#include <algorithm>
#include <string>

#include <quorumlock/node.h>

#include "tests/sim/redis/cluster_commands.h"
#include "tests/sim/redis/command.h"
#include "tests/sim/redis/errors_said.h"
#include "tests/sim/redis/handlers.h"

namespace quorumlock::sim {

namespace {

constexpr std::string_view kOom = "OOM command not allowed when used memory > 'maxmemory'.";
constexpr std::string_view kNoReplicas = "NOREPLICAS Not enough good replicas to write.";
constexpr std::string_view kReadOnly = "READONLY You can't write against a read only replica.";
constexpr std::string_view kMisconf =
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to "
    "disk. Commands that may modify the data set are disabled, because this instance is configured "
    "to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error "
    "option). Please check the Redis logs for details about the RDB error.";

bool forbidden(const SimRedisState& state, const CommandRow& row) noexcept {
    return (state.no_kill && row.run == run_client_kill) ||
           (state.no_client_list && row.run == run_client_list) ||
           (state.no_info && row.run == run_info) ||
           (state.no_tracking && row.run == run_client_tracking);
}

std::string noperm(const CommandRow& row) {
    return "NOPERM this user has no permissions to run the '" + std::string(row.name) + "' command";
}

/// This user may use locks, but not the mark, or not SET on fencing counters.
bool forbidden_key(const SimRedisState& state, const CommandRow& row, const Words& words) noexcept {
    const auto is_mark = [](std::string_view key) { return key.contains(kMarkKey); };
    if (state.no_mark && std::ranges::any_of(keys_of(row, words), is_mark)) return true;
    return state.no_counters && row.run == run_set &&
           words[1].find(nodes::kCounterPrefix) != std::string_view::npos;
}

constexpr std::string_view kNoKey =
    "NOPERM this user has no permissions to access one of the keys used as arguments";
constexpr std::string_view kNoChannel =
    "NOPERM this user has no permissions to access one of the channels used as arguments";

/// Whether a subscriber may send this command.
bool is_for_subscribers(const CommandRow& row) noexcept {
    return row.run == run_ping || row.run == run_subscribe || row.run == run_unsubscribe ||
           row.run == run_quit || row.run == run_reset;
}

std::string not_for_subscribers(const CommandRow& row) {
    return "ERR Can't execute '" + std::string(row.name) +
           "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
           "context";
}

/// A replica leaves its memory limit to its primary.
bool is_full(const SimRedisState& state) noexcept { return state.out_of_memory && !state.readonly; }

}  // namespace

bool is_younger(const CommandRow& row) noexcept {
    return row.run == run_client_tracking || row.run == run_client_caching;
}

std::string refusal(const RedisCore& server, const Client& client, const CommandRow& row,
                    const Words& words) {
    const SimRedisState& state = server.state;
    const auto is = [&row](unsigned flag) { return (row.flags & flag) != 0; };
    if (!client.authenticated && !state.password.empty() && !is(kNoAuth)) {
        return "NOAUTH Authentication required.";
    }
    if (forbidden(state, row)) return noperm(row);
    if (forbidden_key(state, row, words)) return std::string(kNoKey);
    if (state.no_channels && row.run == run_subscribe) return std::string(kNoChannel);
    if (std::string moved = redirection(server, client, row, words); !moved.empty()) return moved;
    const bool grows = is(kDenyOom) || (state.subscribing_needs_memory && row.run == run_subscribe);
    if (is_full(state) && !state.busy && grows) return std::string(kOom);
    if (state.misconf && (is(kWrite) || row.run == run_ping)) return std::string(kMisconf);
    if (state.no_replicas && is(kWrite)) return std::string(kNoReplicas);
    if (state.readonly && is(kWrite)) return std::string(kReadOnly);
    if (client.is_subscriber() && !is_for_subscribers(row)) return not_for_subscribers(row);
    if (state.readonly && state.stale && !is(kStale)) return std::string(said::kMasterDown);
    if (state.loading && !is(kLoading)) return "LOADING Redis is loading the dataset in memory";
    if (state.busy && !is(kAllowBusy)) {
        return "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN "
               "NOSAVE.";
    }
    return {};
}

std::string_view refusal_in_script(const RedisCore& server, const CommandRow& row,
                                   const Words& words, bool wrote) {
    const SimRedisState& state = server.state;
    const auto is = [&row](unsigned flag) { return (row.flags & flag) != 0; };
    if (is(kNoScript)) return "ERR This Redis command is not allowed from script";
    if (state.readonly && state.stale && !is(kStale)) {
        return "ERR Can not execute the command on a stale replica";
    }
    if (forbidden(state, row)) {
        return "ERR The user executing the script can't run this command or subcommand";
    }
    if (forbidden_key(state, row, words)) {
        return "ERR The user executing the script can't access at least one of the keys mentioned "
               "in the command arguments";
    }
    if (wrote) return {};  // stopping halfway would be worse
    if (is(kWrite) && state.readonly) return kReadOnly;
    if (is(kWrite) && state.misconf) return kMisconf;
    if (is(kWrite) && state.no_replicas) return kNoReplicas;
    if (is(kDenyOom) && is_full(state)) return kOom;
    return {};
}

}  // namespace quorumlock::sim
