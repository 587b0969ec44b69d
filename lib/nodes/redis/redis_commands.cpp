#include "lib/nodes/redis/redis_commands.h"

#include "lib/base/bounds.h"
#include "lib/base/check.h"
#include "lib/base/text.h"
#include "lib/nodes/node_uri.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

bool has_hash_tag(std::string_view name) noexcept {
    const Cut tag = cut(cut(name, '{').after, '}');
    return tag.found && !tag.before.empty();
}

namespace {

/// Half of DEFAULT_LIFE_MS in scripts/parts/count.lua.
constexpr Nanos kDefaultRetention = std::chrono::minutes(1);

void append_key(std::string& to, std::string_view prefix, std::string_view resource) {
    const bool tagged = has_hash_tag(resource);
    to += prefix;
    if (!tagged) to += '{';
    to += resource;
    if (!tagged) to += '}';
}

}  // namespace

std::int64_t whole_ms(Nanos ttl) noexcept {
    return std::chrono::ceil<std::chrono::milliseconds>(ttl).count();
}

std::string counter_key(std::string_view resource) {
    std::string key;
    append_key(key, kCounterPrefix, resource);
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
    // A little less than the age at which count.lua starts a counter again.
    const Nanos young = std::min<Nanos>(retention_, std::chrono::minutes(1)) - 2 * clock.lead() -
                        std::chrono::seconds(2);
    const std::int64_t floor = std::max(in_us(clock.to_server(now) - young), counts_from_);
    if (streak_ > 0 && young_.last_seen(ask) > floor) return {};
    const std::int64_t number = counter_start_.propose(ask.number, now);
    const Nanos expected = std::chrono::microseconds(number) - clock.to_server(now);
    return {number, std::max(expected, Nanos{0}) + clock.lead()};
}

/// A late SET is harmless only if no client's counter has a shorter life. So this is the default,
/// which no other default is below.
bool RedisCommands::expects_new_name(const PlainAcquire& history) const noexcept {
    return proposes_ && retention_ == kDefaultRetention && history.has_streak(streak_);
}

/// The expiry is absolute. So if the SET comes after a larger counter has expired, its own counter
/// has expired too.
std::string_view RedisCommands::compose_start(const Ask& ask, std::int64_t number) {
    const std::pair key(ask.number, number);
    if (ask.number != 0 && key == last_start_key_) return last_start_;
    counter_key_ = prefix_;
    append_key(counter_key_, kCounterPrefix, ask.resource);
    const resp::Decimal expiry(number / 1000 + whole_ms(counter_life()));
    last_start_ = resp::write_command(start_room_, "SET", counter_key_,
                                      resp::Decimal(number).view(), "NX", "PXAT", expiry.view());
    last_start_key_ = key;
    return last_start_;
}

/// Calls write() with the arguments of scripts/parts/count.lua.
template <class Write>
auto RedisCommands::with_counting(const VoteCommand& command, const Write& write) const {
    using resp::Decimal;
    const Proposal& proposal = command.proposal;
    const Decimal wall(command.counter), from(command.restarts ? kMaxFence : counts_from_);
    const std::string_view trusts = command.judges ? "0" : "1";
    if (proposal.number == 0 && retention_ == kDefaultRetention) {
        if (command.judges) return write(wall.view(), from.view());
        return write(wall.view(), from.view(), trusts);
    }
    // Rule F4: the counter expires only after the clock has passed the proposal.
    const Decimal life(whole_ms(counter_life() + proposal.max_lead));
    if (proposal.number == 0) return write(wall.view(), from.view(), trusts, life.view());
    return write(wall.view(), from.view(), trusts, life.view(), Decimal(proposal.number).view(),
                 Decimal(in_us(proposal.max_lead)).view());
}

std::string_view RedisCommands::compose_anew(const VoteCommand& command) {
    last_ = {};  // in case encode() runs out of memory
    last_wording_ = command.wording();
    return last_ = encode(command);
}

std::string_view RedisCommands::encode(const VoteCommand& command) {
    if (command.token->shared() && !command.alone) {
        write_shared(command);
        return room_;
    }
    const auto run = [&](std::string_view text, std::string_view sha, const auto&... rest) {
        if (!command.by_text) return resp::write_command(room_, "EVALSHA", sha, rest...);
        return std::string_view(room_ = resp::command({"EVAL", text, rest...}));
    };
    const std::string_view resource = command.resource;
    std::string_view token = command.token->view();
    if (command.deletion == Deletion::delex)
        return resp::write_command(room_, "DELEX", resource, "IFEQ", token);
    if (command.deletion == Deletion::delifeq)
        return resp::write_command(room_, "DELIFEQ", resource, token);
    if (command.step == Step::release)
        return run(kReleaseScript, kReleaseSha, "1", resource, token);
    if (!command.note.empty()) token = value_.assign(token).append(" ").append(command.note);
    const resp::Decimal ttl_ms(whole_ms(command.ttl));
    const std::string_view ttl = ttl_ms.view();
    if (command.step == Step::extend)
        return run(kExtendScript, kExtendSha, "1", resource, token, ttl);
    if (command.step == Step::repair || (command.step == Step::acquire && !command.fence)) {
        if (command.reports_more)
            return run(kAcquireScript, kAcquireSha, "1", resource, token, ttl);
        return resp::write_command(room_, "SET", resource, token, "NX", "PX", ttl);
    }
    counter_key_ = prefix_;
    append_key(counter_key_, kCounterPrefix, resource);
    if (command.step == Step::raise) {
        const resp::Decimal number(command.counter), life(whole_ms(counter_life()));
        if (command.restarts) {
            return room_ = resp::command({"EVAL", kRestoreCounterScript, "2", resource,
                                          counter_key_, token, number.view(), life.view()});
        }
        return run(kRaiseScript, kRaiseSha, "2", resource, counter_key_, token, number.view(),
                   life.view());
    }
    QL_CHECK(command.step == Step::acquire);
    return with_counting(command, [&](const auto&... counting) {
        return run(kAcquireScript, kAcquireSha, "2", resource, counter_key_, token, ttl,
                   counting...);
    });
}

std::string readers_key(std::string_view resource) { return key_beside(kReadersPrefix, resource); }
std::string writer_key(std::string_view resource) { return key_beside(kWriterPrefix, resource); }

void RedisCommands::write_shared(const VoteCommand& command) {
    const std::string_view key = command.resource, token = command.token->view();
    const std::string readers = prefix_ + readers_key(key),
                      ttl = std::to_string(whole_ms(command.ttl));
    const auto run = [&](std::string_view text, std::string_view sha, const auto&... rest) {
        room_ = resp::command(
            {command.by_text ? "EVAL" : "EVALSHA", command.by_text ? text : sha, rest...});
    };
    if (command.step == Step::release)
        return run(kSharedScript, kSharedSha, "2", key, readers, token);
    if (command.step == Step::extend)
        return run(kSharedScript, kSharedSha, "2", key, readers, token, ttl);
    if (command.step == Step::raise)
        return run(kRaiseSharedScript, kRaiseSharedSha, "2", key, prefix_ + counter_key(key), token,
                   std::to_string(command.counter), std::to_string(whole_ms(counter_life())));
    value_.assign(token)
        .append(command.note.empty() ? " readers" : " readers ")
        .append(command.note);
    if (command.step == Step::repair)
        return run(kAcquireSharedScript, kAcquireSharedSha, "3", key, key, readers, value_, ttl);
    QL_CHECK(command.step == Step::acquire);
    const auto acquire = [&](const auto&... counting) {
        run(kAcquireSharedScript, kAcquireSharedSha, "4", key,
            command.fence ? prefix_ + counter_key(key) : std::string(key), readers,
            prefix_ + writer_key(key), value_, ttl, counting...);
    };
    if (!command.fence) return acquire();
    with_counting(command, acquire);
}

}  // namespace quorumlock::nodes
