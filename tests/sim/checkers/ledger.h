// The truth about every attempt to hold a lock, as the servers saw it: which nodes applied it,
// until when its leases last by their own clocks, and why they ended. The checkers compare the
// clients' view with it.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/checkers/verdict.h"
#include "tests/sim/plan/plan.h"

namespace quorumlock::sim {

/// Whether a key may vote, and what it has voted for: see votes.h.
struct Standing {
    Time votes_from = 0;  ///< The end of the last quarantine that began before it was set.
    Time found = -1;      ///< When an extension by owner token could last count it.
    // These are by the holder's clock.
    std::optional<std::int64_t> unproven_since;
    std::int64_t voted = 0;    ///< When the last EXTEND was written that could count it.
    std::int64_t promise = 0;  ///< The latest validity that such an EXTEND allows.
};

/// The state of one attempt on one node.
struct Vote {
    enum class State : std::uint8_t {
        none,     ///< never applied here
        present,  ///< the key is there
        ghost,    ///< we deleted it ourselves; it counts as held until its lease would have ended
        lapsed,   ///< its lease has ended, by an honest clock
        excused,  ///< lost for a reason that docs/internals/safety.md excludes
    };
    State state = State::none;
    /// The key exists. It may have expired, because a clock may still go back.
    bool there = false;
    bool set_read = false;           ///< An ACQUIRE with this token was read here and could run.
    bool plain_set_read = false;     ///< That was a plain SET, and no script has followed it.
    bool extend_read = false;        ///< Likewise an EXTEND after it, so a REPAIR may follow.
    bool release_read = false;       ///< Likewise a RELEASE.
    std::uint32_t release_link = 0;  ///< The connection of the last RELEASE.
    Time gone_at = 0;                ///< When the key was last deleted or lost.
    Time set_at = 0;                 ///< When the SET was applied.
    std::uint32_t set_link = 0;      ///< The connection of the SET.
    Time set_for = 0;                ///< The lease of the SET.
    bool crashed = false;            ///< The server lost it in a restart.
    bool returned = false;           ///< It was released, and came back with older data.
    bool cut_short = false;          ///< It ends earlier than it should, but not because of us.
    Time undone = kNever;            ///< When a sidecar first undid it.
    Time undo_delivered = kNever;    ///< When the client was first notified of that.
    Time honest_end = 0;             ///< When it should end, in the world's time.
    Time applied = 0;                ///< When it was last set or extended.
    WallMicros expires = 0;          ///< By the server's clock. Never goes down.
    WallMicros last_expiry = 0;      ///< As last set. Less after a restart with older data.
    /// Until when the client may hold the lock because of this vote, by its own clock: rule T3.
    std::int64_t promise = 0;
    Standing standing;
    std::string_view excuse;  ///< Why it was last excused: see excuses.h.

    /// The key ends early. Without an excuse, it still counts as held.
    void end(std::string_view why) {
        state = why.empty() ? State::ghost : State::excused;
        if (!why.empty()) excuse = why;
    }
};

struct Belief;

struct Attempt {
    std::string token;
    int process = -1;  ///< -1: another vendor's client.
    int service = 0;
    int resource = 0;
    Nanos ttl{0};                   ///< The longest ttl requested.
    std::int64_t written = 0;       ///< When its first SET was written, by its process's clock.
    Time first_read = 0;            ///< When a server first read a command of it.
    bool token_shared = false;      ///< Its bare token is used as well.
    bool detached = false;          ///< Its service no longer releases it.
    std::uint32_t released_by = 0;  ///< One bit for each process that was asked to release it.
    bool broken = false;            ///< One of them was asked while somebody held it.
    bool reloaded = false;          ///< A server has loaded its key from the disk.
    bool renewed = false;           ///< Its holder has asked for renewal.
    bool by_hand = false;           ///< Its holder has extended it with extend().
    /// When its newest EXTEND was written, by its process's clock; 0: none.
    std::int64_t extended = 0;
    /// Until when it may be renewed, likewise, as far as that is known; 0: never.
    std::int64_t renewed_until = INT64_MAX;
    Time stolen = 0;  ///< The time stolen from its process until the grant.
    enum class Claim : std::uint8_t {
        some,  ///< a client may want it
        none,  ///< its client has released it or given it up
        left,  ///< it was left to its ttl, or to be released by its token
    } claim = Claim::some;
    Time let_go = 0;
    Belief* belief = nullptr;  ///< Set when the client got the lock.
    std::array<Vote, kMostNodes> votes{};

    std::string name() const { return token.substr(0, 6); }
};

class Ledger {
  public:
    Ledger(const Plan& plan, std::vector<std::unique_ptr<SimServer>>& servers)
        : plan_(plan), servers_(servers) {}

    int nodes() const noexcept { return static_cast<int>(servers_.size()); }
    SimServer& server(int node) noexcept { return *servers_[static_cast<std::size_t>(node)]; }
    const Plan& plan() const noexcept { return plan_; }

    Attempt* find(std::string_view token) noexcept;
    Attempt& open(std::string_view token, int resource);
    /// The newest attempt by which one of our clients held this resource, or null.
    Attempt* last_held(int resource) noexcept;
    /// In the order in which the servers first saw them.
    std::deque<Attempt>& attempts() noexcept { return attempts_; }
    /// -1: not one of ours.
    int resource(std::string_view name) const noexcept;

    /// The node's clock was set forward at this time. Leases applied before it may end early.
    void taint(int node, Time at) noexcept { tainted_[static_cast<std::size_t>(node)] = at; }
    /// Likewise for all leases of the node, as long as `on`.
    void taint_all(int node, bool on, Time at) noexcept;
    bool tainted(int node, const Vote& vote) const noexcept;
    bool tainted_since(int node, Time since) const noexcept;

    /// The lease has ended by the server's clock.
    void expire(Vote& vote, int node) const noexcept;
    /// Brings a vote up to date with the world's `now`. Returns whether it counts as held there.
    bool live(Attempt& attempt, int node, Time now) noexcept;
    /// Whether the key really exists.
    bool there(const Attempt& attempt, int node) noexcept;
    /// The number of nodes that count as held, or would but for what is excused.
    int backed(Attempt& attempt, Time now) noexcept;
    int count(const Attempt& attempt, Vote::State state) const noexcept;
    /// "n0 held, n1 excused", for reports.
    std::string votes(Attempt& attempt, Time now);

  private:
    const Plan& plan_;
    std::vector<std::unique_ptr<SimServer>>& servers_;
    std::deque<Attempt> attempts_;
    std::map<std::pair<std::uint64_t, std::string_view>, Attempt*> by_token_;  // hash, token
    std::array<Time, kMostNodes> tainted_{};
    std::array<int, kMostNodes> tainting_{};
};

}  // namespace quorumlock::sim
