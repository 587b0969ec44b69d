#include "lib/nodes/redis/requests/acquires.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "lib/base/bounds.h"
#include "lib/base/text.h"
#include "lib/env/lasting.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes::requests {

using resp::Type;

namespace {

/// Why the key that refuses an acquire cannot be one of our locks. Null if it can.
const Cause* foreign_key_cause(bool is_string, std::int64_t remaining) {
    const auto& typed = env::lasting([] {
        return Cause{CauseClass::wrong_data, "the key is not a string"};
    });
    const auto& endless = env::lasting([] {
        return Cause{CauseClass::wrong_data, "the key never expires"};
    });
    if (!is_string) return &typed;
    return remaining == -1 ? &endless : nullptr;
}

/// Calls `run` with the arguments of scripts/parts/count.lua.
template <class F>
void with_counting(ScriptAcquire::Count count, const Proposal& proposal, const Wire& wire, F run) {
    using Count = ScriptAcquire::Count;
    if (count == Count::no) return run();
    const resp::Decimal wall(wire.clock.own_seconds());
    const resp::Decimal from(count == Count::anew ? kMaxFence : wire.commands.counts_from());
    const std::string_view trusts = wire.clock.trusted() ? "1" : "0";
    // Rule F4: the counter expires only after the clock has passed the proposal.
    const resp::Decimal life = in_whole_ms(wire.commands.counter_life() + proposal.max_lead);
    if (proposal.number == 0) return run(wall.view(), from.view(), trusts, life.view());
    run(wall.view(), from.view(), trusts, life.view(), resp::Decimal(proposal.number).view(),
        resp::Decimal(in_us(proposal.max_lead)).view());
}

/// Parses {0, remaining ms, note, token}. The last two may be missing: see scripts/parts/take.lua.
Reading read_refusal(const resp::Value& reply, bool subscribed) {
    const bool has_token =
        reply.is_array_of({Type::integer, Type::integer, Type::string, Type::string});
    const bool has_note =
        has_token || reply.is_array_of({Type::integer, Type::integer, Type::string});
    if (!has_note && !reply.is_array_of({Type::integer, Type::integer}))
        return Reading::other(reply);
    if (reply.elements[0].integer != 0) return Reading::other(reply);
    return Reading::of({.vote = NodeVote::refused,
                        .value = std::max<std::int64_t>(reply.elements[1].integer, -1),
                        .text = has_token ? reply.elements[3].text : std::string_view{},
                        .note = has_note ? reply.elements[2].text : std::string_view{},
                        .cause = foreign_key_cause(has_note, reply.elements[1].integer),
                        .subscribed = subscribed});
}

}  // namespace

void SetAcquire::encode(const Subject& subject, Wire& wire) const {
    wire.command("SET", subject.resource.view(), wire.value_of(subject), "NX", "PX",
                 in_whole_ms(subject.ttl).view());
}

Reading SetAcquire::read(const resp::Value& reply, const ReplyContext& /*context*/) {
    if (reply.type == Type::status) return Reading::of({.vote = NodeVote::granted});
    return reply.type == Type::nil ? Reading::vote(NodeVote::refused) : Reading::other(reply);
}

void ScriptAcquire::encode(const Subject& subject, Wire& wire) const {
    const std::string_view key = subject.resource.view(), value = wire.value_of(subject);
    const std::string_view counter = count == Count::no ? key : wire.counter_of(subject);
    const resp::Decimal ttl = in_whole_ms(subject.ttl);
    const auto run = [&](const auto&... counting) {
        if (subject.token.shared()) {
            wire.script(by_text, kAcquireSharedScript, kAcquireSharedSha, "4", key, counter,
                        wire.readers_of(subject), wire.commands.prefix() + writer_key(key), value,
                        ttl.view(), counting...);
        } else if (count == Count::no) {
            wire.script(by_text, kAcquireScript, kAcquireSha, "1", key, value, ttl.view());
        } else {
            wire.script(by_text, kAcquireScript, kAcquireSha, "2", key, counter, value, ttl.view(),
                        counting...);
        }
    };
    with_counting(count, proposal, wire, run);
}

Reading ScriptAcquire::read(const resp::Value& reply, const ReplyContext& context) const {
    if (count == Count::no && reply.type == Type::status) return SetAcquire::read(reply, context);
    if (count == Count::no || reply.type == Type::error)
        return read_refusal(reply, context.subscribed);
    ServerClock& clock = context.clock;
    if (context.awaited && !is_fallback) clock.note_trip(context.now - asked);
    // A server that has ignored our proposal replies {its clock}, which improves the next proposal
    // (rule F7).
    const bool at_its_clock = reply.is_array_of({Type::integer});
    const resp::Value& counted = at_its_clock ? reply.elements[0] : reply;
    const std::int64_t number = counted.type == Type::integer ? counted.integer : 0;
    if (at_its_clock) {
        clock.correct(number / 1000, asked);
    } else if (!is_fallback) {
        // The name was new if its counter has just started: at the proposal, or else at the clock.
        context.names.note(proposal.number != 0 ? number == proposal.number
                                                : number >= in_us(clock.to_server(asked)) - 1000);
    }
    // Only a valid fencing token is a vote (rule F1). Other commands reply 1 at most, and a counter
    // is always larger.
    if (number <= 1 || number > kMaxFence) return read_refusal(counted, context.subscribed);
    return Reading::of({.vote = NodeVote::granted, .counter = number});
}

/// The counter follows the lock, so that no other holder comes between them. Its expiry is
/// absolute: see protocol::may_start_unchecked().
void PlainAcquire::encode(const Subject& subject, Wire& wire) const {
    SetAcquire{}.encode(subject, wire);
    const resp::Decimal expiry(proposal / 1000 + whole_ms(wire.commands.counter_life()));
    wire.command("SET", wire.counter_of(subject), resp::Decimal(proposal).view(), "NX", "PXAT",
                 expiry.view());
    wire.command("TIME");
}

Reading PlainAcquire::read(const resp::Value& reply, const ReplyContext& context) {
    if (++replies == 1) {
        start.locked = reply.type == Type::status;
        may_be_locked =
            reply.type == Type::error ? !classify(reply.text).not_applied : reply.type != Type::nil;
    }
    if (replies == 2) start.started = reply.type == Type::status;
    if (replies < 3) return {Reading::Kind::more, {}};
    if (context.awaited) context.clock.note_trip(context.now - asked);
    if (const std::int64_t shown = time_in(reply); context.clock.is_plausible(shown)) {
        start.clock_us = shown;
        context.clock.correct(shown / 1000, asked);
    }
    context.names.note(start.was_new());
    if (start.is_vote(proposal))
        return Reading::of({.vote = NodeVote::granted, .counter = proposal});
    const auto& not_counted = env::lasting([] {
        return Cause{CauseClass::busy, "gave no fencing token in time"};
    });
    const NodeVote without_script = may_be_locked ? NodeVote::unknown : NodeVote::failed;
    return {Reading::Kind::fall_back, {.vote = without_script, .cause = &not_counted}};
}

/// If our SET has taken the lock, the script recognises the token, and only issues the fencing
/// token.
std::optional<ScriptAcquire> PlainAcquire::fallback() const {
    using Count = ScriptAcquire::Count;
    return ScriptAcquire{.count = start.started ? Count::anew : Count::yes,
                         .asked = asked,
                         .is_fallback = true,
                         .may_be_locked = may_be_locked};
}

void Downgrade::encode(const Subject& subject, Wire& wire) const {
    const std::string_view key = subject.resource.view();
    const std::string_view counter = counts ? wire.counter_of(subject) : key;
    const std::string readers = subject.alone ? std::string(key) : wire.readers_of(subject);
    const std::string both = std::string(former.view()).append(wire.value_of(subject));
    with_counting(counts ? ScriptAcquire::Count::yes : ScriptAcquire::Count::no, proposal, wire,
                  [&](const auto&... counting) {
                      wire.command("EVAL", kDowngradeScript, "3", key, counter, readers, both,
                                   in_whole_ms(subject.ttl).view(), counting...);
                  });
}

Reading Downgrade::read(const resp::Value& reply, const ReplyContext& /*context*/) const {
    if (!counts && reply.type == Type::status) return Reading::vote(NodeVote::granted);
    const resp::Value& number = reply.is_array_of({Type::integer}) ? reply.elements[0] : reply;
    if (number.type != Type::integer) return Reading::other(reply);
    if (number.integer == 0) return Reading::vote(NodeVote::absent);
    if (number.integer < 0) return Reading::vote(NodeVote::refused);
    if (!counts || number.integer == 1) return Reading::other(reply);
    return Reading::of({.vote = NodeVote::granted, .counter = number.integer});
}

}  // namespace quorumlock::nodes::requests
