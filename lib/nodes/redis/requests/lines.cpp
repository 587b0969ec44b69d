#include "lib/nodes/redis/requests/lines.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include "lib/base/bounds.h"
#include "lib/env/lasting.h"

namespace quorumlock::nodes::requests {

using resp::Type;

namespace {

/// How long the line's key outlives its lease. It must match scripts/parts/members.lua.
constexpr std::int64_t kLineKeptMs = 10'000;

/// A quarantined server grants nothing, so its view of the line and the slots must not count.
Reading quarantined_reading() {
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
    const auto run = [&](std::string_view last, const auto&... keys) {
        constexpr std::array<std::string_view, 4> kActions{"", "enter", "pass", "leave"};
        wire.script(by_text, kLineScript, kLineSha, sizeof...(keys) == 1 ? "1" : "2", keys...,
                    kActions[static_cast<std::size_t>(ask.action)], subject.note.view(),
                    in_whole_ms(subject.ttl).view(), resp::Decimal(ask.ticket).view(),
                    resp::Decimal(ask.calls).view(), last);
    };
    const bool leaves = ask.action == LineAsk::Action::leave;
    const std::string_view line = subject.resource.view();
    const std::string_view bell = leaves && tracked ? "tracked" : "";
    if (ask.waiting == 0) return run(bell, line);
    std::string note = std::to_string(ask.waiting);
    if (!ask.label.empty())
        note.append(" ")
            .append(std::to_string(ask.ticket / 1'000'000))
            .append(" ")
            .append(ask.label);
    const std::string key = std::string(wire.bell_of(line, subject.note.view())).append("#note");
    run(leaves ? bell : note, line, std::string_view(key));
}

std::optional<MoveInLine> MoveInLine::fallback() const {
    if (by_text && ask.waiting == 0) return std::nullopt;
    MoveInLine plain = *this;
    plain.by_text = true;
    plain.ask.waiting = 0;
    return plain;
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
    if (!reply.is_array_of({kInteger, kInteger, kInteger, kInteger, kInteger, kInteger}))
        return other_or_fewer_keys(reply, ask.waiting != 0);
    if (context.quarantined) return quarantined_reading();
    const resp::Value* const parts = reply.elements;
    return Reading::of({.vote = NodeVote::granted,
                        .subscribed = context.subscribed,
                        .line = {permits_in(parts[0]), parts[1].integer != 0, parts[2].integer != 0,
                                 ticket_in(parts[3]), ticket_in(parts[4]), permits_in(parts[5])}});
}

void SurveySlots::encode(const Subject& subject, Wire& wire) const {
    const int keys = 1 + slots + (with_line ? 1 : 0);
    wire.begin(static_cast<std::size_t>(keys) + 4);
    wire.word("EVAL");
    wire.word(kSurveyScript);
    wire.word(resp::Decimal(keys).view());
    wire.word(subject.resource.view());
    for (int slot = 0; slot < slots; ++slot)
        wire.word(subject.resource.view(), resp::Decimal(slot).view());
    if (with_line) wire.word(subject.note.view());
    wire.word(resp::Decimal(slots).view());
}

Reading SurveySlots::read(const resp::Value& reply, const ReplyContext& context) const {
    if (!reply.is_array_of({Type::string, Type::integer, Type::integer}) ||
        std::ssize(reply.elements[0].text) != slots) {
        return other_or_fewer_keys(reply, with_line);
    }
    if (context.quarantined) return quarantined_reading();
    return Reading::of({.vote = NodeVote::granted,
                        .value = reply.elements[1].integer,
                        .text = reply.elements[0].text,
                        .line = {.ahead = permits_in(reply.elements[2])}});
}

void WatchSlots::encode(const Subject& subject, Wire& wire) const {
    const std::string_view which = subject.note.view();
    const auto keys = std::ranges::count(which, '1');
    wire.begin(static_cast<std::size_t>(keys) + 5);
    wire.word("EVAL");
    wire.word(kWatchScript);
    wire.word(resp::Decimal(keys).view());
    for (std::int64_t slot = 0; slot < std::ssize(which); ++slot) {
        if (which[static_cast<std::size_t>(slot)] == '1')
            wire.word(subject.resource.view(), resp::Decimal(slot).view());
    }
    wire.word(which);
    wire.word(timed ? "1" : "0");
}

Reading WatchSlots::read(const resp::Value& reply, const ReplyContext& context) const {
    Reading found = SurveySlots{slots}.read(reply, context);
    found.answer.subscribed = context.subscribed;
    return found;
}

}  // namespace quorumlock::nodes::requests
