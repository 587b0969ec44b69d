// The acquires of this service for one lock or semaphore, with their state machine, their place in
// the servers' line and their survey. WaitQueues drives it. On the loop.
#pragma once

#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include <quorumlock/error.h>

#include "lib/base/list.h"
#include "lib/base/small_bytes.h"
#include "lib/env/env.h"
#include "lib/protocol/proven_holder.h"
#include "lib/protocol/waiting.h"
#include "lib/service/handles/waiter.h"
#include "lib/service/loop/acquiring/line_place.h"
#include "lib/service/loop/acquiring/slot_survey.h"

namespace quorumlock::detail {

class WaitQueue final : public ListHook<WaitQueue>,
                        private LinePlace::Events,
                        private SlotSurvey::Events {
  public:
    class Events {
      public:
        /// The queue's state machine may have a next step.
        virtual void on_due(WaitQueue& queue) = 0;
        virtual void on_surveyed(WaitQueue& queue, const protocol::SurveyResult& result,
                                 bool line) = 0;

      protected:
        ~Events() = default;
    };
    /// The queue's entry in the list of queues that wait for room in protocol::AskWindow.
    struct Applicant : ListHook<Applicant> {
        explicit Applicant(WaitQueue& its) noexcept : queue(its) {}
        WaitQueue& queue;
    };
    /// By `resource` and `slots`.
    using Table = std::map<std::pair<std::string_view, int>, WaitQueue*>;

    WaitQueue(Lines& lines, Events& events)
        : place(lines, *this), survey(lines.context, *this), events_(events) {}

    env::Timer& timer() noexcept { return timer_; }
    void forget_errors() noexcept {
        last_error.reset();
        holder = {};
        rejected_since.reset();
    }

    SmallBytes resource;          ///< The lock's key, or the key of a slot without its number.
    int slots = 0;                ///< 0: a lock.
    List<Waiter> waiters, tries;  ///< In the order of their calls, also while they ask.
    protocol::Waiting plan;
    LinePlace place;
    SlotSurvey survey;
    /// From the last round that asked all nodes. A caller that gives up gets it (rule A9).
    std::optional<Error> last_error;
    protocol::ProvenHolder holder;
    /// Since when the servers refuse this client, as for a wrong password (rule A11).
    std::optional<Instant> rejected_since;
    Applicant applicant{*this};
    bool in_window = false;
    bool advancing = false;
    /// Its map node, kept while it is not in the table, so that reuse allocates nothing.
    Table::node_type entry;

  private:
    void on_timer() { events_.on_due(*this); }
    void on_turn_changed(bool called) override {
        if (called) plan.on_called();
        events_.on_due(*this);
    }
    void on_surveyed(const protocol::SurveyResult& result, bool line) override {
        events_.on_surveyed(*this, result, line);
    }

    Events& events_;
    env::TimerOf<&WaitQueue::on_timer> timer_{*this};
};

}  // namespace quorumlock::detail
