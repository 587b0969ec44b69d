// What a server's error reply means for a vote. Rule N4.
#pragma once

#include <cstdint>
#include <string_view>

#include <quorumlock/cause.h>

#include "lib/base/text.h"

namespace quorumlock::nodes {

enum class ServerError : std::uint8_t {
    noscript,
    noauth,
    noperm,
    bad_credentials,  ///< WRONGPASS and its older forms.
    denied,           ///< Protected mode.
    loading,
    busy,
    max_clients,
    masterdown,
    no_space,     ///< OOM, MISCONF
    no_replicas,  ///< Fewer than min-replicas-to-write
    readonly,
    moved,    ///< MOVED, ASK
    cluster,  ///< CLUSTERDOWN and the like
    wrongtype,
    execabort,
    clock,  ///< Raised by our own script: rule F5.
    unknown_command,
    database,
    other,
};

struct ErrorMeaning {
    ServerError what = ServerError::other;
    CauseClass kind = CauseClass::broken;
    /// Rule N4: raised before anything was written, so the command was certainly not applied.
    bool not_applied = false;
    std::string_view advice{};      ///< What to do about it. May be empty.
    bool may_concern_time = false;  ///< It refuses a command in a script, which may be TIME.

    /// This user may not run the command, or the server does not have it.
    bool forbidden() const noexcept {
        return what == ServerError::noperm || what == ServerError::unknown_command;
    }
    bool is_replica() const noexcept {
        return what == ServerError::readonly || what == ServerError::masterdown;
    }
};

/// `text`: the error reply without its leading '-'.
const ErrorMeaning& classify(std::string_view text) noexcept;

/// The server is loading or running a script, or its proxy cannot reach it. That passes by itself,
/// and the connection stays usable.
bool is_unavailable(std::string_view text) noexcept;

/// What an ACL has refused.
enum class Denied : std::uint8_t { nothing, command, key, channel, database, other };
/// `nothing` for any reply that is not ServerError::noperm.
Denied denied_by(std::string_view text) noexcept;

/// The server's message, followed by our advice. Arguments that the server repeats are cut off,
/// because they may contain a password or a token. The message is one line of at most 500 bytes.
/// `is_uris_database`: false if we have selected another database than that of the URI.
Cause cause_of(std::string_view text, bool is_uris_database = true);

inline constexpr std::string_view kNoLua = "ERR Could not find scripting engine";  // Valkey 9.1

/// An error reply, decoded.
struct Refusal {
    Cause cause{};
    ServerError code = ServerError::other;
    /// MOVED and ASK: the server to ask instead. An empty host is that of the server that replied.
    /// Port 0: the reply names no server.
    HostAndPort target{};
    bool for_good = false;  ///< MOVED: the target has the slot. ASK: the slot is moving there.
};
Refusal refusal_of(std::string_view text);

/// printable() text of at most 500 bytes.
std::string one_line(std::string_view text);
/// The same for the text of a cause. If that cuts it, its advice is no longer a separate part.
Cause one_line(const Cause& cause);

}  // namespace quorumlock::nodes
