#include "lib/nodes/redis/connecting/redis_session.h"

#include <algorithm>
#include <utility>

#include "lib/env/tls.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/address_advice.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes {

constexpr std::string_view kPlainPing = "*1\r\n$4\r\nPING\r\n";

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
    void on_closed(std::string_view) override {
        if (if_closed_.kind != CauseClass::none) end(if_closed_);
    }
    void end(const Cause& cause) {
        const Cause kept = cause;
        RedisSession& session = session_;
        session.drop();  // destroys this
        session.end(kept.text, kept.kind);
    }

    RedisSession& session_;
    const Cause if_replies_, if_closed_;
    std::unique_ptr<env::Stream> stream_;
};

/// Packets that an outage has dropped are sent again after seconds, or never. A new connection
/// shows at once that the outage is over.
class RedisSession::Scout final : private SessionEvents {
  public:
    explicit Scout(RedisSession& main)
        : main_(main), own_(main.uri_, main.limit_, main.env_, *this) {}
    void start() { own_.connect(); }
    void stop() { own_.drop(); }

  private:
    void on_connected() override { own_.write(kPlainPing); }
    void on_reply(const resp::Value& /*reply*/) override {
        main_.connect();
        main_.silent_since_ = Instant::max();  // Only once, so a slow handshake gets its time.
    }
    void on_disconnected(const Cause& /*cause*/) override { (void)own_.try_next(); }

    RedisSession& main_;
    RedisSession own_;
};

RedisSession::RedisSession(const NodeUri& uri, Nanos limit, env::Env& env, SessionEvents& events)
    : uri_(uri), limit_(limit), env_(env), events_(events), dialer_(uri, limit, env, *this) {}

RedisSession::~RedisSession() = default;

bool RedisSession::read_password(Cause& why) {
    has_other_form_ = !uri_.other_form->empty();
    return read_secret(uri_, env_, password_, why);
}

/// Rule N20
bool RedisSession::take_other_form() {
    if (!std::exchange(has_other_form_, false) || uri_.other_form->empty()) return false;
    // Another connection may have changed the form already.
    if (password_ == *uri_.new_password) uri_.new_password->swap(*uri_.other_form);
    password_ = *uri_.new_password;
    return true;
}

void RedisSession::connect(const std::string& only) {
    drop();
    // With Sentinels or a cluster, the host may change from one attempt to the next.
    if (uri_.tls && (!tls_ || tls_->options().name != tls_options_for(uri_).name)) {
        tls_ = std::make_shared<env::TlsServer>(tls_options_for(uri_));
    }
    silent_since_ = env_.event_now();
    dialer_.dial(tls_, only);
    if (!only.empty()) env_.disarm(probe_timer_);  // Nobody asks why such an attempt fails.
}

bool RedisSession::try_next() {
    const Instant silent_since = silent_since_;
    drop();
    if (!dialer_.try_next()) return false;
    silent_since_ = silent_since;
    return true;
}

void RedisSession::hurry(Nanos patience) {
    if (silent_since_ > env_.event_now() - patience) return;
    silent_since_ = env_.event_now();
    if (!scout_) scout_ = std::make_unique<Scout>(*this);
    scout_->start();
}

void RedisSession::stop_scouting() {
    silent_since_ = Instant::max();
    if (scout_) scout_->stop();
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
    ++number_;
    settle();
    stop_scouting();
    dialer_.drop();
    greeting_ = false;
}

std::string RedisSession::where() const {
    return uri_.place() + (by_name() ? ", " + address() : "");
}

std::string RedisSession::place() const {
    const std::string text = where();
    return text == uri_.label ? "" : " (" + text + ")";
}

void RedisSession::on_dialing() {
    // Early enough to find the reason before the time limit.
    if (tls_ && !guessed()) env_.arm(probe_timer_, env_.event_now() + limit_ / 2);
}

void RedisSession::on_open() {
    settle();
    ++number_;
    heard_before_ = heard_;
    replied_ = false;
    reader_ = std::make_unique<resp::Reader>();
    events_.on_connected();
}

void RedisSession::on_data(const char* bytes, std::size_t size) {
    const std::uint64_t number = number_;
    const bool first = heard_++ == heard_before_;
    if (first) heard_from_ = uri_.place();
    if (first) stop_scouting();
    if (first && !tls_ && size > 0 && bytes[0] == 0x15 && (size == 1 || bytes[1] == 0x03)) {
        return end("answered by a TLS alert: the server seems to want TLS; use rediss://",
                   CauseClass::rejected);
    }
    events_.on_heard();
    reader_->feed(bytes, size);
    while (number == number_) {
        const resp::Reader::Next next = reader_->next();
        if (next == resp::Reader::Next::need_more) return;
        if (next == resp::Reader::Next::broken) {  // Rule N11
            return events_.on_disconnected(
                {CauseClass::broken, "not understood: " + one_line(reader_->error())});
        }
        const resp::Value& reply = reader_->value();
        const bool logs_in = !std::exchange(replied_, true);
        if (reply.type == resp::Type::error &&
            classify(reply.text).what == ServerError::bad_credentials) {
            if (logs_in && take_other_form()) return connect();
            std::string explained(reply.text);
            add_remark(explained, remark_about_password(uri_, password_));
            events_.on_reply({.type = resp::Type::error, .text = explained});
        } else {
            events_.on_reply(reply);
        }
    }
}

/// Redis takes a ClientHello for an unfinished line, and waits for the rest forever.
void RedisSession::on_silence() {
    probe_ = std::make_unique<PlainProbe>(*this, dialer_.endpoint(),
                                          Cause{CauseClass::rejected, env::kAnsweredInPlainText});
}

/// A port for TLS closes any connection that begins in plain text. twemproxy closes one that sends
/// a command which it does not support. A server that was restarting may look like either, so both
/// causes are `unreachable`.
void RedisSession::explain_close(std::string_view why) {
    Cause tls{CauseClass::unreachable,
              "closed during the handshake (does the server want TLS? then use rediss://): " +
                  one_line(why)};
    if (heard_ > 0) return end(tls.text);  // It has spoken plain text before.
    tls.text += "; a forwarded port does the same if no server listens behind it";
    const Cause proxy{CauseClass::unreachable,
                      "replies to PING, but closes the connection at CLIENT, INFO or SCRIPT. A "
                      "proxy such as twemproxy does that: name the Redis servers behind it"};
    drop();
    probe_ = std::make_unique<PlainProbe>(*this, dialer_.endpoint(), proxy, tls);
}

void RedisSession::on_closed(std::string_view why) {
    if (std::exchange(greeting_, false) && unheard() && !tls_) return explain_close(why);
    end(one_line(why));
}

void RedisSession::on_rejected(std::string_view why) { end(one_line(why), CauseClass::rejected); }

void RedisSession::end(const std::string& why, CauseClass kind) {
    settle();
    Cause cause{kind, why + place()};
    if (kind == CauseClass::unreachable && heard_from_ != uri_.place())
        add_remark(cause.text, address_advice(uri_));
    events_.on_disconnected(cause);
}

}  // namespace quorumlock::nodes
