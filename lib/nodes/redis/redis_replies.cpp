#include "lib/nodes/redis/redis_replies.h"

#include <algorithm>
#include <chrono>

#include "lib/base/bounds.h"
#include "lib/base/text.h"
#include "lib/env/lasting.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes {

using resp::Type;

namespace {

/// Why the key that refuses an acquire cannot be one of our locks. Null if it can.
const Cause* foreign_key_cause(bool is_string, std::int64_t remaining) {
    const auto& kTyped = env::lasting([] {
        return Cause{CauseClass::wrong_data, "the key is not a string"};
    });
    const auto& kEndless = env::lasting([] {
        return Cause{CauseClass::wrong_data, "the key never expires"};
    });
    if (!is_string) return &kTyped;
    return remaining == -1 ? &kEndless : nullptr;
}

}  // namespace

std::optional<Answer> vote_in(const resp::Value& reply, const Outstanding& entry, bool quarantined,
                              bool subscribed) {
    const auto vote = [](NodeVote its) { return Answer{.vote = its, .value = -1}; };
    const bool done = reply.type == Type::status, is_nil = reply.type == Type::nil;
    const bool is_number = reply.type == Type::integer;
    if (entry.step == Step::acquire) {
        if (done && !entry.is.fence) return Answer{.vote = NodeVote::granted};
        if (is_nil && !entry.is.reports_more) return vote(NodeVote::refused);
        // Rule F1. Other commands reply 1 at most, and a counter is always larger.
        if (is_number && entry.is.fence && reply.integer > 1 && reply.integer <= kMaxFence) {
            return Answer{.vote = NodeVote::granted, .counter = reply.integer};
        }
        const bool has_token =
            reply.is_array_of({Type::integer, Type::integer, Type::string, Type::string});
        const bool has_note =
            has_token || reply.is_array_of({Type::integer, Type::integer, Type::string});
        if (!has_note && !reply.is_array_of({Type::integer, Type::integer})) return std::nullopt;
        if (!entry.is.reports_more || reply.elements[0].integer != 0) return std::nullopt;
        return Answer{.vote = NodeVote::refused,
                      .value = std::max<std::int64_t>(reply.elements[1].integer, -1),
                      .text = has_token ? reply.elements[3].text : std::string_view{},
                      .note = has_note ? reply.elements[2].text : std::string_view{},
                      .cause = foreign_key_cause(has_note, reply.elements[1].integer),
                      .subscribed = subscribed};
    }
    if (entry.step == Step::swap) {
        if (reply.is_array_of({Type::integer, Type::integer})) {
            return Answer{.vote = NodeVote::granted,
                          .value = reply.elements[0].integer,
                          .counter = reply.elements[1].integer};
        }
        if (is_number && reply.integer > 0) return std::nullopt;
    }
    if (entry.step == Step::repair ? !done && !is_nil : !is_number) return std::nullopt;
    if (entry.step == Step::repair) return vote(done ? NodeVote::granted : NodeVote::refused);
    if (entry.step == Step::raise)
        return Answer{.vote = reply.integer == 1 ? NodeVote::granted : NodeVote::absent};
    if (entry.step == Step::extend && reply.integer == 0 && quarantined) {
        // Rule G1: the restart has lost the key, but the lock may still be valid. Another client's
        // key proves that it is lost.
        const auto& kLost = env::lasting([] {
            return Cause{CauseClass::quarantined, "restarted, and has lost this lock"};
        });
        return Answer{.vote = NodeVote::failed, .cause = &kLost};
    }
    if (reply.integer == 1) return vote(NodeVote::granted);
    return vote(reply.integer == 0 ? NodeVote::absent : NodeVote::refused);
}

std::optional<Answer> data_in(const resp::Value& reply, const Outstanding& entry, bool quarantined,
                              ServerClock& clock, std::string& text) {
    const auto is_text = [](const resp::Value& value) {
        return value.type == Type::string || value.type == Type::nil;
    };
    const resp::Value* const parts = reply.elements;
    if (entry.step == Step::inspect && reply.type == Type::array && reply.size == 3 &&
        is_text(parts[0]) && parts[1].type == Type::integer && is_text(parts[2])) {
        const auto counter = parse_number<std::int64_t>(parts[2].text).value_or(0);
        if (parts[0].type == Type::nil) return Answer{.vote = NodeVote::absent, .counter = counter};
        const KeyValue found = split_value(parts[0].text);
        return Answer{NodeVote::refused, parts[1].integer, found.token,
                      found.note,        nullptr,          counter};
    }
    if (entry.step == Step::read_mark && reply.type == Type::array && reply.size == 2 &&
        is_text(parts[0]) && parts[1].type == Type::integer) {
        clock.correct(parts[1].integer, Instant(Nanos(entry.counter)));
        return data_in(parts[0], entry, quarantined, clock, text);
    }
    if (entry.step == Step::read_mark && reply.type == Type::nil) {
        const auto& kLost = env::lasting([] {
            return Cause{CauseClass::busy, "restarted, and may have lost the record of a run"};
        });
        if (quarantined) return Answer{.vote = NodeVote::failed, .cause = &kLost};  // Rule G1
        return Answer{.vote = NodeVote::absent};
    }
    if (entry.step == Step::read_mark && reply.type == Type::string) {
        const Cut mark = cut(reply.text, ' ');
        const Nanos end =
            clamped<std::chrono::milliseconds>(parse_number<std::int64_t>(mark.before).value_or(0));
        text = one_line(mark.after);
        return Answer{.vote = NodeVote::refused, .text = text, .until = clock.from_server(end)};
    }
    const bool writes = entry.step == Step::write_mark || entry.step == Step::announce;
    if (writes && reply.type == Type::integer) return Answer{.vote = NodeVote::granted};
    return std::nullopt;
}

}  // namespace quorumlock::nodes
