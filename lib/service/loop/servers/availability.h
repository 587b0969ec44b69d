// Decides when the observer hears that a server is lost, and that it is back. Exists only if there
// is an observer. On the loop.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/node.h>

#include "lib/env/env.h"

namespace quorumlock::detail {

class Context;

class Availability {
  public:
    explicit Availability(const Context& context);

    /// Call it when a node may have changed.
    void update();
    void on_answer(int node, nodes::Step step, const nodes::Answer& answer);
    /// What the former connection refused says nothing about the new one, as after a failover.
    void on_handshake(int node) { at(node).refusal.reset(); }
    void stop() { env_.disarm(timer_); }

    /// Returns true if the server has just refused an acquire. See Gauges::ready.
    bool refuses(int node) const noexcept;

  private:
    /// A connected server may refuse to write, for example because it is full. Only its replies
    /// show that.
    struct Refusal {
        Cause cause;
        std::optional<Instant> of_acquire;  ///< When it last refused one.
    };
    /// The time in which a server cannot vote.
    struct Absence {
        Instant began;
        Instant due;  ///< When it is reported, if it lasts.
        bool is_starting = false;
        bool is_reported = false;
    };
    struct Server {
        std::optional<Refusal> refusal;
        std::optional<Absence> absence;
        Instant quiet_until = Instant::min();  ///< No further short loss is reported before this.
    };

    Server& at(int node) { return servers_[static_cast<std::size_t>(node)]; }
    void note_refusal(Server& server, nodes::Step step, const nodes::Answer& answer);
    void review(int node, bool has_missed_a_vote);
    void report(int node, bool ready, const std::string& cause);

    const Context& context_;
    env::Env& env_;
    const Nanos longest_start_;
    std::vector<Server> servers_;
    env::TimerOf<&Availability::update> timer_{*this};
};

}  // namespace quorumlock::detail
