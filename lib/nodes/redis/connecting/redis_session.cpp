#include "lib/nodes/redis/connecting/redis_session.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/base/wipe.h"
#include "lib/env/tls.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/cause_advice.h"
#include "lib/nodes/redis/connecting/address_advice.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes {

constexpr std::string_view kPlainPing = "*1\r\n$4\r\nPING\r\n";

namespace {

CauseParts unanswered_close(const NodeUri& uri, const Cause& why) {
    const std::string lead = std::format(
        "closed during the handshake (does the server want TLS? then use rediss{}://): ",
        uri.scheme_suffix);
    CauseParts parts =
        CauseParts::of(with_lead(lead, one_line(why), FailureCode::closed_in_handshake));
    parts.scheme_suffix = uri.scheme_suffix;
    return parts;
}

}  // namespace

/// Finds out whether the other side replies to a PING in plain text. This uses a second
/// connection, without the password.
class RedisSession::PlainProbe final : private env::StreamEvents {
  public:
    /// The session ends with `if_replies`, or with `if_closed` unless that is empty.
    PlainProbe(RedisSession& session, env::Endpoint to, Cause if_replies, Cause if_closed = {})
        : session_(session), if_replies_(std::move(if_replies)), if_closed_(std::move(if_closed)) {
        to.tls.reset();
        stream_ = session.env_.connect(to, *this);
    }

  private:
    void on_open() override { stream_->write(kPlainPing); }
    void on_data(const char* bytes, std::size_t size) override {
        if (size > 0 && (bytes[0] == '+' || bytes[0] == '-')) end(if_replies_);  // PONG or an error
    }
    void on_closed(const Cause&) override {
        if (if_closed_.kind != CauseClass::none) end(if_closed_);
    }
    void end(const Cause& cause) {
        const Cause kept = cause;
        RedisSession& session = session_;
        session.drop();  // destroys this
        session.end(kept);
    }

    RedisSession& session_;
    const Cause if_replies_, if_closed_;
    std::unique_ptr<env::Stream> stream_;
};

RedisSession::RedisSession(const NodeUri& uri, Nanos limit, env::Env& env, SessionEvents& events)
    : uri_(uri),
      limit_(limit),
      env_(env),
      events_(events),
      any_has_replied_(uri.has_replied),
      reconnect_probes_(uri, limit, env, pacer_, *this) {
    DialerEvents& self = *this;
    dialer_ = std::make_unique<Dialer>(uri, limit, env, self);
}

RedisSession::~RedisSession() = default;

bool RedisSession::read_password(Cause& why) {
    std::string read;
    const bool is_read = read_secret(uri_, env_, read, why);
    password_.begin(read, uri_.given);
    wipe(read);
    return is_read;
}

/// A password file may change before the servers do (rule N20). The owner sees only the last
/// refusal, so no call fails meanwhile.
bool RedisSession::take_former_password() {
    return password_.take_former(where(), fallback_passwords(uri_, password_.accepted()),
                                 env_.event_now());
}

void RedisSession::on_logged_in() {
    if (note_login(uri_, where(), password(), password_.refused())) password_.on_accepted(where());
}

void RedisSession::share_tls_with(const RedisSession& other) {
    tls_ = other.tls_;
    borrows_session_ = tls_ != nullptr;
}

void RedisSession::connect(const std::string& only) { dial(only, /*is_beside_silence=*/false); }
void RedisSession::connect_beside_silence() { dial({}, /*is_beside_silence=*/true); }

void RedisSession::dial(const std::string& only, bool is_beside_silence) {
    drop();
    is_beside_silence_ = is_beside_silence;
    const Instant now = env_.event_now();
    repeats_failure_ = pacer_.is_paused(now);
    if (repeats_failure_) return env_.arm(failure_timer_, now);
    pacer_.on_dialing(now);
    // With Sentinels or a cluster, the host may change from one attempt to the next.
    if (uri_.tls && (!tls_ || tls_->options().name != tls_options_for(uri_).name)) {
        tls_ = std::make_shared<env::TlsServer>(tls_options_for(uri_), uri_.secrets);
    }
    restart_wait();
    dialer_->set_knocks_first(is_beside_silence && needs_knock());
    dialer_->dial(tls_, only);
    if (!only.empty()) env_.disarm(probe_timer_);  // Nobody asks why such an attempt fails.
}

/// The commands behind a refused AUTH have failed too, so another password needs a new connection.
void RedisSession::connect_again() {
    drop();
    pacer_.on_dialing(env_.event_now());
    restart_wait();
    dialer_->dial_again();
}

bool RedisSession::try_next() {
    drop();
    password_.restore();
    if (repeats_failure_ || !dialer_->try_next()) return false;
    restart_wait();
    return true;
}

bool RedisSession::name_lacks(const std::string& wanted) const {
    return !addresses().empty() && std::ranges::count(addresses(), wanted) == 0;
}

/// The attempt has succeeded or failed: stops its timers and the probe.
void RedisSession::settle() {
    env_.disarm(probe_timer_);
    probe_.reset();
}

void RedisSession::drop() {
    if (wait_timer_.armed() && stream() != nullptr && !unheard()) turned_down_ = true;
    ++number_;
    settle();
    env_.disarm(wait_timer_);
    env_.disarm(failure_timer_);
    reconnect_probes_.stop();
    dialer_->drop();
    reader_.reset();
    pacer_.on_dropped();
    greeting_ = false;
}

std::string RedisSession::where() const {
    return uri_.place() + (by_name() ? ", " + address() : "");
}

std::string RedisSession::place() const {
    const std::string text = where();
    return text == uri_.label ? "" : " (" + text + ")";
}

bool RedisSession::is_mute() const noexcept {
    if (!dialer_->accepted() || uri_.tls || heard_ > 0 || pacer_.is_server_known()) return false;
    const bool is_unix = !uri_.path.empty() || uri_.port == 0;
    return !is_unix && !*any_has_replied_;
}

Cause RedisSession::no_answer(CauseClass kind, std::string what, bool may_be_mute) const {
    CauseParts parts{.kind = kind, .what = std::move(what), .failure = FailureCode::no_answer};
    if (may_be_mute && is_mute()) add_never_sent(parts, uri_.scheme_suffix);
    return parts.cause();
}

void RedisSession::on_dialing() {
    // Early enough to find the reason before the time limit.
    if (tls_ && !guessed() && !pacer_.is_server_known())
        env_.arm(probe_timer_, env_.event_now() + limit_ / 2);
    if (keeps_slow_) env_.arm(wait_timer_, env_.event_now() + limit_);
}

void RedisSession::on_accepted_by(const std::string& address) {
    pacer_.on_accepted(env_.event_now());
    if (keeps_slow_) reconnect_probes_.note_accepted(address, *dialer_);
}

void RedisSession::on_open() {
    settle();
    ++number_;
    borrows_session_ = false;
    heard_before_ = heard_;
    replied_ = false;
    reader_ = std::make_shared<resp::Reader>();
    if (tls_) pacer_.on_answered();
    if (tls_ && wait_timer_.armed()) {
        end_silence();
        reconnect_probes_.note_progress();
    }
    pacer_.on_open();
    restart_wait();
    events_.on_connected();
}

void RedisSession::on_data(const char* bytes, std::size_t size) {
    const std::uint64_t number = number_;
    const bool first = heard_++ == heard_before_;
    if (first) heard_from_ = uri_.place();
    if (wait_timer_.armed()) {
        end_silence();
        pacer_.on_answered();
        if (first) reconnect_probes_.note_progress();
    }
    if (first && !tls_ && size > 0 && bytes[0] == 0x15 && (size == 1 || bytes[1] == 0x03)) {
        return end(
            {CauseClass::rejected,
             std::format("answered by a TLS alert: the server seems to want TLS; use rediss{}://",
                         uri_.scheme_suffix)});
    }
    if (first) *any_has_replied_ = true;
    const std::shared_ptr<resp::Reader> reader = reader_;  // An event may drop the connection.
    events_.on_heard();
    reader->feed(bytes, size);
    while (number == number_) {
        const resp::Reader::Next next = reader->next(events_.next_reply_size());
        if (next == resp::Reader::Next::need_more) return;
        if (next == resp::Reader::Next::broken) {  // Rule N11
            return events_.on_disconnected(with_lead("not understood: ", one_line(reader->cause()),
                                                     FailureCode::not_understood));
        }
        const resp::Value& reply = reader->value();
        const bool logs_in = !std::exchange(replied_, true);
        if (reply.type == resp::Type::error &&
            classify(reply.text).what == ServerError::bad_credentials) {
            if (logs_in && take_other_form()) return connect();
            if (logs_in && take_former_password()) return connect_again();
            std::string explained(reply.text);
            add_remark(explained, remark_about_password(uri_, password()));
            events_.on_reply({.type = resp::Type::error, .text = explained});
        } else {
            if (logs_in && reply.type == resp::Type::status && !password().empty()) on_logged_in();
            events_.on_reply(reply);
        }
    }
}

/// Redis takes a ClientHello for an unfinished line, and waits for the rest forever.
void RedisSession::on_silence() {
    probe_ = std::make_unique<PlainProbe>(*this, dialer_->endpoint(),
                                          Cause{CauseClass::rejected, env::kAnsweredInPlainText});
}

/// A port for TLS closes any connection that begins in plain text. twemproxy closes one that sends
/// a command which it does not support. A server that was restarting may look like either, so both
/// causes are `unreachable`.
void RedisSession::explain_close(const Cause& why) {
    CauseParts tls = unanswered_close(uri_, why);
    if (heard_ > 0) return end(tls.cause());  // It has spoken plain text before.
    tls.append("; a forwarded port does the same if no server listens behind it");
    const Cause proxy =
        connection_failure(FailureCode::closes_after_ping,
                           "replies to PING, but closes the connection at CLIENT, INFO or SCRIPT. "
                           "A proxy such as twemproxy does that: name the Redis servers behind it");
    drop();
    probe_ = std::make_unique<PlainProbe>(*this, dialer_->endpoint(), proxy, tls.cause());
    restart_wait();
}

/// Redis with client certificates and `tls-session-caching no` issues sessions, but ends a
/// handshake that offers one. A session is offered only once, so a second handshake is a full one.
bool RedisSession::may_refuse_session() {
    return dialer_->accepted() && std::exchange(borrows_session_, false);
}

void RedisSession::on_closed(const Cause& why) {
    if (may_refuse_session()) return connect();
    pacer_.on_closed(/*by_peer=*/stream() != nullptr);
    if (std::exchange(greeting_, false) && unheard() && !tls_) return explain_close(why);
    end(is_mute() ? unanswered_close(uri_, why).cause() : one_line(why));
}

void RedisSession::on_rejected(const Cause& why) {
    if (may_refuse_session()) return connect();
    end(one_line(why));
}

void RedisSession::end(const Cause& why) {
    settle();
    env_.disarm(wait_timer_);
    reconnect_probes_.stop();
    events_.on_disconnected(with_place(why));
}

Cause RedisSession::with_place(const Cause& why) const {
    CauseParts parts = CauseParts::of(why);
    parts.append(place());
    if (why.kind == CauseClass::unreachable && heard_from_ != uri_.place())
        add_address_advice(parts, uri_);
    return parts.cause();
}

// ---- waiting for a slow server: rule N23 ----

void RedisSession::keep_slow_connections() noexcept {
    keeps_slow_ = true;
    dialer_->keep_accepted();
}

void RedisSession::begin_wait() {
    reconnect_probes_.stop();
    pacer_.on_question(address(), env_.event_now());
    restart_wait();
}

void RedisSession::restart_wait() {
    if (!keeps_slow_) return;
    pacer_.restart_silence(env_.event_now());
    env_.arm(wait_timer_, env_.event_now() + limit_);
}

/// The timer of this wait is overdue, so it is this process that has been slow.
bool RedisSession::was_paused() const {
    return env_.event_now() - wait_timer_.when() >= std::chrono::seconds(1);
}

void RedisSession::end_silence() {
    if (was_paused()) return pacer_.restart_silence(env_.event_now());
    pacer_.on_heard(env_.event_now());
}

void RedisSession::end_wait() {
    turned_down_ = false;
    env_.disarm(wait_timer_);
    reconnect_probes_.stop();
    pacer_.on_working();
}

void RedisSession::on_wait_timer() {
    const Instant now = env_.event_now();
    if (was_paused()) pacer_.on_resumed(now);
    env_.arm(wait_timer_, now + std::max(limit_, silence_timeout_for({})));
    if (!dialer_->accepted() && !explains_close()) return;  // The dialer's limit ends that.
    const Cause why = stream() != nullptr || explains_close()
                          ? no_answer(CauseClass::unreachable,
                                      "connected, but the handshake was not answered in time")
                          : dialer_->timeout_cause();
    if (pacer_.on_overdue(now) || explains_close()) {
        // This frees its place in a proxy. No lock request is on it (rule N1).
        if (stream() != nullptr) stream()->reset_at_close();
        drop();
        return end(why);
    }
    events_.on_overdue(with_place(why));
}

void RedisSession::probe() {
    if (!wait_timer_.armed() || explains_close()) return;
    // A server that has accepted a connection and is silent may have stalled (rule N25).
    const bool may_be_stalled = is_beside_silence_ || dialer_->accepted();
    reconnect_probes_.start(tls_, may_be_stalled && needs_knock());
}

void RedisSession::probe_if_silent(Urgency urgency) {
    if (pacer_.on_urged(urgency, env_.event_now())) probe();
}

void RedisSession::on_overtaken(std::unique_ptr<Dialer> probe) {
    drop();
    dialer_ = std::move(probe);
    dialer_->pass_to(*this);
    pacer_.on_accepted(env_.event_now());
    if (stream() != nullptr) return on_open();
    restart_wait();
    on_dialing();
}

void RedisSession::pause_after(const Cause& cause) {
    if (!repeats_failure_ && pacer_.pause_after(cause.kind, env_.event_now())) failure_ = cause;
}

void RedisSession::repeat_failure() { events_.on_disconnected(Cause(failure_)); }

}  // namespace quorumlock::nodes
