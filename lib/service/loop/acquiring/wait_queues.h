// The acquires of this service that wait for the same lock, or want slots of the same semaphore,
// form a queue. protocol::Waiting decides what each queue asks. This class reports the events to
// it, and carries out its actions. On the loop. Rules A11, W3 and W6.
//
// A queue exists while it has an acquire, a place in the line or a slot. Queues and their entries
// in the table are reused, so that an acquire normally allocates nothing.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <quorumlock/error.h>

#include "lib/base/list.h"
#include "lib/base/pool.h"
#include "lib/base/refusal.h"
#include "lib/env/env.h"
#include "lib/protocol/waiting.h"
#include "lib/service/loop/acquiring/announcement_replies.h"
#include "lib/service/loop/acquiring/wait_queue.h"

namespace quorumlock::detail {

class Lease;
class OperationState;

class WaitQueues final : private WaitQueue::Events {
  public:
    class Events {
      public:
        /// It is time for an attempt. `first`: the node that is asked before the others, or less
        /// than 0 to ask all at once. `by_handoff`: it follows our release in the same write.
        virtual void begin_attempt(OperationState& operation, int first, bool by_handoff) = 0;
        /// Ends the acquire, which must then leave().
        virtual void fail(OperationState& operation, Error error) = 0;

      protected:
        ~Events() = default;
    };

    WaitQueues(Lines& lines, const Rounds& rounds, Events& events);

    void join(OperationState& operation);
    /// The acquire has ended. The next one continues with what is known about the nodes.
    void leave(OperationState& operation);
    /// The timer of a waiting acquire: its wait ends now, or will soon.
    void on_wait_ends(OperationState& operation);

    /// The time limit for the first node. `time_limit`: the one for a question to all nodes.
    Nanos limit_first(Nanos time_limit) const;
    /// The nodes have decided a round. Updates the usual time of a round.
    void note_round(const Lease& lease);
    /// The attempt was undone. The operation's resource is the key that it did not get. `error`:
    /// none if only the first node was asked. `vague`: an earlier error says more.
    void on_refused(OperationState& operation, protocol::Refusal why, std::optional<Error> error,
                    bool vague);
    /// The open attempt depends on a minority of the nodes.
    void on_stalled(OperationState& operation);
    /// Returns false if a winning attempt passes others. Then undo it, and call on_yielded().
    bool may_keep(const OperationState& operation) const;
    void on_yielded(OperationState& operation);
    /// The acquire has all its keys, and leaves its queue. `lease`: the last of them.
    void on_acquired(OperationState& operation, Lease& lease);

    /// Returns true if an acquire of this service waits for the lock.
    bool is_awaited(std::string_view resource) const;

    /// The key has changed on the node.
    void on_change(int node, std::string_view key);
    /// These keys may have changed on a node, which reports no further change of them.
    void on_unsubscribed(const nodes::KeyFilter& keys);
    /// This service no longer holds the lock. `refused`: nodes that don't have its key.
    void on_free(Lease& lease, NodeSet refused, bool released);
    /// Call it after all acquires have ended.
    void close();

  private:
    friend class Invariants;

    using Action = protocol::Waiting::Action;

    WaitQueue& find_or_make(std::string_view resource, int slots);
    template <class F>
    void each_queue_of(std::string_view key, F f);
    Instant gap_for(const WaitQueue& queue);
    void drop(WaitQueue& queue);

    void on_due(WaitQueue& queue) override { advance(queue); }
    void on_surveyed(WaitQueue& queue, const protocol::SurveyResult& sight, bool line) override;
    void advance(WaitQueue& queue, bool admitted = false);
    protocol::Waiting::Scene scene_of(WaitQueue& queue, bool admitted) const;
    void perform(WaitQueue& queue, const Action& action);
    void ask(WaitQueue& queue, OperationState& operation, const Action& action);
    void survey(WaitQueue& queue, const OperationState& operation, const Action& action);
    void announce(const WaitQueue& queue, Nanos time);
    void warn_if_rejection_lasts(const OperationState& operation, const Error& error);
    bool refusal_ends_wait(const OperationState& operation);
    void give_up(OperationState& operation);

    bool fills_backlogs() const noexcept;
    bool postpone(WaitQueue& queue);
    void end_asking(WaitQueue& queue, bool decided);
    void leave_window(WaitQueue& queue);
    void admit_applicants();

    Context& context_;
    Lines& lines_;
    const Rounds& rounds_;
    Events& events_;
    env::Env& env_;
    AnnouncementReplies announcements_{context_};
    List<WaitQueue> queues_;
    WaitQueue::Table table_;
    Pool<WaitQueue> pool_;
    std::string text_;  ///< Only for its memory.

    protocol::AskWindow window_;
    List<WaitQueue::Applicant> applicants_;
    env::TimerOf<&WaitQueues::admit_applicants> window_timer_{*this};
    /// The last gap that a release has drawn, for the next call of this service (rule W5).
    struct {
        std::uint64_t key = 0;  ///< Its hash.
        Instant until{};
    } gap_;
    RefusalWatch refusals_;
    protocol::RoundTime round_;
};

}  // namespace quorumlock::detail
