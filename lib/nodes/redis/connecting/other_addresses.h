// A name may have several addresses, which may lead to independent servers. Each of these would
// grant the same lock to a different client. So before a server may vote, this class asks the other
// addresses of its name which server they lead to. Rule G2.
#pragma once

#include <list>
#include <span>
#include <string>
#include <string_view>

#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/connecting/redis_session.h"

namespace quorumlock::nodes {

class OtherAddresses {
  public:
    /// Asks all `addresses` (at least one) at once. `done` is posted when one of them turns out to
    /// be another primary, when all have answered, or after `limit`. The references must outlive
    /// this.
    OtherAddresses(std::span<const std::string> addresses, std::string_view run_id, Nanos limit,
                   const NodeUri& uri, std::string_view password, env::Env& env, env::Task& done)
        : run_id_(run_id), env_(env), done_(done), open_(addresses.size()) {
        env.arm(limit_, env.event_now() + limit);
        for (const std::string& address : addresses)
            questions_.emplace_back(*this, uri, password, address, limit);
    }
    ~OtherAddresses() { env_.unpost(done_); }

    /// The address that leads to another primary. Empty: none does.
    const std::string& other() const noexcept { return other_; }

  private:
    /// A handshake with one address.
    struct Question final : SessionEvents {
        Question(OtherAddresses& owner, const NodeUri& uri, std::string_view password,
                 const std::string& address, Nanos limit)
            : all(owner), access(uri), session(uri, limit, owner.env_, *this) {
            session.use_password(password);
            session.connect(address);
        }
        void on_connected() override {
            session.write(handshake.begin(access, session.password(), ""));
        }
        void on_reply(const resp::Value& reply) override {
            const auto progress = handshake.on_reply(reply);
            if (progress == RedisHandshake::Progress::more) return;
            const std::string& run_id = handshake.server().run_id;
            const bool is_other = !run_id.empty() && run_id != all.run_id_;
            if (progress == RedisHandshake::Progress::done && is_other)
                all.other_ = session.address();
            on_disconnected({});
        }
        void on_disconnected(const Cause&) override {
            session.drop();
            if (--all.open_ == 0 || !all.other_.empty()) all.end();
        }

        OtherAddresses& all;
        const NodeUri& access;
        RedisSession session;
        RedisHandshake handshake;
    };

    void end() { env_.post(done_); }

    const std::string run_id_;
    env::Env& env_;
    env::Task& done_;
    env::TimerOf<&OtherAddresses::end> limit_{*this};
    std::size_t open_;
    std::string other_;
    std::list<Question> questions_;
};

}  // namespace quorumlock::nodes
