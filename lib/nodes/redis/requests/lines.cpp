#include "lib/nodes/redis/requests/lines.h"

#include <algorithm>
#include <cstdint>

#include "lib/base/bounds.h"
#include "lib/env/lasting.h"

namespace quorumlock::nodes::requests {

using resp::Type;

namespace {

/// See scripts/parts/members.lua.
constexpr std::int64_t kLineKeptMs = 10'000;

/// A server that grants nothing has no say in who asks next, or for which slot.
Reading without_a_say() {
    return Reading::failed(env::lasting([] {
        return Cause{CauseClass::quarantined, "restarted, and may have lost its locks"};
    }));
}

int permits_in(const resp::Value& value) {
    return static_cast<int>(std::clamp<std::int64_t>(value.integer, 0, 1'000'000));
}

std::int64_t ticket_in(const resp::Value& value) {
    return value.integer > 0 && value.integer <= kMaxFence ? value.integer : 0;
}

}  // namespace

void PeekAtLine::encode(const Subject& subject, Wire& wire) const {
    wire.command("PTTL", subject.resource.view());
}

Reading PeekAtLine::read(const resp::Value& reply, const ReplyContext& /*context*/) {
    if (reply.type != Type::integer) return Reading::other(reply);
    if (reply.integer < 0) return Reading::vote(NodeVote::absent);
    return Reading::of(
        {.vote = NodeVote::refused, .line = {.lapsed = reply.integer < kLineKeptMs}});
}

void MoveInLine::encode(const Subject& subject, Wire& wire) const {
    const auto run = [&](std::string_view action, const auto&... rest) {
        wire.script(by_text, kLineScript, kLineSha, "1", subject.resource.view(), action,
                    subject.note.view(), in_whole_ms(subject.ttl).view(), rest...);
    };
    if (ask.action != LineAsk::Action::leave) {
        const bool passes = ask.action == LineAsk::Action::pass;
        return run(passes ? "pass" : "enter", resp::Decimal(ask.ticket).view());
    }
    if (tracked) return run("leave", resp::Decimal(ask.calls).view(), "tracked");
    run("leave", resp::Decimal(ask.calls).view());
}

Reading MoveInLine::read(const resp::Value& reply, const ReplyContext& context) const {
    if (reply.type == Type::integer && ask.action == LineAsk::Action::leave)
        return Reading::vote(reply.integer == 0 ? NodeVote::absent : NodeVote::refused);
    if (reply.type == Type::integer) {
        return Reading::failed(env::lasting([] {
            return Cause{CauseClass::busy, "too many clients wait"};
        }));
    }
    constexpr Type kInteger = Type::integer;
    if (!reply.is_array_of({kInteger, kInteger, kInteger, kInteger, kInteger}))
        return Reading::other(reply);
    if (context.quarantined) return without_a_say();
    const resp::Value* const parts = reply.elements;
    return Reading::of({.vote = NodeVote::granted,
                        .subscribed = context.subscribed,
                        .line = {permits_in(parts[0]), parts[1].integer != 0, parts[2].integer != 0,
                                 ticket_in(parts[3]), ticket_in(parts[4])}});
}

void SurveySlots::encode(const Subject& subject, Wire& wire) const {
    wire.command("EVAL", kSurveyScript, "1", subject.resource.view(), subject.note.view(),
                 resp::Decimal(slots).view());
}

Reading SurveySlots::read(const resp::Value& reply, const ReplyContext& context) const {
    if (!reply.is_array_of({Type::string, Type::integer, Type::integer}) ||
        std::ssize(reply.elements[0].text) != slots) {
        return Reading::other(reply);
    }
    if (context.quarantined) return without_a_say();
    return Reading::of({.vote = NodeVote::granted,
                        .value = reply.elements[1].integer,
                        .text = reply.elements[0].text,
                        .line = {.ahead = permits_in(reply.elements[2])}});
}

}  // namespace quorumlock::nodes::requests
