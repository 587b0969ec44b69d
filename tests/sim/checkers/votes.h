// Each successful extension has found a majority of keys that may vote.
//
// - Rule H4: a key that came back votes only after a majority of voting keys has been found by
//   requests that were written later. A server's first key of a token needs no such proof, nor
//   does that of an ACQUIRE, which may follow a plain SET that was no vote (rule F9).
// - Rule G5: a key that was set during a quarantine votes only for requests that are written after
//   that quarantine.
// - Rule G7: on the only server under `auto`, a key that came back votes at once instead, unless
//   that process has granted the lock to another of our clients.
#pragma once

#include <array>
#include <cstdint>

#include "tests/sim/checkers/cover.h"
#include "tests/sim/checkers/ledger.h"

namespace quorumlock::sim {

class Votes {
  public:
    Votes(World& world, Ledger& ledger, const Cover& cover, Verdict& verdict)
        : world_(world), ledger_(ledger), cover_(cover), verdict_(verdict) {}

    /// The server sets a key that it lacks. Call it before the ledger changes.
    void key_comes(Attempt& attempt, int node, Link& link, bool by_acquire);
    /// The server has restarted, was promoted or flushed, so it no longer shows its grants.
    void evidence_lost(int node) { remembers_since_.at(node) = world_.now(); }
    /// The server reads an EXTEND. `promise` is that of rule T3, or 0 if another service sent it.
    void extend_read(Attempt& attempt, int node, Link& link, std::int64_t written,
                     std::int64_t promise);

    // These times are by the holder's clock.
    void validity_grew(const Attempt& attempt, std::int64_t end);
    void extended(const Attempt& attempt, std::int64_t called);
    /// Nothing shows such a caller which keys were repaired after a deletion: see docs/limits.md.
    void extended_by_token(const Attempt& attempt, Time called);

  private:
    bool has_granted_to_another(const Attempt& attempt, int node);
    int count(const Attempt& attempt, std::int64_t Standing::*time, std::int64_t least) const;
    void demand(const Attempt& attempt, int votes);

    World& world_;
    Ledger& ledger_;
    const Cover& cover_;
    Verdict& verdict_;
    std::array<Time, kMostNodes> remembers_since_{};
};

}  // namespace quorumlock::sim
