#include "tools/cli/servers/redis_questions.h"

#include <chrono>
#include <format>
#include <map>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/nodes/redis/cause_advice.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"
#include "tools/cli/servers/redis_facts.h"

namespace quorumlock::nodes {

namespace {

constexpr int kMaxPauses = 3;

/// Errors that make every further question pointless.
bool refuses_all(std::string_view error) {
    switch (classify(error).what) {
        case ServerError::noauth:
        case ServerError::bad_credentials:
        case ServerError::denied:
        case ServerError::max_clients:
        case ServerError::database:
            return true;
        default:
            return false;
    }
}

}  // namespace

Cause writes_stall(const std::string& limit) {
    return CauseParts{.kind = CauseClass::unresponsive,
                      .what = "answers reads, but has not answered a write within " + limit,
                      .advice =
                          "writes may be paused by CLIENT PAUSE, which CLIENT UNPAUSE ends, or by "
                          "a FAILOVER; or the server has just stalled",
                      .failure = FailureCode::stalled}
        .cause();
}

/// Envoy joins the replies of its servers.
std::string odd_scan_text(const resp::Value& reply) {
    if (reply.type != resp::Type::array || reply.size < 4 || reply.size % 2 != 0)
        return "SCAN got a reply of the wrong type";
    return "SCAN was answered by " + std::to_string(reply.size / 2) +
           " servers, so a proxy shards the keys (" + kOneServerPerProxy + ")";
}

std::vector<ClusterPrimary> primaries_in(const resp::Value& reply, const NodeUri& seed,
                                         const NodeUri& cluster) {
    std::map<std::string, SlotRange> last_ranges;
    for (const SlotRange& range : slot_ranges(reply, seed)) {
        SlotRange& last = last_ranges[range.owner.text()];
        if (range.last >= last.last) last = range;
    }
    std::vector<ClusterPrimary> primaries;
    for (const auto& [place, range] : last_ranges) {
        NodeUri member = cluster;
        member.seeds.clear();
        member.in_cluster = true;
        member.host = range.owner.host;
        member.port = range.owner.port;
        member.label = place;
        primaries.push_back({std::move(member), tag_of_slot(range.last), range.owner_id});
    }
    return primaries;
}

std::string server_mark_key(std::string_view prefix, std::string_view id, std::string_view tag) {
    const std::string key = std::format("{}{}:mark", prefix, kRecordPrefix);
    return tag.empty() ? key : std::format("{}:{}:{}", key, id, tag);
}

RedisQuestions::RedisQuestions(NodeUri uri, Nanos time_limit, env::Env& env, QuestionEvents& events)
    : uri_(std::move(uri)),
      limit_(time_limit),
      env_(env),
      events_(events),
      session_(uri_, limit_, env, *this) {
    SeedQuestion::Events& seeds = *this;
    if (uri_.by_sentinel()) sentinels_.emplace(uri_, primary_question(uri_), limit_, env, seeds);
    PrimaryWatch::Events& watcher = *this;
    if (uri_.automatic) endpoints_.emplace(uri_, limit_, env, watcher);
}

void RedisQuestions::start() {
    stop();
    spoke_ = has_wrong_password_ = met_cluster_ = met_long_keys_ = false;
    unanswered_.reset();
    if (!session_.read_password(unread_)) {
        env_.arm(alarm_, env_.event_now());
    } else if (sentinels_) {
        sentinels_->ask();
    } else if (endpoints_) {
        endpoints_->locate();
    } else {
        session_.connect();
    }
}

void RedisQuestions::stop() {
    env_.disarm(alarm_);
    if (sentinels_) sentinels_->stop();
    if (endpoints_) endpoints_->stop();
    session_.drop();
}

void RedisQuestions::ask(std::initializer_list<std::string_view> words) {
    ask_encoded(resp::command(words));
}

void RedisQuestions::ask_encoded(std::string command) {
    unsent_.push_back(std::move(command));
    ++asked_;
}

void RedisQuestions::ask_for_keys(std::initializer_list<std::string_view> words) {
    scan_ = asked_;
    ask(words);
}

void RedisQuestions::send() {
    sent_ = env_.now();
    write_unsent();
}

/// Redis drops a client without a login once 1 KB of replies waits for it, and the refusals of a
/// whole batch are longer. So commands go one at a time until the server has accepted one.
void RedisQuestions::write_unsent() {
    std::string out;
    while (!unsent_.empty() && (admitted_ || out.empty())) {
        out += unsent_.front();
        unsent_.pop_front();
    }
    env_.arm(alarm_, env_.event_now() + limit_);
    session_.greet(out);
}

bool RedisQuestions::on_seed_reply(const resp::Value& reply, const NodeUri&) {
    if (!take_primary(reply, uri_)) return false;
    session_.connect();
    return true;
}

void RedisQuestions::on_primary(const HostAndPort& place) {
    endpoints_->stop();
    uri_.host = place.host;
    uri_.port = place.port;
    session_.connect();
}

void RedisQuestions::on_cluster() {
    met_cluster_ = true;
    fail({CauseClass::busy, "is a cluster that did not reply at first; run the command again"});
}

void RedisQuestions::on_connected() {
    unsent_.clear();
    asked_ = answered_ = 0;
    scan_.reset();
    admitted_ = false;
    pauses_ = 0;
    std::string auth;
    logging_in_ = append_auth(auth, uri_, session_.password());
    if (logging_in_) unsent_.push_back(std::move(auth));
    events_.on_connected();
}

void RedisQuestions::on_heard() { spoke_ = true; }

resp::Size RedisQuestions::next_reply_size() {
    return !logging_in_ && scan_ == answered_ ? resp::Size::large : resp::Size::ordinary;
}

void RedisQuestions::on_reply(const resp::Value& reply) {
    env_.arm(alarm_, env_.event_now() + limit_);
    if (reply.type == resp::Type::error && (logging_in_ || refuses_all(reply.text))) {
        has_wrong_password_ = reply.text.starts_with("WRONGPASS");
        return fail(cause_of(reply.text));
    }
    pauses_ = 0;
    if (!admitted_) {
        // The server looks a command up before it checks the login.
        admitted_ = reply.type != resp::Type::error ||
                    classify(reply.text).what != ServerError::unknown_command;
        if (!unsent_.empty()) write_unsent();
    }
    if (std::exchange(logging_in_, false)) return;
    if (answered_ == asked_) {
        return fail({CauseClass::broken, "the server sent more replies than it got commands"});
    }
    const std::uint64_t connection = session_.number();
    events_.on_answer(answered_++, reply);
    if (connection != session_.number() || answered_ < asked_) return;
    asked_ = answered_ = 0;
    scan_.reset();
    env_.disarm(alarm_);
    events_.on_batch_answered();
}

void RedisQuestions::on_disconnected(const Cause& cause) {
    if (!spoke_ && cause.kind != CauseClass::broken && session_.try_next()) return;
    met_long_keys_ = session_.met_size_limit() && next_reply_size() == resp::Size::large;
    if (met_long_keys_) {
        return fail(advised(CauseClass::wrong_data, "one page of its keys is larger than 64 MiB",
                            "use a pattern that leaves the long keys out"));
    }
    fail(cause);
}

void RedisQuestions::on_alarm() {
    if (unread_.kind != CauseClass::none) return fail(std::exchange(unread_, {}));
    if (const auto paused = own_pause(CauseClass::unresponsive, env_.now() - alarm_.when())) {
        if (++pauses_ < kMaxPauses) return env_.arm(alarm_, env_.now() + limit_);
        return fail(*paused);
    }
    if (admitted_) unanswered_ = answered_;
    const auto limit = std::chrono::duration_cast<std::chrono::milliseconds>(limit_);
    // An endpoint has replied on another connection.
    fail(session_.no_answer(
        CauseClass::unresponsive,
        std::format("connected, but no answer within {} ms ({})", limit.count(), session_.where()),
        /*may_be_mute=*/!endpoints_));
}

void RedisQuestions::fail(Cause cause) {
    stop();
    add_likely_causes(cause, limit_);
    events_.on_failed(cause);
}

}  // namespace quorumlock::nodes
