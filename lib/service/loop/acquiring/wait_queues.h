// Waiting for a lock. The acquires of this service that wait for the same resource form a queue,
// first in, first out. Only the first of them stands in the servers' line, and asks for the lock
// when its turn has come. On the loop. Rules A9, C3, U5..U7 and W1..W6.
//
// A queue exists while an acquire waits in it, or its holder has a place in the line. Queues and
// their places in the table are reused, so that an acquire normally allocates nothing.
#pragma once

#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include <quorumlock/error.h>

#include "lib/base/list.h"
#include "lib/base/pool.h"
#include "lib/base/refusal.h"
#include "lib/base/small_bytes.h"
#include "lib/env/env.h"
#include "lib/protocol/waiting.h"
#include "lib/service/handles/waiter.h"
#include "lib/service/loop/acquiring/announcement_replies.h"
#include "lib/service/loop/acquiring/line_place.h"

namespace quorumlock::detail {

class Context;
class Lease;
class OperationState;

/// The acquires that wait for one resource.
class WaitQueue final : public ListHook<WaitQueue>, private LinePlace::Events {
  public:
    class Events {
      public:
        /// The queue's timer has fired.
        virtual void on_due(WaitQueue& queue) = 0;
        virtual void on_turn_changed(WaitQueue& queue) = 0;

      protected:
        ~Events() = default;
    };

    WaitQueue(Lines& lines, Events& events)
        : place(lines, *this, LinePlace::Kind::lock), events_(events) {}

    OperationState& head() const noexcept { return waiters.first()->operation; }
    env::Timer& timer() noexcept { return timer_; }

    /// Its place among the queues that want to ask the nodes.
    struct Slot : ListHook<Slot> {
        explicit Slot(WaitQueue& q) noexcept : queue(q) {}
        WaitQueue& queue;
    };

    SmallBytes resource;
    List<Waiter> waiters;
    Slot slot{*this};
    bool has_slot = false;  ///< Counted in the AskWindow.
    /// Writers only: the nodes refuse new readers until then (rule C3).
    Instant announced_until{};
    Instant announce_again{};  ///< Not before this.
    protocol::Waiting plan;
    protocol::HandOffs hand_offs;
    LinePlace place;
    /// A holder keeps the place until then, or until it releases the lock. max(): there is none.
    Instant holder_leaves = Instant::max();
    std::optional<Error> last_error;  ///< Of the last round that asked all nodes (rule A9).

  private:
    friend class WaitQueues;
    void on_timer() { events_.on_due(*this); }
    void on_turn_changed() override { events_.on_turn_changed(*this); }

    Events& events_;
    env::TimerOf<&WaitQueue::on_timer> timer_{*this};
    using Table = std::map<std::string_view, WaitQueue*>;
    Table::node_type entry_;  ///< Its entry while it is not in the table.
};

class WaitQueues final : private WaitQueue::Events {
  public:
    class Events {
      public:
        /// It is time for an attempt. `first`: the node that is asked before the others, or less
        /// than 0 to ask all at once. `by_handoff`: it follows our release in the same write.
        virtual void begin_attempt(OperationState& operation, int first, bool by_handoff) = 0;
        /// The wait is over, and the acquire has not got the lock.
        virtual void fail(OperationState& operation, Error error) = 0;

      protected:
        ~Events() = default;
    };

    WaitQueues(Context& context, Lines& lines, Events& events);

    /// The acquire waits from now on. If it is the first one, it asks the nodes.
    void join(OperationState& operation);
    /// The acquire has ended. The next one in its queue continues with what is known about the
    /// nodes.
    void leave(OperationState& operation);
    /// Returns true if there is time for another attempt.
    bool has_time(const OperationState& operation) const;

    /// The time limit for the first node. `time_limit`: the one for a question to all nodes.
    Nanos limit_first(Nanos time_limit) const;
    /// The attempt of a first waiter failed: it goes on waiting, or its time is over.
    void on_failed(OperationState& operation, protocol::Waiting::Outcome outcome,
                   bool readers_hold_it);
    /// Returns false if the line has shown that a winning attempt passes others. Then undo it, and
    /// call on_yielded().
    bool may_keep(const OperationState& operation) const;
    void on_yielded(OperationState& operation);
    /// The first waiter has got the lock, and leaves its queue.
    void on_acquired(OperationState& operation, Lease& lease);
    /// The timer of a waiting acquire: its wait ends now, or will soon.
    void on_wait_ends(OperationState& operation);
    /// The resource has changed on the node. If it is empty, any resource may have changed there.
    void on_change(int node, std::string_view resource);

    /// The nodes have decided a round. Updates the usual time of a round.
    void note_round(const Lease& lease);
    /// This service no longer holds the lock. `refused`: nodes that don't have its key.
    void on_free(Lease& lease, NodeSet refused, bool released);
    /// Call it after all acquires have ended.
    void close();

  private:
    // The table.
    WaitQueue* find(std::string_view resource) noexcept;
    WaitQueue& make(std::string_view resource);
    void drop(WaitQueue& queue);

    // When a queue asks the nodes.
    void schedule(WaitQueue& queue);
    void on_due(WaitQueue& queue) override;
    void on_turn_changed(WaitQueue& queue) override;
    void follow_head(WaitQueue& queue);
    void ask_when_due(WaitQueue& queue);
    void ask_in_turn(WaitQueue& queue);
    void ask(WaitQueue& queue, int first, bool by_handoff = false);
    void end_asking(WaitQueue& queue, bool decided);
    void free_slot(WaitQueue& queue);
    void give_slots();
    int first_node(const WaitQueue& queue) const;

    void arm_last_try(OperationState& head);
    bool refusal_ends_wait(const OperationState& operation);
    void give_up(OperationState& operation);
    void announce(WaitQueue& queue, Nanos time);
    void let_readers_follow(std::string_view resource);

    Context& context_;
    Lines& lines_;
    Events& events_;
    env::Env& env_;
    AnnouncementReplies announcements_{context_};
    List<WaitQueue> queues_;
    WaitQueue::Table table_;
    Pool<WaitQueue> pool_;

    protocol::AskWindow window_;
    List<WaitQueue::Slot> slot_queue_;  ///< Queues that wait until the window is not full.
    env::TimerOf<&WaitQueues::give_slots> slot_timer_{*this};
    RefusalWatch refusals_;
    Nanos round_takes_{0};  ///< How long an acquire has recently taken until it was decided.
};

}  // namespace quorumlock::detail
