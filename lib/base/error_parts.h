// The facts behind an Error. Code decides by these, and never by the words of Error::message().
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/error.h>
#include <quorumlock/time.h>

namespace quorumlock::detail {

/// The message is "NAME: TEXT", followed by the advice.
struct ErrorParts {
    Errc code{};
    std::string text{};
    std::vector<NodeReport> nodes{};
    std::optional<Nanos> holder_remaining{};
    bool held_here = false;
    bool holder_unknown = false;  ///< For `contended`: the text cannot say who has the lock.
    std::string name{};           ///< Of the lock or job. May be empty.
    const char* argument = "";    ///< See wrong_argument().
    // Advice that a later step may replace. Each is empty or a constant, and begins with "; ".
    std::string_view leftover_advice{};
    std::string_view acl_advice{};
    std::string_view wait_advice{};
    bool met_evictions = false;  ///< For a lost lock: a server has evicted keys.

    static const ErrorParts& of(const Error& error) noexcept;
    /// Writes the message.
    Error error() &&;
    /// The message without the name.
    std::string unnamed() const;
};

/// `argument`: the option or argument as quorumlock/c.h spells it, or one of the variables below.
/// It must outlive the error.
Error wrong_argument(const char* argument, std::string text);
/// The same for an option. The message is its spelled() name, a space, and the complaint.
Error wrong_option(const char* option, std::string_view complaint);
inline constexpr const char* kNodesVariable = "QUORUMLOCK_NODES";
inline constexpr const char* kLabelVariable = "QUORUMLOCK_LABEL";

inline constexpr std::string_view kEvictionRemark =
    "; a server has evicted keys because its memory was full, which can remove a lock: set its "
    "maxmemory-policy to noeviction";
/// The same error, with kEvictionRemark if `met_evictions`.
Error noting_evictions(Error error, bool met_evictions);

/// What follows the node's name in a message: its vote and the cause. A node that has done its part
/// has only the cause, because "granted" would not fit a release.
std::string vote_text(NodeVote vote, std::string_view cause);

/// The same error, with `more` at the end of its message.
Error with_ending(const Error& error, std::string_view more);

}  // namespace quorumlock::detail
