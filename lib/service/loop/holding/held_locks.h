// Manages a lock from its grant to its end: renewal, extension, downgrade, loss, and the undo after
// a drop or a close. On the loop. Rules C6, E1..E6, E8, H3, H4, R1, R3, R6, L1 and L2.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/service/loop/acquiring/acquirer.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/gauge_watch.h"
#include "lib/service/loop/holding/exit_grace.h"
#include "lib/service/loop/holding/renewal_queue.h"
#include "lib/service/loop/operations.h"
#include "lib/service/loop/rounds/downgrade.h"
#include "lib/service/loop/rounds/leases.h"
#include "lib/service/loop/rounds/round.h"
#include "lib/service/loop/servers/restart_watch.h"

namespace quorumlock::detail {

/// The error of a call on a handle whose hold has ended in this way.
Error not_held_error(Hold hold, bool has_expired = false);

class HeldLocks final : private LeaseEvents,
                        private Extension::Events,
                        private Downgrade::Events,
                        private Restorer::Events,
                        private RenewalQueue::Events {
  public:
    /// `acquirer` is notified when a lock is free again.
    HeldLocks(Context& context, GaugeWatch& gauges, Operations& operations, Leases& leases,
              Rounds& rounds, RetryQueue& retries, Acquirer& acquirer, RestartWatch& restarts);

    /// The lock has just been granted.
    void begin(Lease& lease, const Renewal& renewal);
    /// Starts an extension or a downgrade. Those of one lock run one after another.
    void start_extend(OperationState& operation, Lease& lease);
    void start_extend_by_token(OperationState& operation);
    /// The lock's release begins, so it is no longer renewed or watched.
    void on_release(Lease& lease);
    /// A release by owner token has begun, has succeeded, or an attempt has failed. `bare` is its
    /// lease.
    void on_release_by_token(const Lease& bare, Instant called_at);
    void on_released_by_token(const Lease& bare, Instant called_at);
    void on_token_not_held(const Lease& bare);
    /// The lock was detached, or its handle was dropped. May be called twice.
    void let_go(Lease& lease);
    /// Call it before a close. Reports the loss of the locks that had expired at its call.
    void lose_expired(Instant called_at);
    /// The service closes. Returns true if it must linger for some locks. `ended` then fires when
    /// the last of them has ended.
    bool linger(const Closing& how, env::Timer& ended);
    bool lingers() const noexcept { return lingering_ > 0; }
    bool lingers_for_term() const noexcept { return lingers() && lingering_terms_ > 0; }
    /// Call it after linger(). The locks that it does not linger for are lost, and `how` decides
    /// what happens to their keys.
    void close(const Closing& how);
    bool is_in_exit_grace() const noexcept { return exit_grace_.lasts(); }
    /// Lists the locks that the service lingers for, for a message. Empty if there are none.
    std::string lingering_names(bool only_work) const;

  private:
    friend class Invariants;

    void plan_renewal(Lease& lease);
    void retry_renewal(Lease& lease);
    void plan_proof(Lease& lease);
    void on_key_returned(Lease& lease) override;
    void on_repair_refused(Lease& lease, int node) override;
    void on_repaired(Lease& lease) override { on_lease_timer(lease); }
    void watch(Lease& lease);
    void on_lease_timer(Lease& lease) override;
    void on_renewal_room(Lease& lease) override;
    void renew(Lease& lease);
    void on_handle_dropped(Lease& lease) override;
    void extend(Lease& lease, Nanos ttl, bool renewal);
    void on_extended(Extension& extension) override;
    void downgrade(Lease& lease);
    void on_downgrade_decided(Downgrade& round, Downgrade::Outcome outcome) override;
    void end_turn(Lease& lease, Result<void> result);
    void end_call(Lease& lease, Result<void> result);
    Instant limit_of(const OperationState& operation, const Lease& lease) const;
    void fail_extensions(Lease& lease);
    Lease* find_own(const Lease& bare) const;
    void on_taken_over(Lease& lease) override;
    void lose(Lease& lease, Hold end = Hold::lost, bool by_downgrade = false);
    /// Returns true if it has reported a loss.
    bool observe_hold_end(Lease& lease, HoldEnd end, LossKind kind = LossKind::unnoticed,
                          bool by_downgrade = false);
    void close_lock(Lease& lease, const Closing& how);

    Context& context_;
    env::Env& env_;
    const Settings& settings_;
    Observations* const observations_;
    GaugeWatch& gauges_;
    Operations& operations_;
    Leases& leases_;
    Rounds& rounds_;
    RetryQueue& retries_;
    Acquirer& acquirer_;
    RestartWatch& restarts_;
    Pool<Downgrade> downgrades_;
    RenewalQueue renewals_{env_, rounds_, *this};
    ExitGrace exit_grace_{context_, rounds_};
    std::size_t lingering_ = 0;  ///< How many locks a closed service still renews.
    std::size_t lingering_terms_ = 0;
    env::Timer* lingered_ = nullptr;
};

}  // namespace quorumlock::detail
