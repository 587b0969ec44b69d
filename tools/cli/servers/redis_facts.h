// What a checkup has found out about one Redis server.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/cause.h>
#include <quorumlock/server_identity.h>
#include <quorumlock/time.h>

#include "lib/env/tls.h"
#include "lib/protocol/server_mark.h"

namespace quorumlock::nodes {

/// The commands that our clients send. Each is tried in a way that makes the server check the
/// user's rights and then finds nothing to do. The only exception is a key of the checkup's own,
/// which lasts a second.
enum class Right : std::uint8_t {
    ping,
    set,
    get,
    incr,
    del,
    pttl,
    pexpire,
    evalsha,
    script_load,
    eval,
    time,
    info,
    client_id,
    client_kill,
    client_setname,
    client_tracking,
    client_caching,
    subscribe,
    getex,
    zadd,
    zrem,
    zrange,
    zremrangebyscore,
};
inline constexpr std::size_t kRights = 23;
/// In the form that ACL SETUSER takes: "+script|load".
std::string_view right_name(Right right) noexcept;

/// Part of the error for a command that no script may call.
inline constexpr std::string_view kNotFromScripts = "not allowed from script";

inline constexpr const char* kOneServerPerProxy =
    "connect directly, or give each server its own proxy address";

/// `no_id`: the error reply to CLIENT ID, if any. `info` is empty if it was refused.
bool seems_behind_proxy(std::string_view no_id, std::string_view info);

/// The value of a setting in milliseconds. nullopt: it is not a number from 0 to 49 days.
std::optional<Nanos> timeout_in(std::string_view setting);

/// The server's clock, compared with ours.
struct ClockSample {
    Nanos ahead{0};  ///< Ahead of this machine's wall clock, in the middle of the round trip.
    Nanos off{0};    ///< The largest possible error: half the round trip.
    Instant at{};    ///< On this machine's BOOTTIME.
};

/// A key that SCAN has found and that should not be there.
struct OddKey {
    std::string name;
    std::int64_t pttl = -1;  ///< ms; -1: it never expires.
};

/// A replica, as its primary's INFO describes it.
struct ListedReplica {
    std::string host;  ///< A provider may hide it, and the port.
    std::uint16_t port = 0;
    bool online = true;  ///< False: its full sync has not ended.
};

struct RedisFacts {
    Cause failed;  ///< Unless its kind is none: the server was not reached, or refuses us.
    bool out_of_files = false;    ///< When it failed, this process could not open another file.
    bool wrong_password = false;  ///< It failed with the error code WRONGPASS.
    bool unfinished_failover = false;  ///< It failed while an endpoint was in a FAILOVER.
    std::string address;  ///< What it connected to: numeric, or a path; empty: nothing.
    /// rediss: see env::TlsServer::certificates().
    std::vector<env::TlsCertificate> certificates;
    Nanos round_trip{0};
    Instant asked{};   ///< When INFO was asked.
    std::string info;  ///< The whole INFO reply; empty: refused.
    /// From CONFIG GET, which few users may run; nullopt: refused.
    std::optional<std::string> appendfsync;
    std::optional<std::string> save;  ///< The same: when it writes snapshots. Empty: never.
    /// The same: min-replicas-to-write, and min-replicas-max-lag in seconds.
    std::optional<std::int64_t> min_replicas, max_lag;
    /// This user cannot change those settings with CONFIG SET.
    bool config_refused = false;
    /// It does not know CONFIG by that name, or by any name. Neither depends on the user.
    bool config_unknown = false, config_removed = false;
    bool never_fails_over = false;      ///< It has cluster-replica-no-failover.
    std::optional<Nanos> node_timeout;  ///< Its cluster-node-timeout. nullopt: not known.
    /// How many Sentinels watch it. nullopt: PUBSUB NUMSUB is refused.
    std::optional<std::int64_t> sentinels;
    std::string user = "default";  ///< The ACL user that has asked. Empty: not known.
    /// For each Right: why it was refused, in the server's words; empty: it is allowed.
    std::array<std::string, kRights> refused;
    /// Why the counters' keys are refused. With CheckupOptions::resource: the key of its counter.
    std::string counter_refused;
    std::string channel_refused;      ///< The same for the channel of the wake-ups.
    std::string resource_refused;     ///< The same for CheckupOptions::resource.
    std::string place_refused;        ///< The same for the places of a semaphore of that name.
    std::string place_note_refused;   ///< The same for the notes of their holders.
    std::string line_refused;         ///< The same for the line of its waiters, or of any lock.
    std::string record_refused;       ///< The same for the restart records, if no lock is named.
    std::string mark_refused;         ///< The same for the server's mark.
    std::string client_list_refused;  ///< The same for CLIENT LIST, which needs no key.
    std::string select_refused;       ///< The same for the URI's database.
    Cause long_keys;                  ///< Why the keys were too long to be scanned.
    Cause scripts_refused;            ///< The error of a server without Lua.
    Cause writes_refused;             ///< OOM, MISCONF and the like: no lock is granted.
    /// writes_refused applies to reads too, as LOADING does, so the other facts are incomplete.
    bool refuses_all = false;
    bool resource_foreign = false;  ///< Another program uses the key of CheckupOptions::resource.
    int database = 0;               ///< That of the URI.
    /// Whether a script may select the URI's database. nullopt: that is database 0.
    std::optional<bool> scripts_select;
    bool scripts_lack_time = false;  ///< The server has TIME, but no script may call it.
    std::optional<ClockSample> first_clock, last_clock;
    std::size_t scanned = 0;     ///< Keys that were checked.
    bool scan_complete = false;  ///< All keys were checked.
    std::string scan_refused;
    std::vector<OddKey> odd_keys;
    std::vector<RecordEntry> record;  ///< The restart record.
    std::optional<std::string> mark;  ///< The text of its mark. Empty: none. nullopt: not read.
    std::optional<Nanos> wall;        ///< Its clock at `asked`, since 1970.
    Nanos oldest_replica{0};          ///< The age of that connection.
    bool has_served_probation = false;
    bool has_memo_lost = false, has_memo_over = false;  ///< Only without a mark of its own.
    bool never_replicated = false;  ///< Its statistics show that it was never a replica.
    std::size_t primaries = 0;  ///< How many were seen behind its name or address. 0: not known.
    /// Behind a proxy: the run_ids of the servers that scripts for various keys have reached.
    std::set<std::string> shards;

    /// A field of INFO. Empty if the server did not report it.
    std::string_view field(std::string_view key) const;
    /// The same as a number of at least 0.
    std::optional<std::int64_t> count(std::string_view key) const;
    std::optional<std::int64_t> uptime_s() const;
    /// Empty if the server reports none, or one that all servers of its kind share.
    std::string_view run_id() const;
    /// Unlike connected_slaves, this has each replica once, and no other reader of the data.
    /// A replica without a port still has a copy, but no other server can follow it.
    std::vector<ListedReplica> replicas(bool also_without_port = false) const;
    /// Whether it writes its keys to a disk. nullopt: not known.
    std::optional<bool> saves_data() const;
    /// Why this is not a plain server, but a Sentinel or a member of a cluster. Empty if it is.
    std::string wrong_mode(bool tls) const;
    protocol::ServerData data() const;
    bool too_old() const;
    bool behind_proxy() const;
    bool is_replica() const;
    /// It was a replica, or has loaded the file of a server that took part in replication.
    bool has_history() const;
    /// nullopt if its mark is missing, or names another process or history.
    std::optional<protocol::ServerMark> own_mark() const;
    /// The mark that a program would leave if it started now. nullopt: it would use none. `span`:
    /// the length of a quarantine after a restart.
    std::optional<protocol::ServerMark> expected_mark(Nanos span) const;
    /// What that mark says, by this machine's clock.
    std::optional<ServerLoss> expected_loss(Nanos span) const;
};

/// The key of the fencing counter of `resource`.
std::string counter_of(std::string_view resource);
/// The key with which those of a lock's line and notes begin.
std::string writer_of(std::string_view resource);

}  // namespace quorumlock::nodes
