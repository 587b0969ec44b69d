// All checkers of a cluster world. To those that other worlds have too, the cluster is server 0:
// they see what clients do on any member, and not the copies between members. These are added:
//
// - `quarantines`: a promoted member grants no new lock to any program (rules G1 and G10), and a
//   member that has neither restarted nor been promoted gets no quarantine.
// - `loss`: no lock is lost. If the cluster is the only node, a running holder survives even the
//   loss of its key (rule G7).
// - `released`: soon after the faults and the work have ended, the cluster has no lock (rule N15).
// - `closing`: a close succeeds then (rule R6).
// - `quiet`: an idle program sends only pings, apart from one reconnect. If the cluster is down
//   after a restart or failover, it must only keep its connections.
//
// An excuse is counted under the name of its row in the known limits. That of a failover which has
// lost writes covers only their slots, and only for one TTL. It excuses two holders only where the
// mark is forbidden. There `quarantines` applies only to programs that have used the former
// primary.
#pragma once

#include <array>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/checkers/deadlines.h"
#include "tests/sim/checkers/several.h"
#include "tests/sim/checkers/sharing.h"
#include "tests/sim/cluster/serving.h"

namespace quorumlock::sim {

/// Every lock of a cluster world has this TTL, so a released one would outlast the faults.
inline constexpr Nanos kClusterTtl = std::chrono::seconds(30);

class ClusterJudge final : private ServerEvents {
  public:
    ClusterJudge(const Plan& plan, Stage& stage, SimCluster& cluster);

    /// True if a program that starts after a failover can miss it.
    bool misses_failovers() const {
        return plan_.nodes[0].no_mark && plan_.guard != RestartGuard::strict;
    }
    Sharing& holders_of(std::string_view name);
    /// Called when code has run in this process.
    void poll(SimProcess& process);
    void excuse(std::string_view limit) { ++stage_.tally.totals.excuses[limit]; }

    /// `lost`: the keys whose last changes the successor lacks.
    void promoted(int former, int successor, const std::vector<std::string>& lost);
    /// Returns true if a failover since this time has lost a write to the lock's slot. Without a
    /// name, any slot counts.
    bool has_lost_write(Time since, std::string_view name = {}) const;
    /// Returns true if the process has deleted the token's key since this time, on a connection
    /// that has ended.
    bool deleted_on_ended_connection(const SimProcess& process, std::string_view token,
                                     Time since) const;
    /// A program has found that it no longer has the lock that it asked for at `asked`.
    void lost(const SimProcess& process, std::string_view name, Time asked);
    /// Likewise for a lock whose handle the program has kept.
    void holder_lost(const SimProcess& process, std::string_view name, Time asked);
    /// `all_is_well`: the faults and the work have ended.
    void closed(const SimProcess& process, const Result<void>& result, bool all_is_well);
    /// No receiver has adopted this lock, so it stays until its TTL.
    void abandon(std::string_view name) { abandoned_.emplace(name); }
    void demand_no_locks();
    void demand_quiet(bool quiet) { must_be_quiet_ = quiet; }

  private:
    using Service = std::pair<int, int>;  ///< The process, and the number of its service.

    void on_command(SimServer& server, Link* link, std::int64_t written,
                    const std::vector<std::string_view>& words) override;
    void on_key_set(SimServer& server, Link* link, std::string_view key, std::string_view value,
                    WallMicros expires) override;
    void on_key_gone(SimServer& server, Link* link, std::string_view key, std::string_view value,
                     Gone why) override;
    void on_key_loaded(SimServer&, std::string_view, std::string_view) override {}
    void on_handshake(Link&) override {}
    void on_clock_changed(SimServer&, bool) override {}

    SimServer& as_node(SimServer& server);
    /// The lock's name. Empty if the key is not a lock.
    std::string_view lock_of(std::string_view key) const;
    void check_quarantine(int member, Link& link);
    bool excuses_overlap(const std::string& name, const Share& one, const Share& other);
    bool has_restarted_or_was_promoted(int member) const;
    void check_mark(int member, std::string_view text);
    bool excuses_leftover(const std::string& key);

    const Plan& plan_;
    const Plan of_nodes_;  ///< With one server for each node.
    Stage& stage_;
    SimCluster& cluster_;
    Ledger ledger_{of_nodes_, stage_.servers};

  public:
    Verdict verdict{stage_.world};
    Troubles troubles{stage_.world};
    Serving serving{plan_, troubles, stage_.tally.totals, verdict};
    Deadlines deadlines{verdict};
    Labels labels{plan_.seed, verdict};
    Cover cover{stage_.world, of_nodes_, stage_.servers};
    Fences fences{ledger_, verdict};
    Several several{of_nodes_, fences, verdict};

  private:
    struct Promotion {
        Time at = kNever;
        std::set<Service> reached_former{};
    };
    struct Deletion {
        Time at;
        Link* link;
    };

    std::map<std::string, Sharing, std::less<>> holders_;
    std::array<std::set<Service>, SimCluster::kMembers> reached_;  ///< Those that got a vote there.
    std::array<Promotion, SimCluster::kMembers> promotions_;
    /// By lock: when a failover has last brought back the key of an earlier token.
    std::map<std::string, Time, std::less<>> stale_keys_;
    std::map<std::uint32_t, Time> first_commands_;  ///< By connection.
    std::map<int, Time> lost_writes_;               ///< By slot: the last failover that lost one.
    std::map<std::string, std::set<Service>, std::less<>> writers_;  ///< By lock, while it exists.
    std::map<std::string, Deletion, std::less<>> deletions_;         ///< By the lock's value.
    std::set<Service> gave_up_;  ///< They have closed without the cluster's confirmation.
    std::set<std::string, std::less<>> abandoned_;
    std::map<std::string, WallMicros> expiries_;  ///< Of the cluster's keys.
    std::map<int, int> idle_requests_;            ///< By process.
    bool in_acquire_ = false;
    bool must_be_quiet_ = false;
};

}  // namespace quorumlock::sim
