#include "lib/nodes/redis/requests/holds.h"

#include <string_view>

#include "lib/base/check.h"
#include "lib/env/lasting.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/nodes/redis/requests/acquires.h"

namespace quorumlock::nodes::requests {

using resp::Type;

namespace {

/// See scripts/parts/replies.lua.
Reading done_absent_or_taken(const resp::Value& reply) {
    if (reply.type != Type::integer) return Reading::other(reply);
    if (reply.integer == 1) return Reading::vote(NodeVote::granted);
    return Reading::vote(reply.integer == 0 ? NodeVote::absent : NodeVote::refused);
}

bool is_zero(const resp::Value& reply) { return reply.type == Type::integer && reply.integer == 0; }

}  // namespace

void Raise::encode(const Subject& subject, Wire& wire) const {
    QL_CHECK(number > 0);
    const bool shared = subject.with_readers();
    wire.script(by_text, shared ? kRaiseSharedScript : kRaiseScript,
                shared ? kRaiseSharedSha : kRaiseSha, "2", subject.resource.view(),
                wire.counter_of(subject), subject.token.view(), resp::Decimal(number).view(),
                in_whole_ms(wire.commands.counter_life()).view());
}

Reading Raise::read(const resp::Value& reply, const ReplyContext& /*context*/) {
    if (reply.type != Type::integer) return Reading::other(reply);
    return Reading::of({.vote = reply.integer == 1 ? NodeVote::granted : NodeVote::absent});
}

void RestoreCounter::encode(const Subject& subject, Wire& wire) const {
    wire.command("EVAL", kRestoreCounterScript, "2", subject.resource.view(),
                 wire.counter_of(subject), subject.token.view(), resp::Decimal(number).view(),
                 in_whole_ms(wire.commands.counter_life()).view());
}

Reading RestoreCounter::read(const resp::Value& reply, const ReplyContext& context) {
    return Raise::read(reply, context);
}

void Extend::encode(const Subject& subject, Wire& wire) const {
    const std::string_view key = subject.resource.view(), token = subject.token.view();
    const resp::Decimal ttl = in_whole_ms(subject.ttl);
    if (subject.with_readers()) {
        return wire.script(by_text, kSharedScript, kSharedSha, "2", key, wire.readers_of(subject),
                           token, ttl.view());
    }
    wire.script(by_text, kExtendScript, kExtendSha, "1", key, token, ttl.view());
}

Reading Extend::read(const resp::Value& reply, const ReplyContext& context) {
    Reading reading = done_absent_or_taken(reply);
    if (!context.quarantined) return reading;
    // Only the service can know whether the key has survived the restart (rule G5).
    const auto& restarted = env::lasting([] {
        return Cause{CauseClass::quarantined, "restarted"};
    });
    if (reading.answer.vote == NodeVote::granted) reading.answer.cause = &restarted;
    if (!is_zero(reply)) return reading;
    // Rule G1: the restart has lost the key, but the lock may still be valid. Another client's key
    // proves that it is lost.
    const auto& lost = env::lasting([] {
        return Cause{CauseClass::quarantined, "restarted, and has lost this lock"};
    });
    return Reading::failed(lost);
}

void Repair::encode(const Subject& subject, Wire& wire) const {
    if (!subject.token.shared()) return SetAcquire{}.encode(subject, wire);
    const std::string_view key = subject.resource.view();
    wire.command("EVAL", kAcquireSharedScript, "3", key, key, wire.readers_of(subject),
                 wire.value_of(subject), in_whole_ms(subject.ttl).view());
}

Reading Repair::read(const resp::Value& reply, const ReplyContext& context) {
    if (reply.type == Type::status) return Reading::vote(NodeVote::granted);
    return SetAcquire::read(reply, context);
}

void Swap::encode(const Subject& subject, Wire& wire) const {
    QL_CHECK(subject.token.shared() || !former.shared());
    const auto run = [&](const auto&... keys) {
        wire.command("EVAL", kSwapScript, keys..., former.view(), wire.value_of(subject),
                     in_whole_ms(subject.ttl).view());
    };
    const std::string_view key = subject.resource.view();
    if (!former.shared() || subject.alone)
        return with_counter ? run("3", key, key, wire.counter_of(subject)) : run("1", key);
    const std::string readers = wire.readers_of(subject);
    return with_counter ? run("3", key, readers, wire.counter_of(subject)) : run("2", key, readers);
}

Reading Swap::read(const resp::Value& reply, const ReplyContext& /*context*/) const {
    if (reply.is_array_of({Type::integer, Type::integer})) {
        return Reading::of({.vote = NodeVote::granted,
                            .value = reply.elements[0].integer,
                            .counter = reply.elements[1].integer});
    }
    if (reply.type != Type::integer || reply.integer > 0)
        return other_or_fewer_keys(reply, with_counter);
    return done_absent_or_taken(reply);
}

void Release::encode(const Subject& subject, Wire& wire) const {
    const std::string_view key = subject.resource.view(), token = subject.token.view();
    if (subject.with_readers()) {
        return wire.script(by_text, kSharedScript, kSharedSha, "2", key, wire.readers_of(subject),
                           token);
    }
    wire.script(by_text, kReleaseScript, kReleaseSha, "1", key, token);
}

Reading Release::read(const resp::Value& reply, const ReplyContext& /*context*/) {
    return done_absent_or_taken(reply);
}

void DeleteIfEqual::encode(const Subject& subject, Wire& wire) const {
    const std::string_view key = subject.resource.view(), token = subject.token.view();
    if (how == Deletion::delex) return wire.command("DELEX", key, "IFEQ", token);
    wire.command("DELIFEQ", key, token);
}

/// If the command is refused or has deleted nothing, the script decides: the key may have a note.
Reading DeleteIfEqual::read(const resp::Value& reply, const ReplyContext& /*context*/) {
    const bool refused =
        reply.type == Type::error &&
        (classify(reply.text).forbidden() || classify(reply.text).what == ServerError::other);
    if (refused || is_zero(reply)) return {Reading::Kind::fall_back, {}};
    return done_absent_or_taken(reply);
}

}  // namespace quorumlock::nodes::requests
