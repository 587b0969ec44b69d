// A command: its row in the command table, and a call of it.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "tests/sim/redis/core.h"

namespace quorumlock::sim {

/// A single execution of a command.
struct Call {
    RedisCore& server;
    Client& client;
    int& database;  ///< The client's; in a script, the script's own.
    const Words& words;
    ReplyWriter& reply;

    KeySpace& keys() const { return server.keys(database); }
    Moment moment() const noexcept { return server.moment(client.id); }
};

/// The names are the server's: see COMMAND INFO.
enum CommandFlags : unsigned {
    kWrite = 1U << 0,
    kDenyOom = 1U << 1,
    kNoScript = 1U << 2,
    kLoading = 1U << 3,
    kStale = 1U << 4,
    kNoAuth = 1U << 5,
    kAllowBusy = 1U << 6,
    kReads = 1U << 7,  ///< The server calls it "readonly". Tracking remembers its keys.
};

/// Which words of a command are keys, for tracking.
enum class KeyWords : std::uint8_t {
    none,
    first,    ///< The word after the command's name.
    all,      ///< All words after the command's name.
    counted,  ///< The third word is the number of keys, which follow it.
};

struct CommandRow {
    /// In lower case. A subcommand is "client|id", and "client" has its own row.
    std::string_view name;
    /// The number of words; negative: at least that many.
    int arity;
    unsigned flags;
    void (*run)(Call& call);
    KeyWords keys = KeyWords::none;
    bool has_subcommands = false;

    bool takes(std::size_t words) const noexcept {
        return arity > 0 ? words == static_cast<std::size_t>(arity)
                         : words >= static_cast<std::size_t>(-arity);
    }
};

std::span<const CommandRow> command_table() noexcept;

/// The keys among the words of an executed command.
std::span<const std::string_view> keys_of(const CommandRow& row, const Words& words) noexcept;

/// Null if there is no such command.
const CommandRow* find_command(const Words& words) noexcept;
/// Likewise, but it also knows the server's ConditionalDelete.
const CommandRow* find_command(const SimRedisState& state, const Words& words) noexcept;
/// Whether SimRedisState::old removes this command.
bool is_younger(const CommandRow& row) noexcept;
/// The error for a command that find_command() does not know.
std::string unknown_command(const Words& words);

/// The server's error if the client may not execute the command now, or an empty text.
std::string refusal(const RedisCore& server, const Client& client, const CommandRow& row,
                    const Words& words);
/// The same for a command in a script. `wrote`: the script has already written something.
std::string_view refusal_in_script(const RedisCore& server, const CommandRow& row,
                                   const Words& words, bool wrote);

}  // namespace quorumlock::sim
