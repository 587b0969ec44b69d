#include "lib/nodes/redis/plain_acquire.h"

#include <utility>

#include "lib/base/text.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes {

std::optional<PlainAcquire::Result> PlainAcquire::on_reply(const resp::Value& reply) {
    using resp::Type;
    if (++replies_ == 1) {
        result_.locked = reply.type == Type::status;
        result_.may_be_locked =
            reply.type == Type::error ? !classify(reply.text).not_applied : reply.type != Type::nil;
    }
    if (replies_ == 2) result_.started = reply.type == Type::status;
    if (replies_ < 3) return std::nullopt;
    replies_ = 0;
    if (reply.is_array_of({Type::string, Type::string})) {
        const std::int64_t seconds =
            parse_number<std::uint32_t>(reply.elements[0].text).value_or(0);
        const auto micros = parse_number<std::uint32_t>(reply.elements[1].text);
        if (seconds > 0 && micros) result_.clock_us = seconds * 1'000'000 + *micros;
    }
    return std::exchange(result_, {});
}

}  // namespace quorumlock::nodes
