// What must hold inside a service between two events: its reference counts, queues and counters
// agree with its operations and leases. These checks are not a part of the library, where a wrong
// one would abort the host.
#pragma once

#include <cstddef>
#include <vector>

#include "lib/service/loop/core.h"

namespace quorumlock::detail {

class Invariants {
  public:
    /// Returns the first invariant that does not hold, or null.
    static const char* find_broken(const Core& core);

  private:
    explicit Invariants(const Core& core) : core_(core) {}

    void require(bool holds, const char* invariant) {
        if (!holds && broken_ == nullptr) broken_ = invariant;
    }
    void check_operations();
    void check_stage(OperationState& operation);
    void check_wait_queues(std::size_t expected);
    void check_leases();
    void check_lease(Lease& lease);
    void check_life();

    const Core& core_;
    /// One entry for each operation that keeps a lease while it is queued.
    std::vector<const Lease*> queued_for_;
    std::size_t behind_extensions_ = 0;
    const char* broken_ = nullptr;
};

}  // namespace quorumlock::detail
