#include "lib/nodes/redis/sentinel/sentinel_link.h"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include "lib/base/text.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/connecting/seed_question.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

namespace {

constexpr std::string_view kFailoverBegins = "+try-failover";
constexpr std::string_view kFailoverEnds = "+switch-master";
constexpr Nanos kSentinelPing = std::chrono::seconds(15);
constexpr Nanos kSentinelPoll = std::chrono::seconds(1);

/// Sentinel describes a server as {name, value, name, value, ...}.
std::string_view sentinel_field(const resp::Value& server, std::string_view name) {
    for (std::size_t i = 0; server.type == resp::Type::array && i + 1 < server.size; i += 2) {
        if (server.elements[i].text == name) return server.elements[i + 1].text;
    }
    return {};
}

HostAndPort place_of(std::string_view host, std::string_view port) {
    return {std::string(host), parse_number<std::uint16_t>(port).value_or(0)};
}

HostAndPort place_of(const resp::Value& server) {
    return place_of(sentinel_field(server, "ip"), sentinel_field(server, "port"));
}

bool has_flag(const resp::Value& server, std::string_view flag) {
    return sentinel_field(server, "flags").find(flag) != std::string_view::npos;
}

void take_id(const resp::Value& server, SentinelReport& report) {
    const std::string_view id = sentinel_field(server, "runid");
    if (!id.empty()) report.ids.emplace_back(id);
}

/// SENTINEL MASTER describes the old primary until the failover has ended. GET-MASTER-ADDR-BY-NAME
/// names the new one as soon as Sentinel has seen the promotion, and the epoch changes then too.
void take_state(const resp::Value& primary, const NodeUri& uri, SentinelReport& report) {
    take_id(primary, report);
    report.epoch = parse_number<std::int64_t>(sentinel_field(primary, "config-epoch")).value_or(-1);
    report.replicas = parse_number<std::int64_t>(sentinel_field(primary, "num-slaves")).value_or(0);
    report.failing_over = has_flag(primary, "failover_in_progress") &&
                          uri.reachable(place_of(primary)) == report.primary;
}

void take_others(const resp::Value& all, const NodeUri& uri, SentinelReport& report) {
    for (std::size_t i = 0; all.type == resp::Type::array && i < all.size; ++i) {
        const resp::Value& other = all.elements[i];
        HostAndPort place = uri.reachable(place_of(other));
        if (place.host.empty() || place.port == 0) continue;
        take_id(other, report);
        report.others.push_back({std::move(place), std::string(sentinel_field(other, "runid")),
                                 has_flag(other, "s_down")});
    }
}

}  // namespace

SentinelLink::SentinelLink(const NodeUri& uri, Nanos limit, env::Env& env, Events& events)
    : uri_(uri),
      name_(uri.primary),
      limit_(limit),
      env_(env),
      events_(events),
      access_(seed_access(uri)),
      session_(access_, limit, env, *this),
      backoff_(std::chrono::milliseconds(250), std::chrono::seconds(5)) {
    session_.keep_slow_connections();
}

void SentinelLink::point_to(const HostAndPort& place) {
    stop();
    access_.host = place.host;
    access_.port = place.port;
    access_.last_address.clear();
    named_before_.reset();
    awaited = late = due = met_stranger_ = false;
}

void SentinelLink::expect(const SentinelPeer& peer, const SentinelReport& source) {
    expected_id_ = peer.id;
    source_ids_ = source.ids;
    if (source.has_password) share_password(uri_, access_);
}

void SentinelLink::stop() {
    phase_ = Phase::off;
    report_.reset();
    env_.disarm(alarm_);
    session_.drop();
}

void SentinelLink::ask() {
    due = false;
    if (asking()) return;
    // A subscribed connection takes no commands, so it is replaced.
    const bool reuses = polls();
    phase_ = Phase::asking;
    asked_at_ = env_.event_now();
    parts_.clear();
    cause_ = {};
    if (!reuses) return connect();
    env_.disarm(alarm_);
    session_.begin_wait();
    write_question({});
}

bool SentinelLink::check() {
    if (phase_ != Phase::listening) return polls();
    if (pinged_) return false;
    ping();
    return true;
}

void SentinelLink::connect() {
    env_.disarm(alarm_);
    // A missing password is reported only if the Sentinel does not reply without one.
    (void)session_.read_password(cause_);
    session_.connect();
}

/// The subscription is in the same write as the question, so no failover begins between them.
void SentinelLink::on_connected() {
    parts_.clear();
    subscribed_ = pinged_ = false;
    std::string bytes;
    if (append_auth(bytes, access_, session_.password())) parts_.push_back(Part::auth);
    write_question(std::move(bytes));
    session_.write(resp::command({"SUBSCRIBE", kFailoverBegins, kFailoverEnds}));
    parts_.push_back(Part::subscribe);
}

void SentinelLink::write_question(std::string bytes) {
    draft_ = {};
    resp::append_command(bytes, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name_});
    resp::append_command(bytes, {"SENTINEL", "MASTER", name_});
    resp::append_command(bytes, {"SENTINEL", "SENTINELS", name_});
    parts_.insert(parts_.end(), {Part::address, Part::state, Part::others});
    if (expected_id_) {
        resp::append_command(bytes, {"SENTINEL", "MYID"});
        parts_.push_back(Part::id);
    }
    session_.write(bytes);
}

void SentinelLink::on_reply(const resp::Value& reply) {
    if (parts_.empty()) return on_message(reply);
    const Part part = parts_.front();
    parts_.pop_front();
    if (take(part, reply) && parts_.empty()) deliver();
}

/// Returns false if the link has failed. The Sentinel may forbid everything but the address.
bool SentinelLink::take(Part part, const resp::Value& reply) {
    const bool refused = reply.type == resp::Type::error;
    if (refused && part <= Part::address) {
        // Only a Sentinel of the URI may ask for the servers' password. A learned or unconfirmed
        // address may belong to a stranger (rule N19).
        const bool configured = !expected_id_ && !session_.guessed();
        if (configured && classify(reply.text).what == ServerError::noauth &&
            share_password(uri_, access_)) {
            connect();
        } else {
            fail(seed_error(reply.text, session_.where(), /*is_sentinel=*/true));
        }
        return false;
    }
    if (part == Part::address) {
        NodeUri found;
        if (!take_primary(reply, found)) {
            fail(seed_knows_nothing(session_.where(), /*is_sentinel=*/true));
            return false;
        }
        draft_.primary = uri_.reachable({found.host, found.port});
    }
    if (part == Part::state) take_state(reply, uri_, draft_);
    if (part == Part::others) take_others(reply, uri_, draft_);
    if (part == Part::id && !refused) draft_.own_id = reply.text;
    if (part == Part::subscribe) subscribed_ = !refused;
    return true;
}

/// Checks that this Sentinel belongs to our deployment (rule N14). If SENTINEL MYID is forbidden,
/// it must know a process that its source knows.
bool SentinelLink::is_expected(const SentinelReport& report) const {
    // At an address that DNS has not confirmed, it must know a process that it knew before
    // (rule N17).
    if (session_.guessed() && std::ranges::find_first_of(report.ids, last_ids_) == report.ids.end())
        return false;
    if (!expected_id_ || expected_id_->empty()) return true;
    if (!report.own_id.empty()) return report.own_id == *expected_id_;
    return std::ranges::find_first_of(report.ids, source_ids_) != report.ids.end();
}

void SentinelLink::deliver() {
    met_stranger_ = !is_expected(draft_);
    if (met_stranger_) {
        return fail({CauseClass::unreachable,
                     session_.where() + ": another Sentinel has this address now"});
    }
    session_.end_wait();
    phase_ = subscribed_ ? Phase::listening : Phase::polling;
    env_.arm(alarm_, env_.event_now() + (subscribed_ ? kSentinelPing : kSentinelPoll));
    const bool differs = named_before_ && *named_before_ != draft_.primary;
    named_before_ = draft_.primary;
    last_ids_ = draft_.ids;
    access_.last_address = session_.by_name() && !last_ids_.empty() ? session_.address() : "";
    draft_.has_password = access_.has_password();
    report_ = std::move(draft_);
    awaited = late = false;
    events_.on_sentinel_reply(*this, differs);
}

/// {"message", "+try-failover", "master NAME IP PORT"}, or
/// {"message", "+switch-master", "NAME OLD-IP OLD-PORT IP PORT"}. Anything else may answer a ping.
void SentinelLink::on_message(const resp::Value& reply) {
    if (std::exchange(pinged_, false)) {
        backoff_.reset();
        env_.arm(alarm_, env_.event_now() + kSentinelPing);
    }
    using resp::Type;
    if (!reply.is_array_of({Type::string, Type::string, Type::string})) return;
    const std::string_view channel = reply.elements[1].text;
    const Cut words = cut(reply.elements[2].text, ' ');
    if (channel == kFailoverBegins && cut(words.after, ' ').before == name_) {
        events_.on_failover(std::nullopt);
    } else if (channel == kFailoverEnds && words.before == name_) {
        const Cut to = cut(cut(cut(words.after, ' ').after, ' ').after, ' ');
        events_.on_failover(uri_.reachable(place_of(to.before, to.after)));
    }
}

void SentinelLink::on_alarm() {
    if (phase_ == Phase::off || phase_ == Phase::polling) return ask();
    if (pinged_)
        return fail(session_.no_answer(
            CauseClass::unresponsive, "no answer from " + session_.where(), /*may_be_mute=*/false));
    ping();
}

void SentinelLink::ping() {
    pinged_ = true;
    session_.write(resp::command({"PING"}));
    env_.arm(alarm_, env_.event_now() + limit_);
}

/// The owner goes on without this Sentinel. Its reply is still welcome, because asking again would
/// cost it another handshake (N23).
void SentinelLink::on_overdue(const Cause& /*cause*/) {
    session_.probe();
    report_.reset();
    awaited = false;
    if (cause_.kind == CauseClass::none)
        cause_ = session_.no_answer(CauseClass::unresponsive, "no answer from " + session_.where());
    events_.on_sentinel_reply(*this, /*differs=*/false);
}

void SentinelLink::on_disconnected(const Cause& cause) {
    env_.disarm(alarm_);
    if (!asking() || !session_.try_next()) fail(cause);
}

void SentinelLink::fail(Cause cause) {
    if (session_.name_lacks(access_.last_address)) access_.last_address.clear();
    if (asking() && session_.guessed()) {  // Only the name can lead to the Sentinel now.
        access_.last_address.clear();
        met_stranger_ = false;
        return connect();
    }
    stop();
    awaited = false;
    session_.pause_after(cause);
    if (cause_.kind == CauseClass::none || cause_.kind == CauseClass::unresponsive)
        cause_ = std::move(cause);
    if (!expected_id_) env_.arm(alarm_, env_.event_now() + backoff_.take(env_.random_u64()));
    events_.on_sentinel_reply(*this, /*differs=*/false);
}

}  // namespace quorumlock::nodes
