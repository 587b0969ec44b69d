// A simulated Redis server. It speaks RESP, keeps strings with PX expiry by its own wall clock, and
// runs the project's own Lua scripts. It can be put into every state in which a server refuses
// commands. It has no clock, no socket and no randomness of its own: the caller passes the time and
// the bytes.
//
// tests/sim/truth compares it with a real Redis 7.0 byte for byte, and with later ones except for
// their wording. These are not simulated, and are refused: transactions, PUBLISH, tracking of
// prefixes (BCAST), RESP3, inline commands, and in scripts shebang lines, random numbers, and the
// libraries cjson, cmsgpack, struct and bit.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/redis/cluster_view.h"
#include "tests/sim/redis/key_table.h"

namespace quorumlock::sim {

/// A connection's number, as CLIENT ID returns it. Each server process starts at 1.
using ClientId = std::int64_t;
/// Microseconds on this server's own wall clock, which PX and TIME use.
using WallMicros = std::int64_t;

/// No expiry.
constexpr WallMicros kNoExpiry = std::numeric_limits<WallMicros>::max();

/// The key of a server's mark, without a prefix and without a cluster's additions (rule G10).
inline constexpr std::string_view kMarkKey = "quorumlock:restarts:mark";

/// Why a key went away.
enum class Gone : std::uint8_t { deleted, expired, overwritten, flushed, crashed };

/// Reports changes to checkers and timelines as they happen, in the middle of a command. Does not
/// distinguish databases. A list (see plant_list) has an empty value. `by` is 0 if no client made
/// the change. Expired keys are noticed only when they are accessed, so on_key_gone(expired) comes
/// late or never.
class SimRedisEvents {
  public:
    /// A command has written this key, also in a script. Reports its new value and expiry. Redis
    /// counts expiry in whole milliseconds, and a key lives until the end of its last one.
    /// `expires` is the first instant at which it is gone, or kNoExpiry.
    virtual void on_key_set(std::string_view key, std::string_view value, WallMicros expires,
                            ClientId by) = 0;
    /// A restarted server has read this key from its disk.
    virtual void on_key_loaded(std::string_view key, std::string_view value) = 0;
    virtual void on_key_gone(std::string_view key, std::string_view value, Gone why,
                             ClientId by) = 0;
    /// A complete command was read from this connection. It will now be executed or refused.
    virtual void on_command(ClientId by, const std::vector<std::string_view>& words) = 0;

  protected:
    ~SimRedisEvents() = default;
};

/// Another Sentinel, or a member of a cluster.
struct KnownPeer {
    std::string address, run_id;
};

/// What a Sentinel knows of the primary that it monitors. All servers have port 6379.
struct SentinelView {
    std::string primary;
    std::string promoted;  ///< The replica that its failover has promoted. Empty: none yet.
    bool failing_over = false;
    int epoch = 0;
    std::vector<KnownPeer> others;  ///< The other Sentinels.
    bool no_myid = false;           ///< -NOPERM for SENTINEL MYID
};

/// The command that deletes a key if it has a value: that of Redis 8.4, or that of Valkey 9.
enum class ConditionalDelete : std::uint8_t { none, delex, delifeq };

/// A proxy in front of the server. It keeps its clients' connections when the process ends.
enum class Proxy : std::uint8_t {
    none,
    transparent,  ///< It passes every command.
    envoy,        ///< It refuses CLIENT and SUBSCRIBE, like Envoy 1.36.
    newer_envoy,  ///< Its INFO also says redis_mode:cluster, and has no section on replication.
};

/// The states in which a server refuses commands. Several may apply at once.
struct SimRedisState {
    bool loading = false;         ///< -LOADING
    bool out_of_memory = false;   ///< -OOM for commands that may need more memory
    bool readonly = false;        ///< -READONLY, role: slave in INFO
    bool busy = false;            ///< -BUSY: a script blocks the server
    bool misconf = false;         ///< -MISCONF
    bool no_replicas = false;     ///< -NOREPLICAS: fewer than min-replicas-to-write
    bool stale = false;           ///< With readonly: -MASTERDOWN, the link to its primary is down
    bool no_kill = false;         ///< -NOPERM for CLIENT KILL
    bool no_info = false;         ///< -NOPERM for INFO
    bool no_client_list = false;  ///< -NOPERM for CLIENT LIST
    bool no_tracking = false;     ///< -NOPERM for CLIENT TRACKING
    bool no_channels = false;     ///< -NOPERM for any SUBSCRIBE; existing subscriptions stay
    bool no_counters = false;     ///< -NOPERM for SET of a fencing counter, as by an ACL selector
    bool no_mark = false;         ///< -NOPERM for the server's mark, as with an ACL before 0.3.0
    /// Older than tracking: knows neither CLIENT TRACKING nor CLIENT CACHING.
    bool old = false;
    /// As from Redis 7.2 on: tracking remembers the keys that a script reads, not all its keys.
    bool tracks_only_reads = false;
    bool subscribing_needs_memory = false;  ///< As in Redis 8.8: -OOM for SUBSCRIBE too
    /// Stops the program if a script uses a key that it has not declared, or returns a float.
    /// Dragonfly refuses the key, and turns the float into text. Rule N21.
    bool checks_scripts = false;
    /// Bells cannot be declared. With this they are refused, and otherwise they are allowed.
    bool refuses_bells = false;
    /// INFO then shows the version that has it. Everything else stays as in 7.0.
    ConditionalDelete conditional_delete = ConditionalDelete::none;
    Proxy proxy = Proxy::none;
    bool upstream_down = false;  ///< The proxy replies to every command with an error.
    /// The proxy has one connection to the server, so all its clients are in this database.
    std::optional<int> shared_database;
    std::string password;  ///< empty: no password needed
    std::size_t max_clients = 10000;
    int replicas = 0;  ///< connected_slaves in INFO
    int syncs = 0;     ///< sync_full in INFO
    /// When the replicas connected, for CLIENT LIST. Empty: just now. A promotion and a restart
    /// empty it, because they disconnect all replicas.
    std::optional<WallMicros> replicas_since;
    std::optional<SentinelView> sentinel;  ///< With it, the server has the command SENTINEL.
    /// For CLUSTER SLOTS: a primary, and then its replicas. An empty peer begins the next shard.
    std::vector<KnownPeer> shard;
    /// Unlike `shard`, it also makes the server redirect the keys that it does not serve.
    std::optional<ClusterView> cluster;
    /// As after CLIENT PAUSE WRITE: a write or a script waits, and its client's later commands
    /// too. After the pause, receive() executes them, even if it gets no bytes.
    bool pauses_writes = false;
};

class SimRedis {
  public:
    /// `run_seed` determines the run_id. `events` may be null.
    SimRedis(std::uint64_t run_seed, WallMicros now, SimRedisEvents* events);
    ~SimRedis();

    /// A client has connected. If max_clients is reached, it gets an error and is closed. Its id is
    /// then negative, and uses up none of the server's numbers.
    ClientId accept(WallMicros now);
    /// Bytes from a client, in any pieces. Complete commands are executed at once, in order, and
    /// their replies are added to output(). Bytes of a client that is gone or closing are ignored.
    void receive(ClientId client, std::string_view bytes, WallMicros now);
    /// The bytes to send to this client. The caller removes them (by swap or clear).
    std::string& output(ClientId client);
    /// The clients whose output() has got notifications since the last call: subscribers of
    /// __redis__:invalidate. Some may be gone by now.
    std::vector<ClientId> take_pushed();
    /// The keys in its tracking table.
    std::vector<std::string> tracked() const;
    /// Sends notifications as if this key had changed.
    void touch(std::string_view key);
    /// Sends a message to the subscribers of a channel.
    void publish(std::string_view channel, std::string_view text);
    /// Deletes expired keys before anyone accesses them, as a server does some ten times a second.
    /// Only those that a client tracks, because for others nobody would see a difference.
    void expire(WallMicros now);
    /// Whether a client tracks a key with an expiry, expired or not.
    bool waits_for_expiry() const;
    /// Whether the server wants to close this connection once output() is sent: after CLIENT KILL
    /// (output() is then empty), a protocol error, QUIT or max_clients. The caller then calls
    /// disconnect().
    bool closing(ClientId client) const;
    /// The connection is gone, whichever side closed it.
    void disconnect(ClientId client);

    /// The process ends and a new one starts: it has a new run_id, ids start at 1, scripts are
    /// forgotten, and all connections are gone, unless a proxy keeps them.
    void restart(bool keep_data, std::uint64_t run_seed, WallMicros now);
    /// An old replica that has none of the data is promoted, and takes the place of this process.
    void fail_over(std::uint64_t run_seed, WallMicros now);
    /// Writes all data to the disk.
    void save();
    /// Reads it back, after a restart without data.
    void load(WallMicros now);
    /// Flushes the data without a connection, like a person or another vendor's client.
    void flush_all(WallMicros now);
    /// A replica has loaded the data of its primary, which is empty.
    void sync(WallMicros now);
    /// If it is a replica, ends `readonly` and `stale`.
    void promote();
    /// The first replica connects, or a backup is made.
    void serve_replica();
    void load_script(std::string_view text);
    void flush_scripts();
    bool has_script(std::string_view sha) const;
    bool delete_key(std::string_view key, WallMicros now);
    /// Copies a key of another server, as replication and MIGRATE do.
    void put_key(const Key& key, WallMicros now);
    /// Replaces a key with a list.
    void plant_list(std::string_view key, WallMicros now);

    /// The caller may change it between commands.
    SimRedisState state;

    // The functions below use database 0. So do delete_key() and plant_list().
    /// The value of a key that is alive at `now`, or null.
    const std::string* value(std::string_view key, WallMicros now) const;
    std::optional<WallMicros> expires(std::string_view key, WallMicros now) const;
    std::size_t keys(WallMicros now) const;
    /// A key that is alive at `now`, or null. It is valid until the next change.
    const Key* key(std::string_view name, WallMicros now) const;
    std::vector<std::string> key_names(WallMicros now) const;
    const std::string& run_id() const;
    /// Whether INFO shows an earlier replication id, and whether that comes from a promotion.
    bool has_history() const;
    bool shows_promotion() const;
    /// When this process started, by its clock.
    WallMicros started() const;

  private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace quorumlock::sim
