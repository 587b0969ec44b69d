// Shares a lock with waiters that ignore the line, such as clients of version 0.5.2. They leave no
// trace on the servers, so only a gap in which they can take the lock shows them. Pure. Rule U8.
#pragma once

#include <cstdint>
#include <optional>

#include <quorumlock/time.h>

#include "lib/protocol/split.h"

namespace quorumlock::protocol {

/// What a service has learnt about them.
struct Outsiders {
    int rarity = 0;          ///< At most one in so many waiters yields. 0: none has yet.
    int skipped = 0;         ///< The waiters since the last one that did.
    bool greedy = false;     ///< They have taken all that it offered.
    bool bell_frees = true;  ///< The last bell came with a release, and not during a long hold.
    /// The hash of the last lock that a waiter got, and the times of that hold.
    std::uint64_t resource = 0;
    Instant granted{}, released{};

    /// They have used the last gap.
    bool present() const noexcept { return rarity == 1; }
};

/// Decides whether the first waiter of a queue yields to them. It lasts until a grant.
class Courtesy {
  public:
    struct Moment {
        Instant now{};
        Nanos round{0};            ///< How long an attempt takes. Zero: unknown.
        std::uint64_t random = 0;  ///< 64 uniform bits.
        int waiters = 1;           ///< Of its queue.
    };

    /// It calls for Outsiders::resource again. Returns true if it gives up its head start.
    bool on_return(const Outsiders& known, const Moment& at) noexcept;
    /// It may begin a pause, but only one before each attempt. `ahead`: Place::most_ahead.
    void on_woken(const Outsiders& known, int ahead, const Moment& at) noexcept;
    /// `before`: the key's holder at its last refusal.
    /// `notified`: the key has changed. Otherwise a bell has woken it.
    void on_refused(Party before, Party holder, bool woken, bool notified) noexcept;
    void on_won(bool by_bell, Outsiders& known) const noexcept;

    /// Its next attempt waits until then.
    Instant until() const noexcept { return until_; }
    bool has_paused() const noexcept { return until_ != Instant::min(); }
    /// Its next attempt asks one node first, as theirs do (rule W4).
    bool races() const noexcept { return has_paused() && !leaves_gap_; }
    bool operator==(const Courtesy&) const = default;

  private:
    bool draw(const Outsiders& known, std::int64_t rarity, std::uint64_t random) noexcept;
    bool has_lost_enough() const noexcept;

    Instant until_ = Instant::min();
    std::optional<bool> yields_;  ///< nullopt: not drawn yet.
    bool leaves_gap_ = false;
    bool bell_frees_ = true;
    int ahead_ = 0;
    int batch_ = 1;  ///< The grants of one turn. A process passes the lock among its threads.
    int lost_ = 0;   ///< The grants that have passed it.
};

}  // namespace quorumlock::protocol
