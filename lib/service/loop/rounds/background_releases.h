// The releases that no call waits for: those that an outage or a close has interrupted, and those
// of dropped locks. The nodes repeat them by themselves, and a close or an exit must give them the
// time. On the loop. Rule R13.
#pragma once

#include <deque>
#include <optional>

#include "lib/service/handles/lease.h"
#include "lib/service/loop/rounds/late_answers.h"
#include "lib/service/loop/rounds/outage.h"

namespace quorumlock::detail {

class Context;

class BackgroundReleases {
  public:
    using SharedVerdict = LateAnswers::SharedVerdict;

    BackgroundReleases(const Context& context, const Outage& outage, LateAnswers& late)
        : context_(context), outage_(outage), late_(late) {}

    /// Makes an exit ask this service. Call it before the end of a block returns without its
    /// release, because the program may exit at once.
    void prepare_for_exit();
    /// The round of a release has ended without a verdict. `call_end`: its limit as a call.
    /// `has_failed`: false if a close has interrupted it.
    void on_unfinished(SharedVerdict verdict, Instant call_end, bool has_failed, bool ends_block);
    /// The handle of a valid lock was dropped, and its undo follows.
    void on_dropped(const Lease& lease);
    /// A node has replied to a release that belongs to no round.
    void on_reply(int node, const Token& token, NodeVote vote);
    /// From now on, none is pending.
    void give_up() noexcept { has_given_up_ = true; }

    /// Notices that a release has met a disconnect. Call it before each is_pending().
    void update();
    /// Returns true while a release has no verdict, and has time left.
    bool is_pending() const;

  private:
    struct Entry {
        SharedVerdict verdict;
        Instant end;
    };
    struct DroppedLock {
        Token token;
        protocol::ReleaseVerdict verdict;
        Instant call_end;
    };

    void add(Entry release);
    void add_dropped(const DroppedLock& lock);
    void forget_finished();
    bool is_over(const Entry& release) const;
    bool is_disconnected() const;

    const Context& context_;
    const Outage& outage_;
    LateAnswers& late_;
    std::deque<Entry> releases_;
    /// The service may notice a disconnect only after a drop, or by the reply to its undo. Nodes
    /// send undos in order, so the last one stands for all, and a steady drop allocates nothing.
    std::optional<DroppedLock> last_dropped_;
    std::optional<Entry> last_unfinished_;  ///< The same for a call of release().
    bool has_given_up_ = false;
};

}  // namespace quorumlock::detail
