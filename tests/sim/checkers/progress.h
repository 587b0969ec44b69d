// Rule (f): once the faults have ended, a waiting client gets the lock in time.
// - Every node that can be reached is connected again within kReconnected. An idle connection is
//   pinged after 15 s. After 2 s without a reply the connection counts as unresponsive, and after
//   30 s more it is given up (rule N8). The next attempt follows at once, and takes a
//   connect_timeout of up to 2 s for each address. A client that was rejected tries again within
//   12.5 s. A server that was promoted meanwhile has a longer quarantine.
// - A lock that nobody will release ends with its lease, by the server's clock.
// - Then a waiter asks again within one and a half times retry_delay_max, and one of kTries tries
//   succeeds: waiters that collide back off at random.
#pragma once

#include "lib/base/bounds.h"
#include "tests/sim/checkers/ledger.h"

namespace quorumlock::sim {

inline constexpr Time kReconnected = 55 * kSecond + kCutOffPrimaryGrants.count();

class Progress {
  public:
    Progress(World& world, Ledger& ledger) : world_(world), ledger_(ledger) {}

    /// The faults have ended.
    void repaired() noexcept { repaired_at_ = world_.now(); }
    Time repaired_at() const noexcept { return repaired_at_; }
    /// When all current leases of a resource will have ended.
    Time leases_end(int resource);
    /// How long a client that asks now, alone, may have to wait for the lock.
    Nanos longest_wait(int resource, const ServiceOptions& options, Nanos round);

  private:
    World& world_;
    Ledger& ledger_;
    Time repaired_at_ = 0;
};

}  // namespace quorumlock::sim
