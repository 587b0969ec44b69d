// Rules (a) and (b): which holders believe that they hold a lock, from when to when, and which
// nodes back them.
//
// A belief begins when the holder gets the grant, and lasts while held() is true: until the holder
// releases the lock, learns of its loss, or the validity ends by its own clock. The rules at every
// instant are:
//
// 1. Backing. A quorum of nodes has applied the SET of this very token, and a quorum of its leases
//    still runs by the servers' own clocks. A lease that our own commands have ended counts as
//    running. So does one that ended for an excused reason, because no client can know of it: lost
//    data, a clock set forward or beyond the drift bound, or a delete by someone else.
// 2. Exclusion. If two beliefs in one resource overlap, there is no node where both have a lease
//    that runs, or would run but for our own commands. On such a node we took the lock from one and
//    gave it to the other. By (1) any two beliefs have a node in common, so every overlap without
//    an excuse is a violation. This is at least as strict as "N-Q+1 nodes still hold the first
//    holder's key", since that many nodes are part of every quorum. A second holder whose own vote
//    was lost is excused too. A lease that a guarded server has lost counts as running, unless
//    marks.h allows that the servers were taken for new. Each excused overlap must have one of the
//    reasons in excuses.h, and is counted.
// 3. Validity. A quorum of nodes was asked so late that t + ttl - drift reaches the end of the
//    validity, where t is the first byte of the command: rules A3, T2, T3 and E2. held() is false
//    at and after that end by the holder's own clock, whatever pauses: rule T4. It is false when
//    release() returns (rule R4). A lock that is not held is never extended (rule E4), whether the
//    extension was requested too late or its replies came too late.
// 4. Patience. A lock is given up before the end of its validity only if its service closes, or if
//    a quorum of nodes no longer has its key: rules E3 and L2. Nodes that may still apply an old
//    SET (rule N6 without CLIENT KILL) do not count as having it.
// 5. Broken. Once a quorum of nodes has deleted its key, a belief is extended by no round that
//    begins later: rule H4.
// 6. An excused overlap lasts no longer than one round is trusted.
//
// The last two leave out keys that came back from a disk. drill_returns.cpp checks those, and
// breaks before a restart of the only server.
//
// The time for which fewer than N-Q+1 nodes back a belief is counted as excused.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string_view>
#include <vector>

#include <quorumlock/lock.h>

#include "tests/sim/checkers/renewals.h"
#include "tests/sim/checkers/votes.h"

namespace quorumlock::sim {

class Exclusion;

struct Belief final : public Event {
    explicit Belief(Exclusion& o) : owner(o) {}
    void fire() override;

    Exclusion& owner;
    Attempt* attempt = nullptr;
    SimProcess* process = nullptr;  ///< Null: another vendor's client.
    const Lock* lock = nullptr;
    std::int64_t validity_end = 0;  ///< By the process's clock.
    Time begin = 0;
    Time until = 0;            ///< The end of the validity, in the world's time.
    Time end = kNever;         ///< When it ended, if it is over.
    std::int64_t ended = 0;    ///< The same by the process's clock.
    Time weak_since = kNever;  ///< Since when too few nodes back it.
    /// If it is broken: the latest end of its validity, by the process's clock.
    std::int64_t latest_end = INT64_MAX;
    std::vector<const Belief*> excused;  ///< Those that overlap it with an excuse.
    Time runs_from = 0;                  ///< If it is over: when the process could run again.
    Time stolen = 0;                     ///< The time stolen from the process by then.
    bool over = false;
    bool let_go = false;  ///< Its holder released it, or the process died.
};

class Exclusion {
  public:
    Exclusion(World& world, Ledger& ledger, Renewals& renewals, const Cover& cover, Votes& votes,
              Verdict& verdict);
    ~Exclusion();

    /// The holder got the lock. `lock` must not move until let_go().
    Belief* granted(SimProcess& process, const Lock& lock);
    /// Likewise for another vendor's client, which counts its validity in the world's time.
    Belief* vendor_granted(Attempt& attempt, Time until);
    /// An extension was requested when held() was false, and has succeeded: rule E4.
    void revived(SimProcess& process, std::string_view token);
    /// release() has returned, but held() is still true: rule R4.
    void not_let_go(SimProcess& process, std::string_view token);
    /// The holder is about to release the lock or to destroy its handle.
    void let_go(Belief& belief);
    /// Called when code has run in this process.
    void poll(SimProcess& process);
    /// The process's clock has changed, so its validities end at other instants.
    void clock_changed(SimProcess& process);
    /// The process is dead, so all its beliefs end.
    void died(SimProcess& process);
    /// The current service of this process calls close_now(), so its locks end.
    void closing(const SimProcess& process);
    /// A vote of this attempt has changed.
    void votes_changed(Attempt& attempt);

    int grants() const noexcept { return grants_; }
    int excused_overlaps() const noexcept { return excused_overlaps_; }
    /// The pairs of holders that overlap, by their excuse.
    const auto& excuses() const noexcept { return excuses_; }
    /// How long beliefs had too few nodes, for an excused reason.
    Time excused_time() const noexcept { return excused_time_; }

  private:
    friend struct Belief;
    void begin(Belief& belief);
    void follow(Belief& belief);
    void expired(Belief& belief);
    void check_backing(Belief& belief);
    void check_cover(const Belief& belief);
    void check_promise(Belief& belief);
    bool is_closed(const Belief& belief) const noexcept;
    void check_patience(Belief& belief);
    bool share_a_node(const Belief& one, const Belief& two);
    std::string_view excuse_for(const Belief& one, const Belief& two);
    void check_others(Belief& belief);
    void note_break(Belief& belief);
    void check_excused(const Belief& belief);
    void note_weakness(Belief& belief);
    void end(Belief& belief, Time at);
    void finish(Belief& belief, Time at);
    std::string who(const Belief& belief) const;

    World& world_;
    Ledger& ledger_;
    Renewals& renewals_;
    const Cover& cover_;
    Votes& votes_;
    Verdict& verdict_;
    std::deque<Belief> beliefs_;
    std::vector<Belief*> current_;  ///< Not over.
    /// Ended with their validity, and not released yet.
    std::vector<Belief*> expired_;
    std::vector<std::vector<Belief*>> recent_;  ///< By resource, including those that are over.
    /// By process: its last service that has called close_now().
    std::vector<int> closed_;
    int grants_ = 0;
    int excused_overlaps_ = 0;
    std::map<std::string_view, std::int64_t> excuses_;
    Time excused_time_ = 0;
};

}  // namespace quorumlock::sim
