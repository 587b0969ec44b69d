#include "lib/nodes/redis/connecting/seed_question.h"

#include <algorithm>
#include <format>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/nodes/redis/cause_advice.h"
#include "lib/nodes/redis/cluster/slot_ranges.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

SeedQuestion::SeedQuestion(const NodeUri& uri, std::string command, Nanos limit, env::Env& env,
                           Events& events)
    : uri_(uri),
      places_(uri.seeds),
      named_(places_.size()),
      command_(std::move(command)),
      asks_for_slots_(command_ == slots_question()),
      limit_(limit),
      env_(env),
      events_(events) {}

void SeedQuestion::also_ask(const std::vector<HostAndPort>& places) {
    listed_at_ = env_.event_now();
    places_.resize(named_);
    for (const HostAndPort& place : places) {
        if (std::ranges::count(places_, place) == 0) places_.push_back(place);
    }
}

void SeedQuestion::ask() {
    end_question();
    calls_.remove_if([this](const Call& call) {
        return &call != reporting_ && std::ranges::count(places_, call.place()) == 0;
    });
    asking_ = true;
    asked_at_ = env_.event_now();
    constexpr Nanos kListLasts = std::chrono::seconds(2);
    doubts_list_ = places_.size() > named_ && env_.event_now() - listed_at_ > kListLasts;
    first_ = doubts_list_ ? 0 : ++turn_;
    asked_ = failed_ = 0;
    owner_waits_ = false;
    cause_ = {};
    ask_next();
}

void SeedQuestion::stop() {
    asking_ = false;
    env_.disarm(moment_);
    for (Call& call : calls_) call.stop();
}

void SeedQuestion::end_question() {
    if (!keeps_connections_) return stop();
    asking_ = false;
    env_.disarm(moment_);
    for (Call& call : calls_) call.awaited = false;
}

/// A silent server needs no probe as long as another one answers the questions.
void SeedQuestion::probe_if_silent(Urgency urgency) {
    if (!asking_ || env_.event_now() - asked_at_ < urgency.silence_timeout) return;
    for (Call& call : calls_) call.session.probe_if_silent(urgency);
}

void SeedQuestion::take_reply(const HostAndPort& place, const resp::Value& reply) {
    for (Call& call : calls_) {
        if (call.phase != Call::Phase::delegated || call.place() != place) continue;
        return call.on_reply(reply);
    }
}

void SeedQuestion::expect_no_reply(const HostAndPort& place) {
    for (Call& call : calls_) {
        if (call.phase == Call::Phase::delegated && call.place() == place)
            env_.arm(call.alarm, env_.event_now());
    }
}

const RedisSession* SeedQuestion::session_at(const HostAndPort& place) const {
    const auto call = std::ranges::find(calls_, place, &Call::place);
    return call != calls_.end() ? &call->session : nullptr;
}

bool SeedQuestion::has_mute_server() const {
    return std::ranges::any_of(calls_, [](const Call& call) { return call.session.is_mute(); });
}

void SeedQuestion::ask_next() {
    if (asked_ >= places_.size()) return;
    const HostAndPort& place = places_[(first_ + asked_++) % places_.size()];
    env_.arm(moment_, env_.event_now() + kSeedMoment);
    // A URI may name a server twice.
    const auto call = std::ranges::find_if(
        calls_, [&place](const Call& each) { return each.place() == place && !each.awaited; });
    (call != calls_.end() ? *call : calls_.emplace_back(*this, place)).start();
}

void SeedQuestion::on_failed(const Cause& cause) {
    keep_best_cause(cause_, cause);
    if (++failed_ < places_.size()) return ask_next();
    end_question();
    add_likely_causes(cause_, limit_);
    events_.on_no_seed(owner_waits_ ? Cause{} : cause_);
}

// ---- the question to one server ----

SeedQuestion::Call::Call(SeedQuestion& owner, const HostAndPort& place)
    : all(owner), seed(seed_access(owner.uri_)), session(seed, owner.limit_, owner.env_, *this) {
    seed.host = place.host;
    seed.port = place.port;
    if (owner.keeps_connections_) {
        session.keep_slow_connections();
        session.pause_between_fallbacks();
    }
    if (owner.has_answer_) session.pacer().mark_server_known();
}

void SeedQuestion::Call::start() {
    awaited = true;
    if (phase == Phase::off) return connect();
    if (phase != Phase::idle) return;  // Its reply will do.
    phase = Phase::asking;
    all.env_.disarm(alarm);
    session.begin_wait();
    session.write(all.command_);
}

void SeedQuestion::Call::connect() {
    phase = Phase::asking;
    reused_until.reset();
    logging_in = false;
    // A second connection would double the handshakes of a server that is slow (rules N23, N25).
    const auto own = seed.tls ? all.events_.ask_on_own_connection(place()) : OwnConnection::none;
    if (own != OwnConnection::none) {
        phase = Phase::delegated;
        const Nanos limit = own == OwnConnection::asked ? all.limit_ : Nanos{0};
        return all.env_.arm(alarm, all.env_.event_now() + limit);
    }
    Cause why;
    // A missing password is reported only if no server replies without one.
    if (!session.read_password(why)) all.cause_ = why;
    session.connect();
}

void SeedQuestion::Call::become_idle() {
    if (phase == Phase::delegated) {
        phase = Phase::off;
        return all.env_.disarm(alarm);
    }
    phase = Phase::idle;
    session.end_wait();
    // A name of the URI may lead to another cluster by now, which only a new connection shows.
    const bool may_move =
        std::ranges::count(all.uri_.seeds, place()) > 0 && session.by_name() && !session.was_slow();
    if (!reused_until)
        reused_until =
            all.env_.event_now() + (may_move ? std::chrono::seconds(5) : kLongestSilence);
    all.env_.arm(alarm, *reused_until);
}

void SeedQuestion::Call::stop() {
    phase = Phase::off;
    awaited = false;
    all.env_.disarm(alarm);
    session.drop();
}

void SeedQuestion::Call::on_connected() {
    if (!all.keeps_connections_) all.env_.arm(alarm, all.env_.event_now() + all.limit_);
    std::string out;
    logging_in = append_auth(out, seed, session.password());
    session.write(out + all.command_);
}

resp::Size SeedQuestion::Call::next_reply_size() {
    const bool is_map = phase == Phase::asking && !logging_in && all.asks_for_slots_;
    return is_map ? resp::Size::large : resp::Size::ordinary;
}

void SeedQuestion::Call::on_reply(const resp::Value& reply) {
    if (phase == Phase::idle) return stop();  // Nothing was asked.
    const bool is_sentinel = all.uri_.by_sentinel();
    if (reply.type == resp::Type::error) {
        if (classify(reply.text).what == ServerError::noauth && share_password(all.uri_, seed))
            return connect();
        const Cause cause = seed_error(reply.text, session.where(), is_sentinel);
        if (logging_in || !is_unavailable(reply.text)) return fail(cause);
        become_idle();
        return report(cause);
    }
    if (std::exchange(logging_in, false)) return;
    become_idle();
    if (!awaited) return;
    all.reporting_ = this;
    if (!all.events_.on_seed_reply(reply, seed))
        return fail(seed_knows_nothing(session.where(), is_sentinel));
    // A healthy cluster is asked only once.
    if (!std::exchange(all.has_answer_, true)) return all.stop();
    all.end_question();
}

void SeedQuestion::Call::on_disconnected(const Cause& cause) {
    all.env_.disarm(alarm);
    if (!awaited || !session.try_next()) fail(cause);
}

void SeedQuestion::Call::on_overdue(const Cause& /*cause*/) {
    if (awaited) session.probe();
    report(no_answer());
}

Cause SeedQuestion::Call::no_answer() const {
    return session.no_answer(CauseClass::unresponsive, "no answer from " + session.where(),
                             /*may_be_mute=*/!all.has_answer_);
}

void SeedQuestion::Call::on_alarm() {
    if (phase == Phase::idle) return stop();
    if (phase == Phase::delegated) {
        phase = Phase::off;
        all.owner_waits_ = all.owner_waits_ || awaited;
        return report({});
    }
    fail(no_answer());
}

void SeedQuestion::Call::fail(const Cause& cause) {
    const bool was_awaited = awaited;
    if (all.keeps_connections_) session.pause_after(cause);
    stop();
    awaited = was_awaited;
    report(cause);
}

void SeedQuestion::Call::report(const Cause& cause) {
    all.reporting_ = this;
    if (std::exchange(awaited, false)) all.on_failed(cause);
}

// ---- shared with SentinelLink ----

NodeUri seed_access(const NodeUri& uri) {
    NodeUri seed;
    seed.tls = uri.tls;
    seed.scheme_suffix = uri.scheme_suffix;
    seed.has_replied = uri.has_replied;
    seed.map = uri.map;
    seed.secrets = uri.secrets;
    if (uri.by_sentinel()) {
        seed.user = uri.sentinel_user;
        seed.password = uri.sentinel_password;
        seed.password_file = uri.sentinel_password_file;
        seed.password_env = uri.sentinel_password_env;
    } else {
        share_password(uri, seed);
    }
    return seed;
}

bool share_password(const NodeUri& uri, NodeUri& seed) {
    if (seed.has_password()) return false;
    if (uri.by_sentinel() && !uri.has_password()) return false;
    if (seed.user.empty()) seed.user = uri.user;
    seed.password = uri.password;
    seed.password_file = uri.password_file;
    seed.password_env = uri.password_env;
    seed.given = uri.given;
    return seed.has_password();
}

Cause seed_knows_nothing(const std::string& where, bool is_sentinel) {
    return advised(CauseClass::rejected, where + ": does not know it",
                   is_sentinel ? "end the URI with a name that SENTINEL MASTERS lists"
                               : "has the cluster been given its slots?");
}

Cause seed_error(std::string_view error, const std::string& where, bool is_sentinel) {
    CauseParts parts = CauseParts::of(cause_of(error));
    const ServerError what = classify(error).what;
    if (is_sentinel && what == ServerError::unknown_command) {
        parts = {.kind = parts.kind,
                 .what =
                     "is a server, not a Sentinel; Sentinels usually have port 26379, and for a "
                     "server the URI begins with redis://"};
    }
    if (is_sentinel && (what == ServerError::noauth || what == ServerError::bad_credentials)) {
        parts.advice =
            "the Sentinels' login is set by sentinel_password_file or sentinel_password_env, and "
            "sentinel_user, in the node URI";
    }
    return with_lead(where + ": ", parts.cause());
}

void keep_best_cause(Cause& best, const Cause& next) {
    if (best.kind == CauseClass::none || best.kind == CauseClass::unreachable) best = next;
}

std::string primary_question(const NodeUri& uri) {
    return resp::command({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", uri.primary});
}

bool take_primary(const resp::Value& reply, NodeUri& uri) {
    if (reply.type != resp::Type::array || reply.size != 2) return false;
    const auto port = parse_number<std::uint16_t>(reply.elements[1].text).value_or(0);
    if (reply.elements[0].text.empty() || port == 0) return false;
    const HostAndPort place = uri.reachable({std::string(reply.elements[0].text), port});
    uri.host = place.host;
    uri.port = place.port;
    return true;
}

}  // namespace quorumlock::nodes
