// The three ways to ask a Redis server for a lock, and the downgrade, which also issues a fencing
// token.
#pragma once

#include <cstdint>
#include <optional>

#include "lib/nodes/redis/requests/request_parts.h"

namespace quorumlock::nodes::requests {

/// A single SET NX. It issues no fencing token, and its refusal does not name the holder.
struct SetAcquire {
    static constexpr Step kStep = Step::acquire;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    static std::nullopt_t fallback() { return std::nullopt; }
};

struct ScriptAcquire {
    static constexpr Step kStep = Step::acquire;
    /// Whether the script increments the fencing counter.
    enum class Count : std::uint8_t {
        no,
        yes,
        anew,  ///< A counter that is behind the clock starts again.
    };
    bool by_text = false;
    Count count = Count::no;
    Proposal proposal{};
    Instant asked{};
    bool is_fallback = false;  ///< It follows a PlainAcquire that gave no vote.
    /// The PlainAcquire may have set the key, so even a rejected script needs an undo.
    bool may_be_locked = false;

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context) const;
    std::optional<ScriptAcquire> fallback() const { return as_text(*this); }
};

/// For a new name: SET for the lock, SET for its counter, and TIME. Rule F9.
struct PlainAcquire {
    static constexpr Step kStep = Step::acquire;
    std::int64_t proposal = 0;
    Instant asked{};
    int replies = 0;
    bool may_be_locked = false;
    protocol::PlainStart start{};

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context);
    std::optional<ScriptAcquire> fallback() const;
};

/// Swaps a writer's token for a reader's (rule C6). Like any swap, it is sent with EVAL: see Swap.
struct Downgrade {
    static constexpr Step kStep = Step::swap;
    Token former{};
    bool counts = false;
    Proposal proposal{};

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context) const;
    static std::nullopt_t fallback() { return std::nullopt; }
};

}  // namespace quorumlock::nodes::requests
