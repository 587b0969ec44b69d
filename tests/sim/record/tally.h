// Counts what users would notice in a run, for tools/compare. It judges nothing.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/service/handles/lease.h"
#include "tests/sim/checkers/verdict.h"
#include "tests/sim/plan/plan.h"

namespace quorumlock::sim {

struct Totals {
    std::int64_t calls = 0;
    std::int64_t failed_calls = 0;  ///< Not those that were contended or cancelled.
    std::int64_t lost_locks = 0;
    /// Still on a majority of the servers when their service ended, on purpose or not.
    std::int64_t locks_left = 0;
    std::int64_t overlaps = 0;  ///< Grants beside another valid holder, excused or not.
    /// For each return of a service's quorum: the time since the last fault began or ended.
    Time recovery = 0;
    std::int64_t connections = 0;
    /// By reason: how often a checker has excused that a waiter was passed.
    std::map<std::string_view, std::int64_t> excused_passes{};
    /// By the stated limit: how often a checker has excused something.
    std::map<std::string_view, std::int64_t> excuses{};
};

/// One lock that a service has been granted.
struct Grant {
    const SimProcess* process;
    const detail::Lease* lease;  ///< It may have been reused for another token.
    Token token;

    bool is_valid() const;
};

class Tally {
  public:
    Tally(const Plan& plan, const std::vector<std::unique_ptr<SimServer>>& servers)
        : plan_(plan), servers_(servers) {}

    void on_grant(const Grant& grant);
    /// The process's services are destroyed, and their leases with them.
    void forget(const SimProcess& process);
    /// Sees only database 0, and of a lock's readers only the one that its key names.
    bool is_on_servers(const std::string& resource, std::string_view token) const;

    Totals totals;
    std::optional<Violation> broken_invariant;  ///< The first, in any service of the run.

  private:
    const Plan& plan_;
    const std::vector<std::unique_ptr<SimServer>>& servers_;
    std::map<std::string, std::vector<Grant>> grants_;
};

}  // namespace quorumlock::sim
