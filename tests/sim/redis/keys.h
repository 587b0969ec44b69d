// A database with strings, lists and sorted sets. Keys expire when they are accessed, and every
// change is reported.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/redis/key_table.h"
#include "tests/sim/redis/sim_redis.h"

namespace quorumlock::sim {

/// The time of an access, in whole milliseconds of the server's wall clock, and the client.
struct Moment {
    std::int64_t ms;
    ClientId by;
    /// An expired key only looks absent. Deleting it is left to the primary.
    bool on_replica = false;
};

constexpr std::int64_t kNeverMs = std::numeric_limits<std::int64_t>::max();

/// The server counts in whole milliseconds, rounded down.
std::int64_t whole_ms_of(WallMicros now) noexcept;
/// The first instant at which a key with this expiry no longer exists.
WallMicros gone_at(std::int64_t expires_ms) noexcept;

class Tracking;

class KeySpace {
  public:
    KeySpace(SimRedisEvents* events, Tracking& tracking) noexcept
        : events_(events), tracking_(tracking) {}

    /// Returns a live key. Deletes an expired one, and reports that.
    Key* find(std::string_view name, Moment moment);
    /// Like find(), but changes nothing.
    const Key* peek(std::string_view name, std::int64_t ms) const noexcept;

    /// Writes a string. `found`: the result of find() for this name.
    void set(Key* found, std::string_view name, std::string_view value, std::int64_t expires_ms,
             Moment moment);
    /// Changes only the value, as INCR does. The key keeps its expiry.
    void change(Key& key, std::string_view value, Moment moment);
    void set_expiry(Key& key, std::int64_t expires_ms, Moment moment);
    /// Likewise a list, with at least one element.
    void set_list(Key* found, std::string_view name, std::int64_t length, Moment moment);
    /// Likewise the members of a sorted set.
    void set_sorted(Key* found, std::string_view name, std::vector<Scored> members, Moment moment);
    /// Writes a copy of another database's key.
    void put(const Key& key, Moment moment);
    void erase(Key& key, Gone why, Moment moment);
    /// The caller must notify Tracking, once for all keys.
    void clear(Gone why, Moment moment);

    void save() { saved_ = table_; }
    /// Restores the saved keys that have not expired, and nothing else.
    void load(std::int64_t ms);

    std::size_t count(std::int64_t ms) const;
    std::vector<std::string> names(std::int64_t ms) const;
    /// Whether the key exists, even if expired, and has an expiry.
    bool is_mortal(std::string_view name) const noexcept {
        const Key* const key = table_.find(name);
        return key != nullptr && key->expires_ms != kNeverMs;
    }
    bool has_expired(std::string_view name, std::int64_t ms) const noexcept {
        const Key* const key = table_.find(name);
        return key != nullptr && ms > key->expires_ms;
    }

  private:
    void report_set(const Key& key, Moment moment);
    void take_away(Key& key, Gone why, Moment moment);

    SimRedisEvents* events_;
    Tracking& tracking_;
    KeyTable table_;
    KeyTable saved_;
};

}  // namespace quorumlock::sim
