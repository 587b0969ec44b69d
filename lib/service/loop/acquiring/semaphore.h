// The acquires of this service for one semaphore. They share one place in the line and one survey
// of the slots, and each gets a slot of its own to ask for. On the loop. Rules S1, S3 and S4.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <quorumlock/error.h>

#include "lib/base/list.h"
#include "lib/env/env.h"
#include "lib/protocol/waiting.h"
#include "lib/service/handles/waiter.h"
#include "lib/service/loop/acquiring/line_place.h"
#include "lib/service/loop/acquiring/slot_survey.h"

namespace quorumlock::detail {

class Lease;

class Semaphore : private LinePlace::Events, private SlotSurvey::Events {
  public:
    class Events {
      public:
        /// The operation's resource is the slot.
        virtual void ask_for_slot(OperationState& operation) = 0;
        /// Ends the acquire, which must then leave().
        virtual void fail(OperationState& operation, Error error) = 0;
        /// It has no acquire and no slot any more.
        virtual void on_idle(Semaphore& semaphore) = 0;

      protected:
        ~Events() = default;
    };

    Semaphore(Lines& lines, const Rounds& rounds, Events& events);
    /// `name` begins with the service's prefix.
    void begin(std::string_view name, int slots);
    std::string_view name() const noexcept { return name_; }
    int slots() const noexcept { return slots_; }

    void join(OperationState& operation);
    /// The acquire has failed. It gives back the slots that it has won.
    void leave(OperationState& operation);
    /// The timer of a waiting acquire.
    void on_wait_ends(OperationState& operation);

    /// Returns false if a winning attempt passes others. Then undo it, and call on_yielded().
    bool may_keep(const OperationState& operation) const noexcept;
    void on_yielded(OperationState& operation);
    /// Returns true if the acquire has all its slots, and has left.
    bool on_acquired(OperationState& operation, Lease& lease);
    /// `taken`: keys of other clients were in the way.
    void on_failed(OperationState& operation, Error error, bool taken);
    /// This service no longer holds the slot.
    void on_free(const Lease& lease, bool released);

  private:
    void advance();
    void advance_soon();
    void serve_tries();
    void serve_waiters();
    bool serve(OperationState& operation, bool first);
    void pause(OperationState& operation);
    bool has_room() const noexcept;
    void ask(OperationState& operation, const SlotSet& among, bool guesses);
    void end_attempt(OperationState& operation);
    void remove(OperationState& operation);
    void rest_if_idle();

    SlotSet unused() const noexcept;
    void forget_free() noexcept;
    void start_survey();
    void survey_by(Instant when);
    void on_surveyed() override;
    void on_turn_changed() override;
    void on_rung(bool by_quorum) override;
    Error refusal(const OperationState& operation) const;

    Lines& lines_;
    Context& context_;
    env::Env& env_;
    const Rounds& rounds_;
    Events& events_;
    std::string name_, stem_;
    int slots_ = 0;
    List<Waiter> tries_, waiters_;  ///< In the order of their calls, also while they ask.
    LinePlace place_;
    SlotSurvey survey_;

    SlotSet free_;     ///< Worth an attempt.
    SlotSet asked_;    ///< By the open attempts.
    SlotSet held_;     ///< By this service.
    SlotSet touched_;  ///< Asked for since the open survey began, which cannot show that.
    int attempts_ = 0, leases_ = 0;
    std::uint64_t surveys_begun_ = 0, surveys_done_ = 0;
    Instant survey_at_ = Instant::max();
    /// After an attempt without a quorum, waiters ask again only after the next survey.
    bool backs_off_ = false;
    bool outdated_ = false;  ///< free_ was emptied for the next survey to fill.
    bool advancing_ = false;
    protocol::Retry retry_;
    protocol::HandOffs hand_offs_;
    std::optional<Error> last_error_;
    env::TimerOf<&Semaphore::advance> timer_{*this};
    env::TaskOf<&Semaphore::advance> task_{*this};
};

}  // namespace quorumlock::detail
