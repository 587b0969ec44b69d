// The mark: a permanent key on each server, in which clients tell each other whether that process
// may have lost locks. This is its text, and what a client must change in it. A client replaces
// only the text that it has read, so all decisions about one server have one order. No I/O. Rules
// G10 to G12.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <quorumlock/time.h>

namespace quorumlock::protocol {

/// A running client reconnects within 1.75 s, even behind HAProxy.
inline constexpr Nanos kProbation = std::chrono::seconds(2);

/// The data of one server process. A promotion gives the same process other data.
struct ServerData {
    std::string run_id;
    std::string history;  ///< Its master_replid if it has a master_replid2. Otherwise empty.

    /// A server forgets its history when its backlog expires, so a missing one matches any.
    bool is_named_in(const ServerData& mark) const {
        return run_id == mark.run_id && (history.empty() || history == mark.history);
    }
    bool operator==(const ServerData&) const = default;
};

/// All times are those of the server's wall clock, since 1970.
struct ServerMark {
    enum class State : std::uint8_t {
        probation,  ///< It seems new, but a client that knows better may still come.
        open,
        restart,   ///< It may have lost locks.
        failover,  ///< Likewise, and its former primary may have granted more for a while.
    };

    struct Loss {
        State state = State::restart;
        std::chrono::milliseconds since{0};
        bool operator==(const Loss&) const = default;
    };

    ServerData server;
    State state = State::probation;
    std::chrono::milliseconds since{0};
    bool granted = false;  ///< It may have granted a lock since it lost the others.
    bool lossy = false;    ///< Something contradicts that it has kept all locks.
    /// When an operator stated that it has kept them.
    std::optional<std::chrono::milliseconds> ended{};
    /// After a failover: the run_id in the former primary's mark. Empty if that has not survived.
    std::string former{};
    /// Unless it shows one: a loss whose quarantine is over for one client, but perhaps not for
    /// another that has a larger max_ttl.
    std::optional<Loss> earlier{};

    /// nullopt if the text is not a mark.
    static std::optional<ServerMark> parse(std::string_view text);
    std::string text() const;

    bool shows_loss() const noexcept { return state >= State::restart; }
    /// When its quarantine ends by itself. `span`: the length of one after a restart.
    Nanos quarantine_end(Nanos span) const noexcept;
    bool operator==(const ServerMark&) const = default;
};

/// What a server remembers beside its keys, for the case that its mark goes missing.
enum class Memo : std::uint8_t {
    none,
    lost,  ///< A client has quarantined this data.
    over,  ///< This data has had its probation or its quarantine.
};

/// What a client knows when it has connected to a server.
struct Sighting {
    /// The server that this client used before, in the place of this one.
    struct Predecessor {
        std::string run_id{};  ///< Empty for another member of a cluster.
        Nanos seen{0};         ///< When it last showed that it grants locks.
    };
    /// What the server says about the connections of its replicas.
    struct Replicas {
        bool are_hidden = false;
        Nanos oldest{0};
    };

    ServerData server;
    Nanos now{0};
    Nanos started{0};
    Nanos span{0};  ///< The length of a quarantine after a restart.
    bool was_replica = false;
    bool in_cluster = false;  ///< A member does not get the mark of its former primary.
    std::optional<Predecessor> predecessor{};
    bool has_waited = false;  ///< This client has waited for the probation of this process.
    bool goes_ahead = false;  ///< A caller cannot wait for it.
    // These cost round trips, so they are empty until next_mark() needs them.
    std::optional<bool> has_served{};  ///< Its owner has exempted it from the probation.
    std::optional<bool> has_lost{};    ///< It has the memo `lost`.
    std::optional<bool> is_over{};     ///< It has the memo `over`, or is a new shard.
    std::optional<Replicas> replicas{};
};

/// What a client remembers of the mark of the server that has its vote.
struct OwnMark {
    ServerMark mark;
    bool is_stored = false;  ///< False: the server has not accepted it yet.
};

struct MarkDecision {
    enum class Need : std::uint8_t { nothing, has_served, has_lost, is_over, replicas };
    Need need = Need::nothing;
    ServerMark mark{};  ///< Valid if nothing is needed.
    /// A client may go on only if the server stores the mark. Otherwise one could grant a lock
    /// while another restores it.
    bool must_be_stored = false;
};

/// The mark that the server must have after a handshake. `stored`: the one that it has, perhaps of
/// another process. `own`: from an earlier connection.
MarkDecision next_mark(const std::optional<ServerMark>& stored, const std::optional<OwnMark>& own,
                       const Sighting& seen);
/// Adds what this client knows to the stored mark of the same server.
ServerMark merged(ServerMark stored, const OwnMark& own);
/// The memo that a client leaves when it reads or writes this mark.
Memo memo_for(const ServerMark& mark, bool is_quarantined);
/// The mark after an operator has stated that nothing was lost.
ServerMark ended_at(ServerMark mark, Nanos now);

}  // namespace quorumlock::protocol
