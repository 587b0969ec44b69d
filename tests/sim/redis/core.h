// The server behind SimRedis: its data, and the processing of commands.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "tests/sim/redis/clients.h"
#include "tests/sim/redis/keys.h"
#include "tests/sim/redis/reply.h"
#include "tests/sim/redis/scripts.h"
#include "tests/sim/redis/sim_redis.h"
#include "tests/sim/redis/text.h"
#include "tests/sim/redis/tracking.h"

namespace quorumlock::sim {

struct CommandRow;

/// The identity of a server process.
struct ProcessIdentity {
    ProcessIdentity(std::uint64_t seed, WallMicros started);

    /// The first replica connects, or a backup is made (`redis-cli --rdb` counts as a replica).
    void on_replica();
    /// The data of a primary have replaced the server's own.
    void on_synced();
    /// It has started with the snapshot of this process.
    void on_loaded(const ProcessIdentity& writer);
    void on_promoted();

    std::string run_id, replication_id;  ///< 40 hex digits each.
    /// The replication id before the promotion. Zeroes if there was none.
    std::string earlier_replication_id;
    bool has_backlog = false;        ///< True once the server had a replica, or was one.
    bool history_from_file = false;  ///< earlier_replication_id is not that of a promotion.
    std::uint32_t pid;
    WallMicros started;

  private:
    std::uint64_t luck_;
};

class RedisCore {
  public:
    static constexpr int kDatabases = 16;

    /// `state` belongs to the caller, which may change it between commands.
    RedisCore(SimRedisState& state, std::uint64_t run_seed, WallMicros now, SimRedisEvents* events);

    ClientId accept(WallMicros now);
    void receive(ClientId id, std::string_view bytes, WallMicros now);
    void restart(bool keep_data, std::uint64_t run_seed, WallMicros now);
    void save();
    void load();
    void flush_all(Gone why, ClientId by);

    /// Executes or refuses a command of a client.
    void execute(Client& client, const Words& words);
    /// A read command was executed, directly or in a script. Tracking remembers its keys. `words`:
    /// what the client sent.
    void remember(const Client& client, const Words& words);
    /// Deletes the expired keys for which a client waits for a notification.
    void expire(WallMicros now);
    bool waits_for_expiry() const;
    Moment moment(ClientId by) const noexcept { return {now_ms_, by, state.readonly}; }
    /// For changes by a person, who may also change a replica.
    Moment moment_by_hand() const noexcept { return {now_ms_, 0}; }
    WallMicros now() const noexcept { return now_; }
    void set_now(WallMicros now) noexcept;

    KeySpace& keys(int database);
    const KeySpace& keys() const noexcept { return *databases_.front(); }

    SimRedisState& state;
    ProcessIdentity identity;
    ClientTable clients;
    ScriptCache scripts;
    Tracking tracking{clients};

  private:
    void take_commands(Client& client);
    bool must_wait(const Client& client, const Words& words) const;
    void resume(Client& client);
    void answer(Client& client, const CommandRow* row, const Words& words);

    SimRedisEvents* events_;
    WallMicros now_ = 0;
    std::int64_t now_ms_ = 0;
    std::array<std::unique_ptr<KeySpace>, kDatabases> databases_;  // made when first used
    std::vector<KeySpace*> used_;                                  // the same, without the gaps
    Words words_;
};

}  // namespace quorumlock::sim
