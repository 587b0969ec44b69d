// Who the server is: the first commands on a new connection, sent in one write, and what their
// replies mean. No writing command is sent before these replies have arrived. Rules N1 and G1.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/cause.h>
#include <quorumlock/node.h>

#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/cluster/cluster_ids.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/resp/reader.h"

namespace quorumlock::nodes {

/// Returns the value of `key:value`, or an empty text if it is missing.
std::string_view info_field(std::string_view info, std::string_view key);
/// Returns the value as an integer, or `otherwise` if it is not a number of at least 0.
std::int64_t info_number(std::string_view info, std::string_view key, std::int64_t otherwise);

/// INFO server: the id of this process, or an empty text. Every ElastiCache Serverless cache
/// reports "0", which identifies nothing.
std::string_view run_id_in(std::string_view info);

/// INFO server: for how long the server has run, or -1 if it does not say. It counts by its wall
/// clock, so it says less than 0 after that was set back; this returns 0 then.
std::int64_t uptime_seconds(std::string_view info);

/// INFO replication: was this process a replica, or has it loaded the file of a server that took
/// part in replication? The server forgets it repl-backlog-ttl (an hour by default) after its last
/// replica has left.
bool was_replica(std::string_view info);

/// INFO stats commandstats: this process has received nothing from a primary, and nobody has
/// changed its role. CONFIG RESETSTAT makes it look so too. Rule G8.
bool never_replicated(std::string_view info);

/// INFO replication and stats: how often a replica has left this server, also one that connected
/// since the last INFO. Null: the stats are missing.
std::optional<std::int64_t> replica_departures(std::string_view info);

/// `info`: INFO replication.
bool is_replica_now(std::string_view info);

/// Takes INFO server and replication.
bool is_cluster_member(std::string_view info);

/// INFO server and replication: an error message if this is a Sentinel or a member of a cluster,
/// with the form of the URI that would work. Empty: it is a plain server.
std::string wrong_mode(std::string_view info, bool tls, int database);

/// Returns true from 6.0 on, which the scripts need, and if the version cannot be read.
bool new_enough(std::string_view version);
/// Such a server lacks GETEX, SET PXAT, ZADD GT, and its clock in INFO.
bool is_before_6_2(std::string_view version);

/// The reply to TIME in microseconds, or 0.
std::int64_t time_in(const resp::Value& reply);

/// What the handshake has read. FormerServer::compare() makes a ServerIdentity of it.
struct ServerInfo {
    std::string version;         ///< Empty: INFO is refused.
    std::string role;            ///< Likewise.
    std::string run_id;          ///< Likewise.
    std::int64_t client_id = 0;  ///< Of this connection. 0: not known, so it cannot be killed.
    std::string replication_id;  ///< Changes with a promotion or a first replica. Empty: not known.
    std::string former_replication_id;  ///< Its master_replid2: that of its former primary.
    bool in_cluster = false;            ///< See is_cluster_member().
    ClusterIds map{};                   ///< From its own slot map.
    bool has_known_owners = false;  ///< Its slot map has no owner that the node's last map lacks.
    bool shows_promotions = false;  ///< It reports master_replid and master_replid2.
    bool has_history = false;       ///< See was_replica().
    bool was_replica = false;  ///< Likewise, unless rule G8 has found that it only loaded a file.
    /// Where the backlog begins, relative to the end of that history. Negative also without one.
    std::int64_t backlog_start = -1;
    std::optional<Instant> promotion_seen{};   ///< When a client first saw it promoted. Rule F11.
    std::int64_t replicas = 0;                 ///< How many are connected to it.
    std::optional<std::int64_t> departures{};  ///< See replica_departures().
    std::int64_t uptime_s = -1;   ///< In whole seconds, may be one too many. -1: not known.
    std::int64_t wall_us = 0;     ///< Its wall clock. 0: not known.
    std::string eviction_policy;  ///< Empty: not known.
    bool has_maxmemory = false;
    bool loads_scripts = true;            ///< False: SCRIPT LOAD is refused, so scripts go by EVAL.
    bool before_6_2 = false;              ///< See is_before_6_2().
    bool deletes_if_equal = false;        ///< By its version, it has DELEX or DELIFEQ.
    bool may_be_pooled = false;           ///< A proxy may share its connection to the server.
    bool pins_database = false;           ///< So each command selects the database in a script.
    std::optional<std::string> record{};  ///< The restart record. Null: it cannot be read.
    std::string mark;                     ///< The text of its mark. Empty: it has none.
    std::string mark_error;               ///< The reply if the mark could not be read.
    std::string note;                     ///< A problem that does not keep the server from voting.
};

/// Names the first missing INFO field of those that show a restart or a promotion. Rule G6.
std::string_view hidden_fields(const ServerInfo& server) noexcept;

/// Its policy lets it evict a lock when its memory is full.
inline bool may_evict(const ServerInfo& server) noexcept {
    return !server.eviction_policy.empty() && server.eviction_policy != "noeviction";
}

/// Appends the AUTH command. Without a password, it appends nothing and returns false.
bool append_auth(std::string& to, const NodeUri& uri, std::string_view password);

class RedisHandshake {
  public:
    enum class Progress : std::uint8_t { more, done, failed };

    /// Starts again, and returns the bytes to send. Without a password there is no AUTH.
    std::string begin(const NodeUri& uri, std::string_view password, const std::string& client_name,
                      std::string_view record_key = {}, std::string_view mark_key = {});
    /// From now on, the server must be a member of this cluster. `ids` must outlive the handshake.
    void expect_cluster(const ClusterIds& ids) noexcept { cluster_ = &ids; }
    /// Call it for each reply, in order. After `failed`, cause() is the reason, in one line without
    /// secrets.
    Progress on_reply(const resp::Value& reply);

    const ServerInfo& server() const noexcept { return server_; }
    const Cause& cause() const noexcept { return cause_; }
    /// No reply has arrived yet.
    bool unanswered() const noexcept { return next_ == 0; }
    std::size_t replies_due() const noexcept { return parts_.size() - next_; }
    bool awaits_slots() const noexcept { return replies_due() > 0 && parts_[next_] == Part::slots; }

  private:
    enum class Part : std::uint8_t {
        auth,
        select,
        set_name,
        client_id,
        info_server,
        info_replication,
        info_memory,
        load_script,
        slots,
        record,
        mark,
    };

    static std::string command_of(Part part);
    void take_key(Part part, const resp::Value& reply);
    bool take(Part part, const resp::Value& reply);
    bool take_error(Part part, std::string_view text);
    bool take_slots(const resp::Value& reply);
    bool take_server(std::string_view info);
    bool take_replication(std::string_view info);
    bool has_right_mode(std::string_view info);
    bool fail(Cause cause);

    bool in_cluster_ = false;
    const ClusterIds* cluster_ = nullptr;
    bool tls_ = false;            ///< For messages.
    int database_ = 0;            ///< Likewise.
    std::string server_section_;  ///< The reply to INFO server.
    std::vector<Part> parts_;
    std::size_t next_ = 0;
    ServerInfo server_;
    Cause cause_;
    bool noted_refused_info_ = false;
};

/// Remembers the server that a node was connected to before. A comparison with the current server
/// shows a restart, a promotion, or an address that has moved. Rule G1.
class FormerServer {
  public:
    /// `promoted_at`: the server was a replica, and was promoted at this instant or earlier.
    /// `promotions_are_dated`: promotions are recorded, so an older one would be known.
    ServerIdentity compare(const ServerInfo& server, std::optional<Instant> promoted_at,
                           bool promotions_are_dated, Instant now) const;
    /// Returns true if the server's history may be that of a file that it has loaded. Rule G8.
    bool may_have_only_restarted(const ServerInfo& server, Instant now) const;
    /// Returns true if the run_ids of both servers are known.
    bool comparable(const ServerInfo& server) const noexcept {
        return !run_id_.empty() && !server.run_id.empty();
    }
    /// Returns true if the run_id of the former server is known.
    bool known() const noexcept { return !run_id_.empty(); }
    const std::string& run_id() const noexcept { return run_id_; }

    /// Remembers `server` for later comparisons.
    void admit(const ServerInfo& server);
    /// The server at this address is a replica. If it is promoted later, it has the data of another
    /// server.
    void note_replica(const ServerInfo& server) { replica_run_id_ = server.run_id; }
    /// The connection has ended. The server was there until then.
    void note_end(Instant last_heard) noexcept { until_ = last_heard; }
    /// Changes with a promotion, and when a server gets its first replica.
    const std::string& replication_id() const noexcept { return replication_id_; }
    void set_replication_id(std::string_view id) { replication_id_.assign(id); }

  private:
    bool was_replica_here(const ServerInfo& server) const noexcept {
        return !server.run_id.empty() && server.run_id == replica_run_id_;
    }

    std::string run_id_, replication_id_;
    Instant until_{};
    std::string replica_run_id_;
};

}  // namespace quorumlock::nodes
