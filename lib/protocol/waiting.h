// Decides when and what the callers of one service ask, for one lock or semaphore. A lock is a
// semaphore with one key, which readers may share. Report events with the on_ methods. After each,
// call next() and carry out its action, until that is `sleep` or `await_room`. Pure.
// Rules A9, C3, S1, S3, S4, U2, U3, U5 to U7, and W1 to W6.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include <quorumlock/time.h>

#include "lib/base/node_set.h"
#include "lib/protocol/announcement.h"
#include "lib/protocol/key_states.h"
#include "lib/protocol/pacing.h"
#include "lib/protocol/placement.h"
#include "lib/protocol/surveys.h"

namespace quorumlock::protocol {

/// The last try of a wait starts this long before its deadline, so that it can be answered.
inline constexpr Nanos kLastTry = std::chrono::milliseconds(10);

/// One acquire.
struct Caller {
    /// What lets a winning attempt keep its keys.
    enum class Right : std::uint8_t {
        turn,     ///< The line must not show others ahead.
        no_line,  ///< There must be no line.
        any,
    };

    Instant since{}, deadline{};
    int permits = 1;
    bool waits = false;
    bool shared = false;
    bool in_order = false;   ///< It stands in the servers' line.
    bool gives_way = false;  ///< It holds other locks, so it gives up when it is cut off (rule U7).

    // The rest belongs to the machine.
    std::uint32_t attempt = 0;       ///< The number of the open one. 0: there is none.
    std::uint32_t needs_survey = 0;  ///< The number of the first one that is recent enough.
    int refusals = 0;
    Right right = Right::any;
    KeyStates::State chance{};  ///< What was known of the key that it has last asked for.
    bool has_asked = false;
    bool last = false;      ///< Its last try has begun.
    bool is_over = false;   ///< It asks no more.
    bool unplaced = false;  ///< The open attempt began outside the line.

    bool asks() const noexcept { return attempt != 0; }
    bool has_time(Instant now) const noexcept { return deadline - now > kLastTry; }
    bool operator==(const Caller&) const = default;
};

class Waiting {
  public:
    /// Of the first waiter, as the protocol draws it. While that asks, a later waiter may go
    /// through the same states, for another slot or to read.
    enum class State : std::uint8_t {
        idle,            ///< Nobody waits.
        peeking,         ///< A later waiter looks for a line.
        follower,        ///< Others in the line come first.
        surveying,       ///< Too little is known about the slots.
        watching,        ///< Too few keys can be free.
        in_gap,          ///< Clients outside the line go first.
        called,          ///< It is its turn, and enough keys may be free.
        asking,          ///< Its attempt is open.
        stepping_aside,  ///< That has failed for another reason than a holder.
        backing_off,
        last_try,
    };
    struct Terms {
        int nodes = 0;
        int keys = 1;
        Nanos retry_delay{0}, retry_delay_max{0};
        Instant gap_until = Instant::min();  ///< After this service's own release (rule W5).
    };
    struct Scene {
        Instant now{};
        std::uint64_t random = 0;  ///< 64 uniform bits, here and below.
        Caller* first = nullptr;   ///< Of those that wait.
        /// The first waiter that has no open attempt, and likewise of the callers without a wait.
        Caller *next = nullptr, *next_try = nullptr;
        Place place{};
        bool has_room = true;    ///< In the window of rule W6.
        bool congested = false;  ///< The nodes have no room for a second request.
        bool notifies = false;   ///< A quorum of the nodes can report changes.
        Nanos round{0};          ///< How long an attempt takes. Zero: unknown.
    };
    enum class Step : std::uint8_t {
        sleep,        ///< Until `until`, or the next event.
        await_room,   ///< Likewise, or until the window has room.
        peek,         ///< Look whether there is a line.
        check_place,  ///< Look for the line, or confirm or move the place of the first waiter.
        enter,
        leave,
        step_aside,  ///< Leave, and let the present waiters ask regardless of the line.
        announce,    ///< A writer waits for readers.
        withdraw,
        survey,  ///< Ask which keys are taken.
        watch,   ///< Subscribe to the keys that are `surveyed`.
        ask,     ///< One attempt for the keys that have the caller's attempt, all or none.
        give_up,
        give_way,  ///< End the wait early: see Caller::gives_way.
    };
    struct Action {
        Step step = Step::sleep;
        Caller* caller = nullptr;
        Instant until = Instant::max();
        int spare = 0;            ///< With a change of the place: this many others should look.
        bool by_handoff = false;  ///< ask: it follows our release in the same write.
        bool timed = false;       ///< watch: also ask when the first key expires.
        /// ask: one of these is asked before the others. Empty: all at once.
        NodeSet first_of{};
    };

    void begin(const Terms& terms);
    Action next(const Scene& scene);

    void on_joined(Caller& caller) const noexcept;
    void on_first_changed(const Caller& first) noexcept;
    /// The node that was chosen from Action::first_of.
    void on_first_node(const Caller& caller, int node) noexcept;
    /// An open attempt depends on a minority of the nodes, which may be frozen.
    void on_stalled(Instant now) noexcept;
    void on_won(Caller& caller, Instant now) noexcept;
    void on_refused(Caller& caller, Refusal why, Instant now, std::uint64_t random) noexcept;
    /// Its attempt, if it has one, was undone without a result.
    void on_abandoned(Caller& caller) noexcept;
    void on_surveyed(const SurveyResult& sight, Instant now, std::uint64_t random) noexcept;
    void on_notified(int key, NodeSet nodes, Instant now, std::uint64_t random) noexcept;
    /// Any key may have changed. It asks again at this time.
    void on_unsubscribed(Instant at) noexcept;
    /// Nobody comes first any more, or the floor has changed.
    void on_called() noexcept;
    /// A lease of this service has ended. `busy`: nodes that did not grant it. `wanted`: a waiter
    /// could ask now. `round`: how long an attempt takes.
    void on_given_up(int key, NodeSet busy, bool released, bool wanted, Nanos round,
                     Instant now) noexcept;

    State state() const noexcept { return state_; }
    const KeyStates& keys() const noexcept { return keys_; }
    /// Returns false if the caller's attempt, which has just won, passes others.
    bool may_keep(const Caller& caller, const Place& place, bool congested,
                  Instant now) const noexcept;
    /// An attempt, a survey or a watch is open.
    bool busy() const noexcept {
        return attempts_ > 0 || surveys_.open() != SurveyTracker::Open::none;
    }
    bool backs_off(Instant now) const noexcept { return now < backs_off_until_; }
    bool has_announced(Instant now) const noexcept { return announcement_.stands(now); }
    /// The last survey had no quorum, or there was none.
    bool blind() const noexcept { return surveys_.had_no_quorum() || !surveys_.has_ended(1); }
    bool operator==(const Waiting&) const = default;

  private:
    using Count = KeyStates::Count;
    Count pass_time(const Scene& scene) noexcept;
    std::optional<Action> tend_announcement(const Scene& scene);
    std::optional<Action> tend_place(const Scene& scene, const Count& count);
    Action move(Step step, const Count& count);

    State next_state(const Scene& scene, const Count& count) const noexcept;
    bool may_ask_beside_first(const Scene& scene, const Count& count) const noexcept;
    Action serve(const Scene& scene, const Count& count);
    Action serve_follower(Caller& caller, const Scene& scene, const Count& count);
    Action serve_surveying(Caller& caller, const Scene& scene, const Count& count);
    Action serve_watching(Caller& caller, const Scene& scene, const Count& count);
    Action serve_called(Caller& caller, const Scene& scene, const Count& count);
    Action serve_backing_off(const Caller& caller, const Scene& scene, const Count& count);
    Action serve_last(Caller& caller, const Scene& scene, const Count& count);
    Action serve_try(Caller& caller, const Scene& scene, const Count& count);

    std::optional<Action> prepare(const Caller& caller, const Scene& scene, const Count& count);
    std::optional<Action> lack_of_room(const Caller& caller, const Scene& scene) const;
    Action look(Step step, Caller& caller);
    Action ask(Caller& caller, Caller::Right right, const Scene& scene);
    void draw_gap(const Caller& caller, const Scene& scene, const Count& count) noexcept;
    void back_off(Instant now, std::uint64_t random) noexcept;

    bool has_holder() const noexcept { return holder_leaves_ != Instant::max(); }
    bool has_checked() const noexcept {
        return last_step_ == Step::check_place || last_step_ == Step::peek;
    }
    bool in_line(const Caller& caller) const noexcept { return caller.in_order && !cut_off_; }
    Instant enters_at(const Scene& scene) const noexcept;
    bool leaves_gap(const Caller& caller, const Scene& scene) const noexcept;
    bool asks_one_first(const Scene& scene) const noexcept;

    State state_ = State::idle;
    Step last_step_ = Step::sleep;
    int nodes_ = 0;
    KeyStates keys_;
    SurveyTracker surveys_;
    Announcement announcement_;

    // Attempts.
    int attempts_ = 0;  ///< The open ones.
    std::uint32_t last_attempt_ = 0;
    Retry retry_, fresh_retry_;
    Instant backs_off_until_{}, poll_at_ = Instant::max();
    bool races_ = false;           ///< The next one follows a split or a gap (rule W4).
    bool refused_reader_ = false;  ///< The last one that was refused was a reader's.
    bool has_watched_ = false;     ///< Since the last one that won.

    // The place in the line.
    Instant holder_leaves_ = Instant::max();  ///< A holder keeps it until then.
    Instant enters_at_ = Instant::max();      ///< If an attempt that has stalled is still open.
    /// The first survey that a follower may act on. nullopt: it has found no slot to spare.
    std::optional<std::uint32_t> followers_survey_ = 0U;
    bool ordered_ = false;  ///< As in the last scene.
    bool cut_off_ = false;  ///< What the first waiter lacks may be free for other clients.

    // Rule W5.
    Gaps gaps_;
    Instant gap_until_ = Instant::min();  ///< min(): its next attempt has had none.
    int handed_ = -1;  ///< The key that this service has just released for its next waiter.
};

}  // namespace quorumlock::protocol
