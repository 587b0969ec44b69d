// The requests of clients that wait in a line, or look for a free slot.
#pragma once

#include <optional>

#include "lib/nodes/redis/requests/request_parts.h"

namespace quorumlock::nodes::requests {

struct PeekAtLine {
    static constexpr Step kStep = Step::line;

    void encode(const Subject& subject, Wire& wire) const;
    static Reading read(const resp::Value& reply, const ReplyContext& context);
    static std::nullopt_t fallback() { return std::nullopt; }
};

struct MoveInLine {
    static constexpr Step kStep = Step::line;
    bool by_text = false;
    bool tracked = false;  ///< A member that leaves rings itself, so that the server forgets it.
    LineAsk ask{};

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context) const;
    std::optional<MoveInLine> fallback() const { return as_text(*this); }
};

struct SurveySlots {
    static constexpr Step kStep = Step::survey;
    int slots = 0;

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context) const;
    static std::nullopt_t fallback() { return std::nullopt; }
};

}  // namespace quorumlock::nodes::requests
