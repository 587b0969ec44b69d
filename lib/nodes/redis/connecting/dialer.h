// Opens a stream to a host. It looks up the name, and tries the next address while an earlier one
// is still silent, as RFC 8305 does. Rules N17 and N18.
#pragma once

#include <list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/knock.h"

namespace quorumlock::nodes {

/// The events of the one stream that wins. on_closed() also reports that none could be opened.
class DialerEvents : public env::StreamEvents {
  public:
    /// A connect to Dialer::endpoint() has begun.
    virtual void on_dialing() = 0;
    /// TCP is connected to `address`. It precedes on_open(), and must not destroy the dialer.
    virtual void on_accepted_by(const std::string& address) = 0;
    /// A knock has its answer, and the handshake follows. It must not destroy the dialer.
    virtual void on_knock_answered() = 0;

  protected:
    ~DialerEvents() = default;
};

class Dialer final : private env::LookupEvents {
  public:
    /// `limit` bounds the look-up and each address. The references must outlive the dialer.
    Dialer(const NodeUri& uri, Nanos limit, env::Env& env, DialerEvents& events)
        : uri_(uri), limit_(limit), env_(env), events_(&events) {}

    /// From now on, the limit does not end a TLS handshake. The owner decides when to give up.
    void keep_accepted() noexcept { keeps_accepted_ = true; }
    /// If true, each address gets a TLS handshake only after it has answered a knock.
    void set_knocks_first(bool knocks) noexcept { knocks_first_ = knocks; }
    /// Changes the owner, for whom try_next() also tries the addresses that were left out.
    void pass_to(DialerEvents& events);

    /// Tries the host's addresses, or `only` this one. `tls` may be null.
    void dial(std::shared_ptr<env::TlsServer> tls, const std::string& only);
    /// Tries the host's addresses other than `left_out`.
    void dial_except(std::shared_ptr<env::TlsServer> tls, std::vector<std::string> left_out);
    /// Continues with the addresses that have not been tried. Returns false if there is none.
    bool try_next();
    /// Replaces the open stream by a new one to the same address.
    void dial_again();
    /// Closes at once. No event follows.
    void drop();

    /// Set from on_open() until the next call of one of the above.
    env::Stream* stream() const noexcept { return stream_; }
    /// TCP is connected to one of the addresses.
    bool accepted() const noexcept;
    /// It knocks, and no address has answered yet.
    bool awaits_knock() const noexcept { return knocks_first_; }
    /// A knock has an answer, which it has not reported yet.
    bool has_answered_knock() const noexcept;
    /// Says which step has not ended within the limit.
    Cause timeout_cause() const;
    /// The endpoint that has won, or else that of the latest connect.
    const env::Endpoint& endpoint() const noexcept { return endpoint_; }
    /// What the look-up has returned.
    const std::vector<std::string>& addresses() const noexcept { return addresses_; }
    /// The endpoint is NodeUri::last_address, and no look-up has confirmed it.
    bool guessed() const noexcept { return addresses_.empty() && !endpoint_.address.empty(); }

  private:
    /// A connect to one address.
    struct Attempt final : env::StreamEvents, Knock::Events {
        Attempt(Dialer& owner, const env::Endpoint& to) : dialer(owner), address(to.address) {
            if (owner.knocks_first_) {
                knock = std::make_unique<Knock>(to, owner.env_, *this);
            } else {
                stream = owner.env_.connect(to, *this);
            }
        }
        void on_knock_accepted() override { on_accepted(); }
        void on_knock_answered() override { dialer.on_knock_answered(*this); }
        void on_knock_failed(const Cause& why) override { on_closed(why); }
        void on_accepted() override {
            if (!std::exchange(accepted, true)) dialer.events_->on_accepted_by(address);
        }
        void on_open() override {
            on_accepted();
            dialer.choose(*this).on_open();
        }
        void on_data(const char* bytes, std::size_t size) override {
            dialer.events_->on_data(bytes, size);
        }
        void on_closed(const Cause& why) override { dialer.on_closed(*this, Cause(why)); }
        void on_rejected(const Cause& why) override { dialer.choose(*this).on_rejected(why); }

        Dialer& dialer;
        const std::string address;
        std::unique_ptr<Knock> knock;  ///< It comes before the stream.
        std::unique_ptr<env::Stream> stream;
        bool accepted = false;
    };

    void look_up(bool may_guess);
    void on_addresses(std::span<const std::string> addresses, const Cause& why) override;
    void start_next();
    void start(std::string address);
    Nanos head_start() const;
    void on_stagger_timer();
    env::Endpoint at(std::string address) const;
    void on_knock_answered(Attempt& attempt);
    void on_closed(const Attempt& attempt, const Cause& why);
    DialerEvents& choose(const Attempt& winner);
    void on_limit();

    const NodeUri& uri_;
    const Nanos limit_;
    env::Env& env_;
    DialerEvents* events_;
    env::TimerOf<&Dialer::on_limit> limit_timer_{*this};
    /// Starts the next connect beside the others.
    env::TimerOf<&Dialer::on_stagger_timer> stagger_timer_{*this};
    std::unique_ptr<env::Lookup> lookup_;
    bool looking_up_ = false;
    bool may_guess_ = false;
    bool keeps_accepted_ = false;
    bool knocks_first_ = false;
    std::vector<std::string> addresses_;
    std::vector<std::string> left_out_;
    std::list<std::string> untried_;
    std::list<std::string> refused_;  ///< These have failed while another address was silent.
    std::string refusal_;             ///< The last such failure.
    std::list<Attempt> attempts_;
    env::Stream* stream_ = nullptr;
    env::Endpoint endpoint_;
};

}  // namespace quorumlock::nodes
