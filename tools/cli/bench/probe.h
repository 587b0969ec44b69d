// While all workers wait for a distant server, nobody asks the other servers. One of those that
// froze meanwhile would seem to work until the next request. So `bench` asks idle servers itself.
#pragma once

#include <algorithm>
#include <cstdint>

#include <quorumlock/node.h>

#include "lib/env/env.h"

namespace quorumlock::cli {

/// The probes of one server. They only date its silences, and count in no figure. Only on the loop.
class Probe final : private nodes::AnswerEvents {
  public:
    /// What the probes of one service know of all its servers.
    struct Group {
        std::int64_t open_requests = 0;
        int distant_servers = 0;
    };

    /// The arguments must outlive this.
    Probe(nodes::Node& node, env::Env& env, Group& group) : node_(node), env_(env), group_(group) {}

    /// The run has sent a request to this server.
    void on_request() {
        ++open_requests_;
        ++group_.open_requests;
        was_asked_ = true;
        if (group_.distant_servers > 0 && !timer_.armed()) arm();
    }
    /// That request has ended.
    void on_request_ended(std::int64_t round_trip) noexcept {
        --open_requests_;
        --group_.open_requests;
        on_round_trip(round_trip);
    }
    void on_round_trip(std::int64_t round_trip) noexcept {
        group_.distant_servers += int{round_trip >= kDistant} - int{round_trip_ >= kDistant};
        round_trip_ = round_trip;
    }
    /// Sends no more probes.
    void stop() noexcept;

    /// For how long the reply to a probe has been overdue, or 0.
    std::int64_t overdue_for() const noexcept {
        if (sent_at_ == Instant::max()) return 0;
        return std::max<std::int64_t>((env_.event_now() - sent_at_).count() - round_trip_, 0);
    }
    std::uint64_t sent() const noexcept { return sent_; }

  private:
    /// A silence is dated at most two intervals late.
    static constexpr std::int64_t kInterval = 25'000'000;
    static constexpr std::int64_t kDistant = 2 * kInterval;

    void arm();
    void on_timer();
    void on_answer(std::uint32_t tag, const nodes::Answer& answer) override;

    nodes::Node& node_;
    env::Env& env_;
    Group& group_;
    env::TimerOf<&Probe::on_timer> timer_{*this};
    Instant sent_at_ = Instant::max();  ///< Of the probe that has no reply yet.
    std::int64_t open_requests_ = 0;
    std::int64_t round_trip_ = 0;  ///< The latest.
    std::uint64_t sent_ = 0;
    bool was_asked_ = false;  ///< Since the timer last fired.
    bool is_stopped_ = false;
};

}  // namespace quorumlock::cli
