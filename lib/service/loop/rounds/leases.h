// The leases that are in use, and their pool. On the loop.
#pragma once

#include <string_view>

#include "lib/base/list.h"
#include "lib/base/pool.h"
#include "lib/env/env.h"
#include "lib/service/handles/lease.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

class LeaseEvents {
  public:
    /// The time for a renewal or the end of the validity has come.
    virtual void on_lease_timer(Lease& lease) = 0;
    virtual void on_handle_dropped(Lease& lease) = 0;

  protected:
    ~LeaseEvents() = default;
};

/// A lease with the timer and the task for its two events. All leases are of this type.
struct WatchedLease final : Lease, env::Timer, env::Task {
    explicit WatchedLease(LeaseEvents& listener) : Timer(/*frequent=*/true), events(listener) {}
    static WatchedLease& of(Lease& lease) noexcept { return static_cast<WatchedLease&>(lease); }
    void fire() override { events.on_lease_timer(*this); }
    void run() override { events.on_handle_dropped(*this); }
    LeaseEvents& events;
};

class Leases {
  public:
    Leases(Context& context, Rounds& rounds) : context_(context), rounds_(rounds) {}
    /// Call it before the first take().
    void report_to(LeaseEvents& events) noexcept { events_ = &events; }

    /// Returns a lease for the operation's resource. The operation is its only user.
    Lease& take(OperationState& operation, const Token& token, Nanos ttl);
    void recycle_if_unused(Lease& lease);
    void publish_stats() noexcept;

    Lease* first() const noexcept { return live_.first(); }
    /// Returns true if this service holds the lock. It searches only the first 1,000 leases, so
    /// false is not a proof.
    bool holds(std::string_view resource) const;

  private:
    friend class Invariants;

    Context& context_;
    Rounds& rounds_;
    LeaseEvents* events_ = nullptr;
    List<Lease> live_;
    Pool<WatchedLease> pool_;
};

/// The operation waits for the lease's current round.
void attach_lease(Lease& lease, OperationState& operation) noexcept;
void detach_lease(Lease& lease, OperationState& operation) noexcept;

}  // namespace quorumlock::detail
