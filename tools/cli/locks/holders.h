// Who holds a lock and who waits for it, summed up over all servers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "lib/base/holder_kind.h"
#include "tools/cli/servers/found_locks.h"

namespace quorumlock::cli {

/// For how long somebody has held a lock, as far as that is known.
struct Age {
    Nanos least{0};
    std::optional<Nanos> most{};

    bool is_exact() const noexcept { return most == least; }
    /// From a fencing counter, which is a time. `wall`: the wall clock, since 1970.
    static Age of_counter(std::uint64_t counter, Nanos wall);
};

struct LockHolder {
    std::string who{};  ///< Empty: it has left no note.
    Age age{};
    std::optional<Nanos> remaining{};
    detail::HolderKind kind = detail::HolderKind::worker;
};

struct LockWaiter {
    std::string who{};  ///< Empty: it has no label.
    int permits = 1;    ///< 0: it wants to read.
    int calls = 1;
    Nanos waited{0};  ///< By its first call.
    bool wants_slots = false;
};

/// The holder whose token these keys have.
LockHolder holder_of(const std::vector<const nodes::LockKey*>& keys, Nanos wall);
/// The readers of a shared lock, the oldest first. Empty if their set could not be read.
std::vector<LockHolder> readers_of(const nodes::FoundLocks& found, const std::string& name,
                                   Instant now, Nanos wall);
/// The waiters of a line in their order. nullopt if it could not be read.
std::optional<std::vector<LockWaiter>> line_of(const nodes::FoundLocks& found,
                                               const nodes::SetName& name, Nanos wall);
/// Those of a lock, and then those of the semaphore whose slot it is.
std::optional<std::vector<LockWaiter>> waiters_of(const nodes::FoundLocks& found,
                                                  const std::string& name, Nanos wall);
std::int64_t calls_of(const std::vector<LockWaiter>& waiters);

/// The holder of a lock from `acquire`: "host7, a script". It names no process, because this one
/// exits at once, and its parent may be a subshell that does too.
std::string this_script();
bool is_script(const LockHolder& holder);

/// For a table: "leader host7, pid 4711", for example.
std::string holder_text(const LockHolder& holder, bool is_reader = false);
/// "12 s", "< 12 s" or "unknown".
std::string age_text(const Age& age);
/// Adds "held_for_ms", or else "held_for_at_least_ms" and "held_for_at_most_ms" if they are known.
void put_age(nlohmann::ordered_json& object, const Age& age);
/// Adds "kind" for a leader and a kept lock.
void put_kind(nlohmann::ordered_json& object, const LockHolder& holder);
/// Adds "label" if `who`, the value of "held_by", has one.
void put_label(nlohmann::ordered_json& object, std::string_view who);
nlohmann::ordered_json holder_json(const LockHolder& holder);
/// Adds "waiting_calls" and "waiters".
void put_waiters(nlohmann::ordered_json& object, const std::vector<LockWaiter>& waiters);

inline constexpr std::string_view kNoLabel = "(no label)";
inline constexpr std::string_view kLabelAdvice =
    "a holder shows its host and pid after 2 s; to name all holders and waiters at once, start "
    "them with QUORUMLOCK_LABEL=NAME";

}  // namespace quorumlock::cli
