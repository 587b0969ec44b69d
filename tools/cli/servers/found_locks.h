// What a search of the servers looks for, and the locks that it has found.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/time.h>

namespace quorumlock::nodes {

struct LockSearchOptions {
    Nanos time_limit{0};  ///< See RedisQuestions.
    std::string client_name;
    std::size_t nodes = 1;   ///< How many searches work together.
    std::string pattern;     ///< Glob for names. Empty: all.
    bool every_key = false;  ///< Each search checks every key, and must be allowed to.
    /// The first search also checks the keys without a counter that this user may read.
    bool old_locks = false;
    /// Go on for ever: take little of the server's time, and reconnect after a failure.
    bool live = false;
    std::string prefix{};    ///< ServiceOptions::prefix. Patterns and found names are without it.
    bool sets = false;       ///< Also read the waiters and readers of the locks.
    bool as_client = false;  ///< Use only the commands that a client's user is sure to have.
};

/// What one server stores under the name of a lock.
struct LockKey {
    std::string value;           ///< The token and the note. Empty: no lock.
    std::optional<Instant> end;  ///< nullopt: it never expires.
    std::uint64_t counter = 0;   ///< 0: none.
    std::string beside{};        ///< The note beside the key, of a holder without a label.

    std::string_view token() const noexcept;
    std::string_view note() const noexcept;
    /// Whether the key has only a token, or a reader's token and the word for that.
    bool lacks_note() const noexcept;
    /// As note(), but with `beside` if the key lacks one.
    std::string whole_note() const;
};

struct FoundLock {
    std::vector<LockKey> keys;  ///< By node.
    Instant seen{};             ///< When a server last had it.
};

enum class SetKind : std::uint8_t { line, slots_line, readers };
/// With the name of the lock. For `slots_line`, with what stem_of_slot() returns.
using SetName = std::pair<SetKind, std::string>;

/// "{gpu}:" for "{gpu}:3". Empty if no slot of a semaphore has this name.
std::string stem_of_slot(std::string_view name);

struct SetMember {
    std::string name;
    std::int64_t score = 0;
    std::string note{};  ///< Of a waiter or a reader: the note in a key of its own.
};

/// What one server stores in a sorted set.
struct SetCopy {
    bool read = false;  ///< False: it is unknown. A set that does not exist is read, and empty.
    std::vector<SetMember> members{};
};

struct FoundSet {
    std::vector<SetCopy> copies;  ///< By node.
    Instant seen{};               ///< When it was last read.
};

/// What the searches of all nodes have found.
struct FoundLocks {
    std::map<std::string, FoundLock> by_name;
    std::map<SetName, FoundSet> sets;
    std::atomic<std::uint64_t> keys_searched{0};
};

}  // namespace quorumlock::nodes
