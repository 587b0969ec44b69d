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
#include "lib/protocol/key_states.h"
#include "lib/protocol/pacing.h"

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

/// What the servers' line says about this service.
struct Place {
    bool entered = false;
    bool ordered = false;                          ///< It has entered, and a quorum keeps the line.
    bool waits = false;                            ///< Others come first.
    bool covers_first = true, covers_next = true;  ///< Rule U6, for these two of the scene.
    bool would_enter = false;                      ///< Entering for the first would change it.
    bool crowded = false;                          ///< Others were in it a moment ago.
    int ahead = 0;                                 ///< Their permits, while it waits.
    int most_ahead = 0;  ///< The same, at the time when they were the most.
    int floor = 0;       ///< Slots below this are for those ahead that have fewer slots.
    bool operator==(const Place&) const = default;
};

class Waiting {
  public:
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
    /// How long the nodes refuse new readers after a writer's announcement.
    static constexpr Nanos kAnnounced = std::chrono::seconds(2);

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
    void on_surveyed(const Sight& sight, Instant now, std::uint64_t random) noexcept;
    void on_notified(int key, NodeSet nodes, Instant now, std::uint64_t random) noexcept;
    /// Any key may have changed. It asks again at this time.
    void on_unsubscribed(Instant at) noexcept;
    /// Nobody comes first any more, or the floor has changed.
    void on_called() noexcept;
    /// A lease of this service has ended. `busy`: nodes that did not grant it. `wanted`: a waiter
    /// could ask now. `round`: how long an attempt takes.
    void on_given_up(int key, NodeSet busy, bool released, bool wanted, Nanos round,
                     Instant now) noexcept;

    const KeyStates& keys() const noexcept { return keys_; }
    /// An attempt, a survey or a watch is open.
    bool busy() const noexcept { return attempts_ > 0 || looking_ != Step::sleep; }
    bool backs_off(Instant now) const noexcept { return now < backs_off_until_; }
    bool has_announced(Instant now) const noexcept { return now < announced_until_; }
    /// The last survey had no quorum, or there was none.
    bool blind() const noexcept { return blind_ || surveys_done_ == 0; }
    bool operator==(const Waiting&) const = default;

  private:
    using Count = KeyStates::Count;
    bool has_holder() const noexcept { return holder_leaves_ != Instant::max(); }
    bool in_line(const Caller& caller) const noexcept { return caller.in_order && !cut_off_; }
    std::optional<Action> tend_announcement(const Scene& scene);
    std::optional<Action> tend_place(const Scene& scene, const Count& count);
    Instant enters_at(const Scene& scene) const noexcept;
    Action move(Step step, const Count& count);
    Action serve(Caller& caller, const Scene& scene, const Count& count);
    Action serve_called(Caller& caller, const Scene& scene, const Count& count);
    Action serve_follower(Caller& caller, const Scene& scene, const Count& count);
    Action serve_last(Caller& caller, const Scene& scene, const Count& count);
    Action serve_try(Caller& caller, const Scene& scene, const Count& count);
    Action rest(Caller& caller, const Scene& scene, const Count& count);
    std::optional<Action> lack_of_room(const Caller& caller, const Scene& scene) const;
    Action look(Step step, Caller& caller);
    Action ask(Caller& caller, Caller::Right right, const Scene& scene);
    void draw_gap(const Caller& caller, const Scene& scene, const Count& count) noexcept;
    bool leaves_gap(const Caller& caller, const Scene& scene) const noexcept;
    bool asks_one_first(const Scene& scene) const noexcept;
    void back_off(Instant now, std::uint64_t random) noexcept;

    KeyStates keys_;
    int nodes_ = 0;
    Retry retry_, fresh_retry_;
    int handed_ = -1;  ///< The key that this service has just released for its next waiter.
    int attempts_ = 0;
    std::uint32_t last_attempt_ = 0;
    Instant backs_off_until_{}, poll_at_ = Instant::max();

    // The place in the line.
    Instant holder_leaves_ = Instant::max();  ///< A holder keeps it until then.
    Instant enters_at_ = Instant::max();      ///< If an attempt that has stalled is still open.
    bool checked_ = false;                    ///< The last action has checked it.
    bool ordered_ = false;
    bool steps_aside_ = false;
    bool cut_off_ = false;   ///< What the first waiter lacks may be free for other clients.
    bool declined_ = false;  ///< The last survey showed no slot to spare for a follower.
    std::uint32_t place_needs_survey_ = 0;

    // Rules W4 and W5.
    bool races_ = false;  ///< Its next attempt follows a split or a gap.
    Gaps gaps_;
    Instant gap_until_ = Instant::min();  ///< min(): its next attempt has had none.

    // Surveys.
    Step looking_ = Step::sleep;
    std::uint32_t surveys_begun_ = 0, surveys_done_ = 0;
    int first_permits_ = 0;
    bool patient_ = false;  ///< The open one is for a caller that can wait.
    bool blind_ = false, may_watch_ = false, has_watched_ = false;

    // Rule C3.
    Instant announced_until_{}, announce_again_{};
    bool refused_reader_ = false, blocks_readers_ = false, announces_ = false;
};

}  // namespace quorumlock::protocol
