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
    /// The server tracks the member's bell. Leaving then rings it, which ends the tracking.
    bool tracked = false;
    LineAsk ask{};

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context) const;
    /// The fallback also leaves out the note, because a cluster refuses that second key while the
    /// hash slot moves.
    std::optional<MoveInLine> fallback() const;
};

struct SurveySlots {
    static constexpr Step kStep = Step::survey;
    int slots = 0;
    bool with_line = false;

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context) const;
    std::optional<SurveySlots> fallback() const {
        return with_line ? std::optional(SurveySlots{slots}) : std::nullopt;
    }
};

/// Subscribes to some slots of a semaphore. The subject's note has a '1' for each of them.
struct WatchSlots {
    static constexpr Step kStep = Step::survey;
    int slots = 0;
    /// Also asks when the first of them expires.
    bool timed = false;

    void encode(const Subject& subject, Wire& wire) const;
    Reading read(const resp::Value& reply, const ReplyContext& context) const;
    static std::nullopt_t fallback() { return std::nullopt; }
};

}  // namespace quorumlock::nodes::requests
