// Asks whether anything runs behind a TLS port, without the cost of a handshake. A stalled server
// would pay for the handshakes of a whole fleet when it resumes. Rule N25.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>

#include "lib/env/env.h"

namespace quorumlock::nodes {

/// A knock carries no secret, and anybody can answer it. So its answer only allows a handshake.
class Knock final : private env::StreamEvents {
  public:
    /// Each call may destroy the knock.
    class Events {
      public:
        /// TCP is connected, which the kernel of a stalled server does too.
        virtual void on_knock_accepted() = 0;
        /// Something has sent bytes, or has closed the connection.
        virtual void on_knock_answered() = 0;
        /// TCP could not connect.
        virtual void on_knock_failed(const Cause& why) = 0;

      protected:
        ~Events() = default;
    };

    /// `to.tls` must be set. The references must outlive the knock.
    Knock(const env::Endpoint& to, env::Env& env, Events& events);
    /// Its connection is closed, and on_knock_answered() will follow.
    bool is_answered() const noexcept { return !stream_; }

  private:
    void on_open() override;
    void on_data(const char* bytes, std::size_t size) override;
    void on_closed(const Cause& why) override;
    void on_answer();
    void report_answer() { events_.on_knock_answered(); }

    const std::shared_ptr<env::TlsServer> tls_;
    env::Env& env_;
    Events& events_;
    std::unique_ptr<env::Stream> stream_;
    std::optional<Instant> sent_at_;
    env::TimerOf<&Knock::report_answer> grace_timer_{*this};
};

}  // namespace quorumlock::nodes
