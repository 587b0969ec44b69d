#include "lib/nodes/redis/redis_wakeups.h"

#include <algorithm>
#include <utility>

#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

namespace {

constexpr std::string_view kChannel = "__redis__:invalidate";
constexpr Nanos kIdle = std::chrono::seconds(15);  // Rule N8
/// How many notifications the server may send besides those for subscribed keys, for example after
/// FLUSHALL.
constexpr std::size_t kSpare = 1000;
/// An unknown error may be a race with a lost connection. If it comes again, it is permanent.
constexpr int kMaxUnknownErrors = 2;
constexpr Nanos kRest = std::chrono::minutes(1);

bool says(const resp::Value& value, std::string_view text) {
    return value.type == resp::Type::string && value.text == text;
}

}  // namespace

RedisWakeups::RedisWakeups(const NodeUri& uri, const std::string& client_name, Nanos limit,
                           env::Env& env, WakeupEvents& events)
    : uri_(uri),
      client_name_(client_name),
      limit_(limit),
      env_(env),
      events_(events),
      session_(uri, limit, env, *this),
      backoff_(std::chrono::milliseconds(50), std::chrono::seconds(5)) {
    session_.keep_slow_connections();
    session_.pacer().mark_server_known();
}

void RedisWakeups::start(std::string_view run_id, const RedisSession& first) {
    stop();
    session_.share_tls_with(first);
    run_id_ = run_id;
    unknown_errors_ = 0;
    backoff_.reset();
    connect();
}

/// Reads the password again, because it may have changed since the first connection was made.
void RedisWakeups::connect() {
    Cause why;
    if (!session_.read_password(why)) return wait(backoff_.take(env_.random_u64()));
    phase_ = Phase::connecting;
    session_.connect();
}

void RedisWakeups::wait(Nanos pause) {
    phase_ = Phase::waiting;
    env_.arm(alarm_, env_.event_now() + pause);
}

void RedisWakeups::stop() {
    phase_ = Phase::off;
    env_.disarm(alarm_);
    session_.drop();
}

void RedisWakeups::end_tracking() {
    stop();
    if (std::exchange(tracking_, false)) events_.on_wakeup({});
}

void RedisWakeups::on_tracking(std::uint32_t number) {
    tracking_ = number == subscriptions_ && phase_ != Phase::off;
    remark_.clear();
    if (!tracking_) return;
    backoff_.reset();
    // Waiters that were refused earlier are not subscribed, so they must ask again.
    events_.on_wakeup({});
}

/// Each server and proxy has its own words for "not supported".
bool RedisWakeups::is_permanent(std::string_view error) {
    const ErrorMeaning& meaning = classify(error);
    return meaning.forbidden() ||
           (meaning.what == ServerError::other && ++unknown_errors_ >= kMaxUnknownErrors);
}

/// After a permanent refusal, the node tries again only on its next connection. Otherwise it
/// subscribes again after a pause.
void RedisWakeups::on_tracking_error(std::uint32_t number, std::string_view error) {
    if (number != subscriptions_) return;
    if (is_permanent(error)) {
        end_tracking();
        report_refusal(cause_of(error));
    } else if (phase_ == Phase::subscribed) {
        lose();
    }
}

void RedisWakeups::on_connected() {
    phase_ = Phase::handshaking;
    parts_.clear();
    next_ = 0;
    std::string out;
    const auto say = [&](Part part, std::initializer_list<std::string_view> words) {
        resp::append_command(out, words);
        parts_.push_back(part);
    };
    if (append_auth(out, uri_, session_.password())) parts_.push_back(Part::auth);
    if (!client_name_.empty()) say(Part::set_name, {"CLIENT", "SETNAME", client_name_});
    say(Part::client_id, {"CLIENT", "ID"});
    if (!run_id_.empty()) say(Part::info, {"INFO", "server"});
    say(Part::subscribe, {"SUBSCRIBE", kChannel});
    session_.write(out);
}

void RedisWakeups::on_heard() {
    pinged_ = false;
    if (phase_ == Phase::subscribed) env_.arm(alarm_, env_.event_now() + kIdle);
}

void RedisWakeups::on_handshake(const resp::Value& reply) {
    const Part part = parts_[next_++];
    if (part == Part::set_name) return;  // The name is only for people.
    if (reply.type == resp::Type::error) {
        if (!is_permanent(reply.text)) return lose();
        const Cause why = cause_of(reply.text);
        stop();
        return report_refusal(why);
    }
    if (part == Part::client_id) client_id_ = reply.integer;
    // Client ids are unique only within a server. Another server would notify a different client.
    if (part == Part::info && reply.text.find(run_id_) == reply.text.npos) return lose();
    if (part != Part::subscribe) return;
    if (reply.type != resp::Type::array || client_id_ <= 0) return lose();
    phase_ = Phase::subscribed;
    session_.end_wait();
    budget_ = kSpare;
    env_.arm(alarm_, env_.event_now() + kIdle);
    ++subscriptions_;
    events_.on_subscribed(client_id_);
}

/// {"message", channel, {key, ...}}, with nil instead of the keys after FLUSHALL; or {"pong", ""}.
void RedisWakeups::on_reply(const resp::Value& reply) {
    if (phase_ == Phase::handshaking) return on_handshake(reply);
    if (reply.type != resp::Type::array || reply.size < 2) return lose();
    const std::size_t count =
        reply.size == 3 ? std::max<std::size_t>(reply.elements[2].size, 1) : 1;
    if (count > budget_) return rest();
    budget_ -= count;
    unknown_errors_ = 0;  // The subscription has lasted until a notification or a ping.
    if (reply.size != 3 || !says(reply.elements[0], "message") ||
        !says(reply.elements[1], kChannel)) {
        return;
    }
    const resp::Value& keys = reply.elements[2];
    const std::uint64_t connection = session_.number();
    if (keys.type != resp::Type::array) return events_.on_wakeup({});
    for (std::size_t i = 0; i < keys.size && connection == session_.number(); ++i) {
        const resp::Value& key = keys.elements[i];
        // The counter was subscribed together with the resource's key, but nobody waits for it.
        if (key.type != resp::Type::string || key.text.starts_with(kCounterPrefix)) continue;
        if (!key.text.empty()) events_.on_wakeup(key.text);
    }
}

void RedisWakeups::on_alarm() {
    if (phase_ == Phase::waiting) {
        connect();
    } else if (phase_ == Phase::subscribed && !std::exchange(pinged_, true)) {
        ++budget_;
        session_.write(resp::command({"PING"}));
        env_.arm(alarm_, env_.event_now() + limit_);
    } else {
        lose();
    }
}

void RedisWakeups::lose() {
    const bool was_subscribed = phase_ == Phase::subscribed;
    env_.disarm(alarm_);
    if (!was_subscribed && session_.try_next()) {
        phase_ = Phase::connecting;
        return;
    }
    session_.drop();
    pinged_ = false;
    wait(backoff_.take(env_.random_u64()));
    if (was_subscribed) unsubscribe();
}

/// Each notification costs time and makes a waiter ask again. With this many, polling is cheaper.
void RedisWakeups::rest() {
    session_.drop();
    pinged_ = false;
    wait(kRest);
    report_refusal({CauseClass::broken,
                    "it sent more notifications than were asked for; the client "
                    "subscribes again in a minute"});
    unsubscribe();
}

/// The connection is lost, and all subscriptions with it.
void RedisWakeups::unsubscribe() {
    ++subscriptions_;
    if (std::exchange(tracking_, false)) events_.on_wakeup({});
}

void RedisWakeups::report_refusal(const Cause& why) {
    const bool said = !remark_.empty();
    remark_ = "it refuses notifications, so waiters poll it: " + why.text;
    if (!said) events_.on_wakeups_refused(why);
}

}  // namespace quorumlock::nodes
