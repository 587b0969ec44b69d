// Builds the errors of failed rounds: a message, and a line for each node. Rule A8.
// They name the holder of a lock by its note.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/cause.h>
#include <quorumlock/error.h>
#include <quorumlock/node.h>
#include <quorumlock/result.h>
#include <quorumlock/time.h>

#include "lib/base/error_parts.h"
#include "lib/base/holder_kind.h"
#include "lib/base/text.h"
#include "lib/protocol/acquire.h"
#include "lib/protocol/extend.h"
#include "lib/protocol/release.h"
#include "lib/protocol/split.h"

namespace quorumlock::detail {

/// What a holder's note says. The servers keep the note with the token (Ask::note), and return it
/// to clients that want the lock: "1766120000 host7, pid 4711 (report)".
struct Holder {
    std::string who;  ///< One printable line.
    Nanos held_for{0};
    HolderKind kind = HolderKind::worker;
};

/// `wall`: the wall clock, since 1970.
std::string holder_note(Nanos wall, std::string_view who);
/// Returns true if readers share the lock. The note is then "readers", a space and the note of
/// one of them.
bool is_readers_note(std::string_view note) noexcept;
/// The note with which a node refuses a reader because a writer waits.
inline constexpr std::string_view kWriterWaits = "writer";
/// nullopt: this is not a holder's note.
std::optional<Holder> read_holder_note(std::string_view note, Nanos wall);
/// "host7, pid 4711 (report), for 12 s so far"
std::string text_of(const Holder& holder);

/// What one node answered in the current round. Kept for the error report.
struct NodeReply {
    nodes::Ticket ticket = 0;
    Instant asked_at{};  ///< Only for the observer. A round may ask its nodes at different times.
    nodes::Step step = nodes::Step::acquire;
    NodeVote vote = NodeVote::unknown;
    bool answered = false;
    bool asked = true;  ///< False: release() left it out, because it never had the token.
    // The rest is not set if the node has voted yes.
    bool subscribed = false;  ///< It will report the next change of the key (rule W1).
    std::int64_t value = 0;
    protocol::Party party = protocol::kUnnamedParty;
    std::string note;  ///< If it refused: the holder's note, if there is one.
    Cause cause;       ///< Why it has failed or not answered, if that is known.

    bool refused() const noexcept { return answered && vote == NodeVote::refused; }
};

/// What an error report needs to know about a round.
struct RoundReport {
    const std::vector<std::string>& labels;
    const std::vector<NodeReply>& replies;
    const protocol::Votes& votes;
    Nanos time_limit;
    Nanos wall;              ///< The wall clock, since 1970.
    bool held_here = false;  ///< This service already holds the lock.
    /// An earlier round of this wait has proven that this party has the lock.
    protocol::Party proven_holder = protocol::kUnnamedParty;
    /// Restarted servers are to blame if there is no quorum, and this is how long it takes until
    /// enough of them may vote.
    std::optional<Nanos> quorum_in{};
    /// The servers that replied are new, and would vote if the others replied too.
    bool first_start_lacks_nodes = false;
    Nanos min_validity{0};
    std::string long_quarantine{};  ///< Why a quarantine is longer than usual, if it is.
};

/// "; its lease ends in 12 s unless it is extended". Empty if the time is not known.
std::string expiry_text(std::optional<Nanos> left);
/// The remedy if keys without a holder may block `what`, whose key is `name`. Rule R9.
std::string leftover_advice(std::string_view what, std::string_view name);

Error acquire_error(protocol::AcquireDecision decision, bool cut_by_caller,
                    const RoundReport& report);
/// For a round that refusals decided although nobody has the lock. `waited`: the caller's wait ends
/// with it. Rule V3.
Error split_error(const RoundReport& report, bool waited);
Error extend_error(protocol::ExtendDecision decision, const RoundReport& report);
/// `lost`: some nodes may have swapped. Otherwise the caller is still the writer.
Error downgrade_error(bool lost, const RoundReport& report);
Error release_error(protocol::ReleaseDecision decision, const RoundReport& report, Nanos ttl);

/// Returns how long it takes until enough refusing nodes are free for a quorum, by the remaining
/// times that they reported. nullopt: unknown.
std::optional<Nanos> holder_remaining(const RoundReport& report);

/// The same error, beginning with "NAME: " unless it has that name, or the service is closed.
Error with_name(std::string_view name, const Error& error);
template <class T>
Result<T> with_name(std::string_view name, Result<T> result) {
    if (result.has_value()) return result;
    return with_name(name, result.error());
}

/// Like with_name(). With `advises_wait`, for a caller that has not set `wait`, it also advises
/// that option if waiting would help.
Error for_caller(std::string_view name, const Error& error, bool advises_wait);
/// Returns true if keys that quorumlock has not written leave no majority.
bool met_foreign_key(const Error& error);

Error closed_error();
/// For a service that was opened before fork() and is used in the child.
Error forked_error();
/// For a LockService or NamedLocks that was moved from.
Error moved_from_error();
Error cancelled_error();
Error lost_in_function_error(std::string_view resource);

}  // namespace quorumlock::detail
