// The commands that a node sends to maintain its connection. They have no read(), because the node
// handles their replies itself.
#pragma once

#include <cstdint>
#include <string_view>

#include "lib/nodes/redis/requests/request_parts.h"

namespace quorumlock::nodes::requests {

struct Ping {
    static void encode(Wire& wire) { wire.command("PING"); }
};

/// Logs in with a new password. Rule N20.
struct LogIn {
    std::string_view command;  ///< Valid until it is encoded.
    void encode(Wire& wire) const { wire.encoded(command); }
};

/// The next command is for a slot that this cluster member is importing.
struct Asking {
    static void encode(Wire& wire) { wire.command("ASKING"); }
};

/// Asks a cluster member for the slot map. Rule N23.
struct Slots {
    class Events {
      public:
        virtual void on_slots(int member, const resp::Value& reply) = 0;

      protected:
        ~Events() = default;
    };
    Events* to = nullptr;
    static void encode(Wire& wire) { wire.command("CLUSTER", "SLOTS"); }
};

/// Was the server a replica in the meantime? Rules G1 and N12.
struct History {
    bool full = false;
    void encode(Wire& wire) const {
        if (full) return wire.command("INFO");
        wire.command("INFO", "replication");
    }
};

/// Is this still the process that the handshake has identified? Rule G9.
struct Identify {
    bool with_evictions = false;  ///< Redis 6.2 takes one section, or all.
    void encode(Wire& wire) const {
        if (with_evictions) return wire.command("INFO");
        wire.command("INFO", "server");
    }
};

/// Identify or History in a script. A plain INFO costs Envoy as much as 30 other commands. Rule G9.
struct ScriptedInfo {
    std::string_view key;        ///< That of the vote. Valid until it is encoded.
    std::string_view section{};  ///< That of History, as a literal. Empty: this is an Identify.
    bool repeated = false;       ///< The first reply was from another process.
    void encode(Wire& wire) const {
        if (section.empty()) return wire.command("EVAL", kInfoScript, "0", key);
        wire.command("EVAL", kInfoScript, "0", key, section);
    }
};

/// Updates the restart record. Rules G3 and G4.
struct UpdateRecord {
    std::string_view command;  ///< See record_text.h. Valid until it is encoded.
    void encode(Wire& wire) const { wire.encoded(command); }
};

/// Reads the server's mark, and writes what the node knows. Rules G10 to G12.
struct ExchangeMark {
    std::string_view command;  ///< See kept_mark.h. Valid until it is encoded.
    void encode(Wire& wire) const { wire.encoded(command); }
};

/// Can a lock be released without a script? Rule R5.
struct FindDeletion {
    std::string_view resource;  ///< Valid until it is encoded.
    void encode(Wire& wire) const { wire.command("EVAL", kFindDeleteScript, "0", resource); }
};

/// Reads a key only to subscribe to it. That is the member's bell, an absent key that the line
/// touches to wake the member (rule U3). If `member` is empty, it is the key in `line`.
struct TrackBell {
    std::string_view line, member;  ///< Valid until it is encoded.
    void encode(Wire& wire) const {
        if (member.empty()) return wire.command("PTTL", line);
        wire.command("GET", wire.bell_of(line, member));
    }
};

/// Subscribes to what the next command reads. Rule W1.
struct Caching {
    static void encode(Wire& wire) { wire.command("CLIENT", "CACHING", "YES"); }
};

/// Directs the notifications to the second connection.
struct Tracking {
    std::int64_t client_id = 0;
    void encode(Wire& wire) const {
        wire.command("CLIENT", "TRACKING", "ON", "REDIRECT", resp::Decimal(client_id).view(),
                     "OPTIN");
    }
};

}  // namespace quorumlock::nodes::requests
