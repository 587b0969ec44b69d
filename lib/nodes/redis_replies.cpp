#include "lib/nodes/redis_replies.h"

#include <algorithm>
#include <charconv>

#include "lib/base/bounds.h"
#include "lib/nodes/redis_commands.h"
#include "lib/nodes/redis_errors.h"

namespace quorumlock::nodes {

using resp::Type;
using std::chrono::milliseconds;

std::optional<Answer> answer_in(const resp::Value& reply, const Outstanding& entry,
                                const ReplyContext& context) {
    const bool done = reply.type == Type::status;
    const bool done_or_not = done || reply.type == Type::nil;
    const bool is_number = reply.type == Type::integer;
    const resp::Value* const parts = reply.elements;
    switch (entry.command) {
        case Command::acquire: {
            if (done && !entry.is.fence) return Answer{.outcome = Outcome::granted};
            if (!entry.is.tells_more) {
                if (reply.type != Type::nil) break;
                return Answer{.outcome = Outcome::refused, .value = -1};
            }
            if (is_number && entry.is.fence) {
                // Rule F1. Other commands reply 1 at most, and a counter is always larger.
                if (reply.integer <= 1 || reply.integer > kMaxFence) break;
                return Answer{.outcome = Outcome::granted, .counter = reply.integer};
            }
            const bool has_note = reply.size == 3;
            if (reply.type != Type::array || reply.size < 2 || reply.size > 3 ||
                parts[0].type != Type::integer || parts[0].integer != 0 ||
                parts[1].type != Type::integer || (has_note && parts[2].type != Type::string)) {
                break;
            }
            // The notification comes only if the subscription has not changed since.
            return Answer{.outcome = Outcome::refused,
                          .value = std::max<std::int64_t>(parts[1].integer, -1),
                          .note = has_note ? parts[2].text : std::string_view{},
                          .subscribed = entry.subscription != 0 &&
                                        entry.subscription == context.subscription};
        }
        case Command::raise:
            if (!is_number) break;
            return Answer{.outcome = reply.integer == 1 ? Outcome::raised : Outcome::absent};
        case Command::repair:
            if (!done_or_not) break;
            return Answer{.outcome = done ? Outcome::repaired : Outcome::taken, .value = -1};
        case Command::extend: {
            if (!is_number) break;
            if (reply.integer == 0 && context.quarantined) {
                // Rule G1: the restart has lost the key, but the lock may still be valid. Another
                // client's key proves that it is lost.
                static const Cause kLost{CauseClass::busy, "restarted, and has lost this lock"};
                return Answer{.outcome = Outcome::failed, .cause = &kLost};
            }
            return Answer{.outcome = reply.integer == 1   ? Outcome::extended
                                     : reply.integer == 0 ? Outcome::absent
                                                          : Outcome::taken,
                          .value = -1};
        }
        case Command::release:
        case Command::undo:
            if (!is_number) break;
            return Answer{.outcome = reply.integer == 1   ? Outcome::released
                                     : reply.integer == 0 ? Outcome::absent
                                                          : Outcome::taken,
                          .value = -1};
        case Command::inspect: {
            const auto is_text = [](Type type) {
                return type == Type::string || type == Type::nil;
            };
            if (reply.type != Type::array || reply.size != 3 || !is_text(parts[0].type) ||
                parts[1].type != Type::integer || !is_text(parts[2].type)) {
                break;
            }
            Answer answer{.outcome = Outcome::absent};
            const std::string_view digits = parts[2].text;
            std::from_chars(digits.data(), digits.data() + digits.size(), answer.counter);
            if (parts[0].type == Type::nil) return answer;
            answer.outcome = Outcome::taken;
            answer.value = parts[1].integer;
            const KeyValue found = split_value(parts[0].text);
            answer.text = found.token;
            answer.note = found.note;
            return answer;
        }
        case Command::read_mark: {
            if (reply.type == Type::nil) {
                // Rule G1: a restart may have lost it.
                static const Cause kLost{CauseClass::busy,
                                         "restarted, and may have lost the record of a run"};
                if (context.quarantined) return Answer{.outcome = Outcome::failed, .cause = &kLost};
                return Answer{.outcome = Outcome::absent};
            }
            if (reply.type != Type::string) break;
            std::int64_t end_ms = 0;
            const char* const end = reply.text.data() + reply.text.size();
            const char* text = std::from_chars(reply.text.data(), end, end_ms).ptr;
            if (text != end) ++text;  // a space
            context.text = one_line({text, static_cast<std::size_t>(end - text)});
            return Answer{.outcome = Outcome::taken,
                          .text = context.text,
                          .until = Instant(clamped<milliseconds>(end_ms) - context.server_clock)};
        }
        case Command::write_mark:
        case Command::announce:
            if (!is_number) break;
            return Answer{.outcome = Outcome::granted};
        case Command::ping:
            if (!done) break;
            return Answer{};
        default:
            break;
    }
    return std::nullopt;
}

}  // namespace quorumlock::nodes
