// A connection to one Redis server. It delivers the replies, and explains why a connection fails.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/cause.h>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/dialer.h"
#include "lib/nodes/redis/connecting/password_choice.h"
#include "lib/nodes/redis/connecting/reconnect_pacer.h"
#include "lib/nodes/redis/connecting/reconnect_probes.h"
#include "lib/resp/reader.h"

namespace quorumlock::nodes {

class SessionEvents {
  public:
    /// It is called again if a probe replaces the connection. Open commands then get no reply.
    virtual void on_connected() = 0;
    /// Bytes have arrived. The replies in them follow.
    virtual void on_heard() {}
    /// The size that the next reply may have (rule N11).
    virtual resp::Size next_reply_size() { return resp::Size::ordinary; }
    virtual void on_reply(const resp::Value& reply) = 0;
    /// The attempt has failed, or the connection is broken. accepted() and sent() keep their values
    /// until the next call of connect(), try_next() or drop().
    virtual void on_disconnected(const Cause& cause) = 0;
    /// Only after keep_slow_connections(): the time limit has passed, but the connection stays, and
    /// its replies may still come. It is repeated as long as the wait lasts.
    virtual void on_overdue(const Cause& /*cause*/) {}

  protected:
    ~SessionEvents() = default;
};

class RedisSession final : private DialerEvents, private ReconnectProbes::Events {
  public:
    /// `limit` bounds the look-up and each address. `uri`, `env` and `events` must outlive this.
    RedisSession(const NodeUri& uri, Nanos limit, env::Env& env, SessionEvents& events);
    ~RedisSession();

    /// Reads the current password. Returns false if it cannot be read, and sets `why`.
    bool read_password(Cause& why);
    /// Begins with this password, in place of read_password().
    void use_password(std::string_view password) { password_.begin(password); }
    /// See PasswordChoice::take_other_form().
    bool take_other_form() { return password_.take_other_form(); }
    /// See PasswordChoice::pause_between_fallbacks().
    void pause_between_fallbacks() noexcept { password_.pause_between_fallbacks(); }
    /// Looks up the name and connects to one of its addresses, or only to the given one.
    void connect(const std::string& only = {});
    /// Like connect(), for a server that is silent on another connection. Over TLS it knocks first.
    void connect_beside_silence();
    /// Connects to the next address. Returns false if there is none.
    bool try_next();
    /// Closes at once. No event follows.
    void drop();

    // For owners that connect again and again, and could overload the server that way. Rule N23.

    /// From now on, the session times each wait for the server. A wait lasts from connect() or
    /// begin_wait() to end_wait(), and fails only after a silence of at least kLongestSilence.
    void keep_slow_connections() noexcept;
    ReconnectPacer& pacer() noexcept { return pacer_; }
    const ReconnectPacer& pacer() const noexcept { return pacer_; }
    /// The owner has asked a question on an idle connection.
    void begin_wait();
    /// The time limit of the wait counts from now.
    void restart_wait();
    /// The owner has all the replies that it needs.
    void end_wait();
    /// During a wait, looks for a connection that works. See ReconnectProbes.
    void probe();
    /// Likewise, but only after a silence, and at most once in `urgency.silence_timeout`.
    void probe_if_silent(Urgency urgency);
    /// Since the last end_wait(), the owner has given up a connection on which it got a reply.
    bool was_turned_down() const noexcept { return turned_down_; }
    bool was_slow() const noexcept { return pacer_.was_slow(env_.event_now()); }
    /// The attempt has failed. During the pacer's pause, connect() fails with `cause` again, and
    /// opens no connection.
    void pause_after(const Cause& cause);

    /// Allowed only between on_connected() and on_disconnected() or drop().
    void write(std::string_view bytes) { stream()->write(bytes); }
    /// Writes the first commands of a connection. If the other side closes it without a reply, the
    /// session finds out why before it calls on_disconnected(). The caller limits that time.
    void greet(std::string_view bytes) {
        greeting_ = true;
        pacer_.restart_silence(env_.event_now());
        write(bytes);
    }
    std::uint64_t accepted() const noexcept { return stream() ? stream()->accepted() : 0; }
    std::uint64_t sent() const noexcept { return stream() ? stream()->sent() : 0; }

    /// Changes when a connection begins or ends.
    std::uint64_t number() const noexcept { return number_; }
    /// How often bytes have arrived, on all connections.
    std::uint32_t heard() const noexcept { return heard_; }
    /// Nothing has arrived on this connection.
    bool unheard() const noexcept { return heard_ == heard_before_; }

    /// During on_disconnected(): a reply was too large.
    bool met_size_limit() const noexcept { return reader_ && reader_->met_size_limit(); }

    /// It is connected in plain text, and no server of the URI has ever sent a byte. Some ports for
    /// TLS behave like that.
    bool is_mute() const noexcept;
    /// The cause of a timeout. With `may_be_mute`, it has a remark about TLS if is_mute().
    Cause no_answer(CauseClass kind, std::string what, bool may_be_mute = true) const;

    const std::string& password() const noexcept { return password_.current(); }
    /// Null without TLS, and before connect().
    const std::shared_ptr<env::TlsServer>& tls() const noexcept { return tls_; }
    /// The next connections resume the TLS sessions of `other`, which must have the same options.
    /// A connection that needs another name in the certificate does not (rule N23).
    void share_tls_with(const RedisSession& other);
    /// All addresses of the name. address() is the one in use.
    const std::vector<std::string>& addresses() const noexcept { return dialer_->addresses(); }
    const std::string& address() const noexcept { return dialer_->endpoint().address; }
    /// See Dialer::guessed(). The caller must find out whether the server is still the same.
    bool guessed() const noexcept { return dialer_->guessed(); }
    /// The last look-up has returned other addresses than this one.
    bool name_lacks(const std::string& wanted) const;
    /// The host is a name, so it may lead to another server next time.
    bool by_name() const noexcept { return !address().empty() && address() != uri_.host; }
    /// For messages: "host:port", "[v6]:port" or the path, and the address if a name was looked up.
    std::string where() const;
    /// " (" + where() + ")", to be appended to a message. Empty if where() is the node's label,
    /// which such messages have before them.
    std::string place() const;

  private:
    class PlainProbe;

    env::Stream* stream() const noexcept { return dialer_->stream(); }
    void dial(const std::string& only, bool is_beside_silence);
    void connect_again();
    bool take_former_password();
    void on_logged_in();
    bool needs_knock() const noexcept { return tls_ && !pacer_.has_knock_answer(); }
    void on_dialing() override;
    void on_knock_answered() override { reconnect_probes_.note_knock_answered(); }
    void on_accepted_by(const std::string& address) override;
    void on_open() override;
    void on_data(const char* bytes, std::size_t size) override;
    void on_closed(const Cause& why) override;
    void on_rejected(const Cause& why) override;
    bool may_refuse_session();
    void on_silence();
    void explain_close(const Cause& why);
    bool explains_close() const noexcept { return probe_ && !tls_; }
    void settle();
    const Dialer& silent_dialer() const override { return *dialer_; }
    void on_overtaken(std::unique_ptr<Dialer> probe) override;
    bool was_paused() const;
    void end_silence();
    void on_wait_timer();
    void repeat_failure();
    Cause with_place(const Cause& why) const;
    void end(const Cause& why);

    const NodeUri& uri_;
    const Nanos limit_;
    env::Env& env_;
    SessionEvents& events_;
    std::shared_ptr<env::TlsServer> tls_;
    bool borrows_session_ = false;  ///< From share_tls_with() until the next TLS handshake ends.
    env::TimerOf<&RedisSession::on_silence> probe_timer_{*this};
    std::unique_ptr<PlainProbe> probe_;
    std::unique_ptr<Dialer> dialer_;
    /// It ends with its connection, because it may hold a large reply. on_data() shares it.
    std::shared_ptr<resp::Reader> reader_;
    bool greeting_ = false;
    bool replied_ = false;  ///< On this connection.
    PasswordChoice password_;
    const std::shared_ptr<bool> any_has_replied_;  ///< See NodeUri::has_replied.
    std::string heard_from_;                       ///< The last host and port that have replied.
    std::uint64_t number_ = 0;
    std::uint32_t heard_ = 0;
    std::uint32_t heard_before_ = 0;  ///< heard_ when this connection was opened.

    // The wait for the server.
    bool keeps_slow_ = false;
    bool is_beside_silence_ = false;
    bool turned_down_ = false;
    env::TimerOf<&RedisSession::on_wait_timer> wait_timer_{*this};  ///< Armed during a wait.
    ReconnectPacer pacer_{[this] { return env_.random_u64(); }};
    ReconnectProbes reconnect_probes_;

    // The pause after a failure.
    bool repeats_failure_ = false;
    Cause failure_;
    env::TimerOf<&RedisSession::repeat_failure> failure_timer_{*this};
};

}  // namespace quorumlock::nodes
