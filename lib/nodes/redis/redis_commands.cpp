#include "lib/nodes/redis/redis_commands.h"

#include "lib/base/bounds.h"
#include "lib/base/text.h"
#include "lib/nodes/node_uri.h"

namespace quorumlock::nodes {

bool has_hash_tag(std::string_view name) noexcept {
    const Cut tag = cut(cut(name, '{').after, '}');
    return tag.found && !tag.before.empty();
}

void append_counter_key(std::string& to, std::string_view resource) {
    const bool tagged = has_hash_tag(resource);
    to += kCounterPrefix;
    if (!tagged) to += '{';
    to += resource;
    if (!tagged) to += '}';
}

std::int64_t whole_ms(Nanos ttl) noexcept {
    return std::chrono::ceil<std::chrono::milliseconds>(ttl).count();
}

std::string counter_key(std::string_view resource) {
    std::string key;
    append_counter_key(key, resource);
    return key;
}

std::string key_beside(std::string_view prefix, std::string_view resource) {
    std::string key(prefix);
    if (has_hash_tag(resource)) return key.append(":").append(resource);
    return key.append("{").append(resource).append("}");
}

std::string mark_key(std::string_view job) { return key_beside(kMarkPrefix, job); }

std::string promotion_key(const NodeOptions& options) {
    return (options.commands ? options.commands->prefix() : "") + std::string(kPromotionPrefix);
}

KeyValue split_value(std::string_view value) noexcept {
    constexpr std::size_t kLength = Token::kLength;
    const std::string_view token = value.substr(0, kLength);
    const bool noted = value.size() > kLength && value[kLength] == ' ' &&
                       (token == kReaders.view() || Token::parse(token).has_value());
    return noted ? KeyValue{value.substr(0, kLength), value.substr(kLength + 1)}
                 : KeyValue{value.substr(0, 64), {}};
}

Proposal RedisCommands::propose(const Ask& ask, const ServerClock& clock, Instant now) {
    if (!proposes_ && clock.lag(now) > Nanos{0}) {  // Rule F11
        const Nanos ahead = clock.lag(now) + clock.lead();
        return {in_us(clock.to_server(now) + ahead), ahead + ServerClock::kMaxLead};
    }
    if (!proposes_ || !clock.is_reliable()) return {};
    const std::int64_t number = counter_start_.propose(ask.number, now);
    const Nanos expected = std::chrono::microseconds(number) - clock.to_server(now);
    return {number, std::max(expected, Nanos{0}) + clock.lead()};
}

std::int64_t RedisCommands::plain_start(bool expects_new, const Proposal& proposal,
                                        const ServerClock& clock, Instant now) const {
    if (!protocol::may_start_unchecked(retention_) || !(all_new_ || expects_new)) return 0;
    if (proposes_) return proposal.number;
    // FLUSHALL starts no quarantine, so the only server's clock must soon pass the number.
    constexpr Nanos kMaxPlainLead = std::chrono::milliseconds(25);
    const bool near = clock.is_reliable() && clock.lead() < kMaxPlainLead;
    return near && proposal.number == 0 ? in_us(clock.to_server(now) + clock.lead()) : 0;
}

std::string readers_key(std::string_view resource) { return key_beside(kReadersPrefix, resource); }
/// A downgrade keeps the second half of the token, and an adoption changes it.
std::string note_key(std::string_view resource, std::string_view token) {
    return writer_key(resource)
        .append("#quorumlock:holder:")
        .append(token.substr(token.size() / 2));
}

std::string writer_key(std::string_view resource) { return key_beside(kWriterPrefix, resource); }

}  // namespace quorumlock::nodes
