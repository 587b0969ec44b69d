#include "lib/nodes/redis/requests/records.h"

#include <chrono>
#include <cstdint>

#include "lib/base/bounds.h"
#include "lib/base/text.h"
#include "lib/env/lasting.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes::requests {

using resp::Type;

namespace {

bool is_text_or_nil(const resp::Value& value) {
    return value.type == Type::string || value.type == Type::nil;
}

}  // namespace

void Inspect::encode(const Subject& subject, Wire& wire) const {
    if (!with_counter) return wire.command("EVAL", kInspectScript, "1", subject.resource.view());
    wire.command("EVAL", kInspectScript, "2", subject.resource.view(), wire.counter_of(subject));
}

Reading Inspect::read(const resp::Value& reply, const ReplyContext& /*context*/) const {
    const resp::Value* const parts = reply.elements;
    if (reply.type != Type::array || reply.size != 3 || !is_text_or_nil(parts[0]) ||
        parts[1].type != Type::integer || !is_text_or_nil(parts[2])) {
        return other_or_fewer_keys(reply, with_counter);
    }
    const auto counter = parse_number<std::int64_t>(parts[2].text).value_or(0);
    if (parts[0].type == Type::nil)
        return Reading::of({.vote = NodeVote::absent, .counter = counter});
    const KeyValue found = split_value(parts[0].text);
    return Reading::of({.vote = NodeVote::refused,
                        .value = parts[1].integer,
                        .text = found.token,
                        .note = found.note,
                        .counter = counter});
}

void ReadMark::encode(const Subject& subject, Wire& wire) const {
    wire.command("EVAL", kReadMarkScript, "1",
                 wire.commands.prefix() + mark_key(subject.resource.view()));
}

Reading ReadMark::read(const resp::Value& reply, const ReplyContext& context) const {
    const bool has_time =
        reply.type == Type::array && reply.size == 2 && reply.elements[1].type == Type::integer;
    const resp::Value& stored = has_time ? reply.elements[0] : reply;
    if (!is_text_or_nil(stored)) return Reading::other(reply);
    if (has_time) context.clock.correct(reply.elements[1].integer, asked);
    const auto& lost = env::lasting([] {
        return Cause{CauseClass::busy, "restarted, and may have lost the record of a run"};
    });
    const auto& no_doubt = env::lasting([] { return Cause{}; });
    if (stored.type == Type::nil) {
        // After a restart, a missing record does not prove that the job has not run (rule G1).
        if (context.quarantined) return Reading::failed(lost);
        return Reading::of({.vote = NodeVote::absent});
    }
    const Cut mark = cut(stored.text, ' ');
    const Nanos end =
        clamped<std::chrono::milliseconds>(parse_number<std::int64_t>(mark.before).value_or(0));
    context.text = one_line(mark.after);
    // The status of a cluster's node does not say which of its members is quarantined.
    return Reading::of({.vote = NodeVote::refused,
                        .text = context.text,
                        .cause = context.quarantined ? &lost : &no_doubt,
                        .until = context.clock.from_server(end)});
}

void WriteMark::encode(const Subject& subject, Wire& wire) const {
    wire.command("EVAL", kMarkScript, "1",
                 wire.commands.prefix() + mark_key(subject.resource.view()),
                 in_whole_ms(wire.clock.to_server(mark->until)).view(), mark->text);
}

Reading WriteMark::read(const resp::Value& reply, const ReplyContext& /*context*/) {
    if (reply.type != Type::integer) return Reading::other(reply);
    return Reading::of({.vote = NodeVote::granted});
}

void ReadNote::encode(const Subject& subject, Wire& wire) const {
    wire.command("GET",
                 wire.commands.prefix() + note_key(subject.resource.view(), subject.token.view()));
}

Reading ReadNote::read(const resp::Value& reply, const ReplyContext& /*context*/) {
    constexpr std::size_t kMaxNoteBytes = 300;
    if (!is_text_or_nil(reply)) return Reading::other(reply);
    return Reading::of({.vote = NodeVote::granted, .note = reply.text.substr(0, kMaxNoteBytes)});
}

void WriteNote::encode(const Subject& subject, Wire& wire) const {
    const std::string key =
        wire.commands.prefix() + note_key(subject.resource.view(), subject.token.view());
    if (subject.ttl == Nanos{0}) return wire.command("DEL", key);
    wire.command("SET", key, subject.note.view(), "PX", in_whole_ms(subject.ttl).view());
}

Reading WriteNote::read(const resp::Value& reply, const ReplyContext& /*context*/) {
    if (reply.type != Type::status && reply.type != Type::integer) return Reading::other(reply);
    return Reading::of({.vote = NodeVote::granted});
}

void Announce::encode(const Subject& subject, Wire& wire) const {
    wire.command("EVAL", kAnnounceScript, "2", subject.resource.view(),
                 wire.commands.prefix() + writer_key(subject.resource.view()),
                 in_whole_ms(subject.ttl).view());
}

Reading Announce::read(const resp::Value& reply, const ReplyContext& context) {
    return WriteMark::read(reply, context);
}

}  // namespace quorumlock::nodes::requests
