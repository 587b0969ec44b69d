// Tracks since when the service has lacked a quorum, and makes the nodes reconnect sooner
// meanwhile. On the loop. Rules A10 and N23.
#pragma once

#include <cstddef>
#include <optional>

#include "lib/env/env.h"

namespace quorumlock::detail {

class Context;

class Outage {
  public:
    explicit Outage(const Context& context);

    void on_node_changed();
    /// From now on, `timer` fires at once if it is armed when a node changes.
    void wake_on_change(env::Timer& timer) noexcept { waiting_timer_ = &timer; }
    /// A quorum has voted in one round.
    void on_votes() noexcept {
        if (has_quorum_) began_.reset();
    }
    /// A round has lacked the votes of a quorum, whether or not the nodes seem ready.
    void on_failure();
    /// Makes the nodes reconnect sooner for a while, because a lock or a call may depend on them.
    void expedite_reconnects();
    /// An extension has failed, and the lock's validity of `ttl` ends at `expiry`.
    void on_lock_at_risk(Instant expiry, Nanos ttl);
    void close();

    bool has_begun() const noexcept;
    /// Calls keep trying until then.
    Instant grace_end() const noexcept;
    /// After a pause of the process, the nodes' failures may be long over. Returns until when calls
    /// wait for new connections before they report one (rule A13).
    Instant recheck_end() const noexcept;
    bool has_quorum() const noexcept { return has_quorum_; }
    /// The service has never had a quorum, and the user has asked it to wait for late servers.
    bool awaits_first_quorum() const noexcept;

    /// With held locks the nodes reconnect faster, to put the keys back on a restarted server
    /// before others ask (rule G5).
    std::size_t held_locks = 0;

  private:
    bool needs_nodes() const noexcept;
    bool covers_start() const;
    void plan_reconnect();
    void reconnect();
    void reconnect_before_expiry();

    const Context& context_;
    const Instant opened_at_;
    env::Timer* waiting_timer_ = nullptr;
    bool has_quorum_ = false;  ///< A quorum of the nodes is ready.
    bool had_quorum_ = false;
    bool is_stall_ = false;  ///< A node has been silent, and not just down.
    std::optional<Instant> began_;
    Instant calm_at_ = Instant::min();  ///< With a ready quorum, the outage is over by then.
    Instant recheck_end_ = Instant::min();
    env::TimerOf<&Outage::reconnect> timer_{*this};
    Instant last_expiry_probe_ = Instant::min();
    env::TimerOf<&Outage::reconnect_before_expiry> expiry_timer_{*this};
};

}  // namespace quorumlock::detail
