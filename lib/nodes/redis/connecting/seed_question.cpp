#include "lib/nodes/redis/connecting/seed_question.h"

#include <algorithm>
#include <utility>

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
    stop();
    asking_ = true;
    constexpr Nanos kListLasts = std::chrono::seconds(2);
    doubts_list_ = places_.size() > named_ && env_.event_now() - listed_at_ > kListLasts;
    first_ = doubts_list_ ? 0 : ++turn_;
    asked_ = failed_ = 0;
    cause_ = {};
    ask_next();
}

void SeedQuestion::stop() {
    asking_ = false;
    env_.disarm(moment_);
    for (Call& call : calls_) call.stop();
}

void SeedQuestion::ask_next() {
    if (asked_ >= places_.size()) return;
    if (asked_ == calls_.size()) calls_.emplace_back(*this);
    const std::size_t number = asked_++;
    env_.arm(moment_, env_.event_now() + kSeedMoment);
    calls_[number].start(places_[(first_ + number) % places_.size()]);
}

void SeedQuestion::on_failed(const Cause& cause) {
    keep_best_cause(cause_, cause);
    if (++failed_ < places_.size()) return ask_next();
    stop();
    events_.on_no_seed(cause_);
}

// ---- the question to one server ----

SeedQuestion::Call::Call(SeedQuestion& owner)
    : all(owner), seed(seed_access(owner.uri_)), session(seed, owner.limit_, owner.env_, *this) {}

void SeedQuestion::Call::start(const HostAndPort& place) {
    seed.host = place.host;
    seed.port = place.port;
    Cause why;
    // A missing password is reported only if no server replies without one.
    if (!session.read_password(why)) all.cause_ = why;
    session.connect();
}

void SeedQuestion::Call::stop() {
    all.env_.disarm(alarm);
    session.drop();
}

void SeedQuestion::Call::on_connected() {
    all.env_.arm(alarm, all.env_.event_now() + all.limit_);
    std::string out;
    logging_in = append_auth(out, seed, session.password());
    session.write(out + all.command_);
}

void SeedQuestion::Call::on_reply(const resp::Value& reply) {
    const bool is_sentinel = all.uri_.by_sentinel();
    if (reply.type == resp::Type::error) {
        if (classify(reply.text).what == ServerError::noauth && share_password(all.uri_, seed))
            return start({seed.host, seed.port});
        return fail(seed_error(reply.text, session.where(), is_sentinel));
    }
    if (std::exchange(logging_in, false)) return;
    if (all.events_.on_seed_reply(reply, seed)) return all.stop();
    fail(seed_knows_nothing(session.where(), is_sentinel));
}

void SeedQuestion::Call::on_disconnected(const Cause& cause) {
    all.env_.disarm(alarm);
    if (!session.try_next()) fail(cause);
}

void SeedQuestion::Call::on_alarm() {
    fail({CauseClass::unresponsive, "no answer from " + session.where()});
}

void SeedQuestion::Call::fail(const Cause& cause) {
    stop();
    all.on_failed(cause);
}

// ---- shared with SentinelLink ----

NodeUri seed_access(const NodeUri& uri) {
    NodeUri seed;
    seed.tls = uri.tls;
    seed.map = uri.map;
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
    seed.new_password = uri.new_password;
    seed.other_form = uri.other_form;
    return seed.has_password();
}

Cause seed_knows_nothing(const std::string& where, bool is_sentinel) {
    return {CauseClass::rejected,
            where + ": does not know it" +
                (is_sentinel ? " (end the URI with a name that SENTINEL MASTERS lists)"
                             : " (has the cluster been given its slots?)")};
}

Cause seed_error(std::string_view error, const std::string& where, bool is_sentinel) {
    Cause cause = cause_of(error);
    if (is_sentinel && classify(error).what == ServerError::unknown_command) {
        cause.text =
            "is a server, not a Sentinel; Sentinels usually have port 26379, and for a "
            "server the URI begins with redis://";
    }
    const ServerError what = classify(error).what;
    if (is_sentinel && (what == ServerError::noauth || what == ServerError::bad_credentials)) {
        cause.text = one_line(error) +
                     " (the Sentinels' login is set by sentinel_password_file or "
                     "sentinel_password_env, and sentinel_user, in the node URI)";
    }
    cause.text = where + ": " + cause.text;
    return cause;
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
