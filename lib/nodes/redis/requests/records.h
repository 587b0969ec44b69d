// The steps without a vote. They are rare, so their scripts are sent with EVAL.
#pragma once

#include <optional>

#include "lib/nodes/redis/requests/request_parts.h"

namespace quorumlock::nodes::requests {

struct Inspect {
    static constexpr Step kStep = Step::inspect;
    bool with_counter = false;

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context) const;
    std::optional<Inspect> fallback() const {
        return with_counter ? std::optional(Inspect{}) : std::nullopt;
    }
};

struct ReadMark {
    static constexpr Step kStep = Step::read_mark;
    Instant asked{};

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context) const;
    static std::nullopt_t fallback() { return std::nullopt; }
};

struct WriteMark {
    static constexpr Step kStep = Step::write_mark;
    const Mark* mark = nullptr;  ///< Valid until it is encoded.

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    static std::nullopt_t fallback() { return std::nullopt; }
};

struct ReadNote {
    static constexpr Step kStep = Step::read_note;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    static std::nullopt_t fallback() { return std::nullopt; }
};

struct WriteNote {
    static constexpr Step kStep = Step::write_note;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    static std::nullopt_t fallback() { return std::nullopt; }
};

struct Announce {
    static constexpr Step kStep = Step::announce;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    static std::nullopt_t fallback() { return std::nullopt; }
};

}  // namespace quorumlock::nodes::requests
