// The requests for a token that a server has granted, or may have.
#pragma once

#include <cstdint>
#include <optional>

#include "lib/nodes/redis/requests/request_parts.h"

namespace quorumlock::nodes::requests {

struct Raise {
    static constexpr Step kStep = Step::raise;
    bool by_text = false;
    std::int64_t number = 0;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    std::optional<Raise> fallback() const { return as_text(*this); }
};

/// Puts a holder's counter back after the only server has restarted. It fails if there is a
/// counter, because the lock may then have been broken or had another holder (rule G7).
struct RestoreCounter {
    static constexpr Step kStep = Step::raise;
    std::int64_t number = 0;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    static std::nullopt_t fallback() { return std::nullopt; }
};

struct Extend {
    static constexpr Step kStep = Step::extend;
    bool by_text = false;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    std::optional<Extend> fallback() const { return as_text(*this); }
};

/// Puts a missing key back. A reader's script is sent with EVAL, because the server has usually
/// just restarted and forgotten its scripts.
struct Repair {
    static constexpr Step kStep = Step::repair;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    static std::nullopt_t fallback() { return std::nullopt; }
};

/// Always sent with EVAL, because a retry after NOSCRIPT could change the order of two swaps.
struct Swap {
    static constexpr Step kStep = Step::swap;
    Token former{};
    /// Also reads the counter. That may need the fallback, which runs later, so it is set only for
    /// a swap that changes nothing.
    bool with_counter = false;

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context) const;
    std::optional<Swap> fallback() const {
        return with_counter ? std::optional(Swap{former}) : std::nullopt;
    }
};

/// An undo is a release too.
struct Release {
    static constexpr Step kStep = Step::release;
    bool by_text = false;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    std::optional<Release> fallback() const { return as_text(*this); }
};

/// A release by DELEX or DELIFEQ. Rule R5.
struct DeleteIfEqual {
    static constexpr Step kStep = Step::release;
    Deletion how = Deletion::delex;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    static std::optional<Release> fallback() { return Release{.by_text = true}; }
};

}  // namespace quorumlock::nodes::requests
