// The place of this service in the line for one lock or semaphore. It stands for the service's
// first waiter, and only decides when that one asks. On the loop. Rules U1 to U6.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/env.h"
#include "lib/protocol/line.h"
#include "lib/protocol/line_clock.h"
#include "lib/service/loop/acquiring/lines.h"

namespace quorumlock::detail {

class LinePlace final : private nodes::AnswerEvents, private Lines::Member {
  public:
    /// Never called from within a method of the place.
    class Events {
      public:
        /// The result of waits() has changed.
        virtual void on_turn_changed() = 0;
        virtual void on_rung(bool /*by_quorum*/) {}

      protected:
        ~Events() = default;
    };

    /// A waiter, as the line sees it.
    struct Claim {
        Instant since{};
        int permits = 1;  ///< 0: a reader.
        bool operator==(const Claim&) const = default;
    };

    enum class Kind : std::uint8_t { lock, semaphore };

    LinePlace(Lines& lines, Events& events, Kind kind);
    /// `resource`: the lock's key, or the key of a slot without its number.
    void begin(std::string_view resource);
    std::string_view key() const noexcept { return key_; }

    bool entered() const noexcept { return entered_; }
    /// Others come first.
    bool waits() const noexcept { return line_.waits(); }
    /// Nothing needs to be asked to know that they don't.
    bool confirmed() const noexcept {
        return !waits() && (!entered_ || line_.confirmed(env_.event_now()));
    }
    /// An attempt that has just won passes others.
    bool passes_others() const noexcept {
        return waits() || (line_.refuted() && !lines_.congested());
    }
    int ahead() const noexcept { return passes_others() ? line_.ahead() : 0; }
    bool hears() const noexcept { return line_.hears(); }
    /// Returns true if this place will do for the waiter: it would pass nobody who called much
    /// earlier and is behind the place. Rule U6.
    bool covers(const Claim& claim) const noexcept;

    /// Call it right before an attempt. If it returns false, the waiter is in the line and must
    /// wait. Otherwise ask passes_others() when the attempt has won. Rule U5.
    bool admit(const Claim& claim);
    /// Looks whether there is a line. If so, waits() becomes true.
    void peek();
    /// Takes a place that covers the waiter. Returns false if it has one, or there are no lines.
    bool enter(const Claim& claim);
    /// Asks for the place again, and subscribes to its bell.
    void refresh();
    /// Also rings the first `calls` of the others.
    void leave(int calls = 0);
    /// Leaves, and lets the present waiters ask regardless of the line.
    void step_aside();
    /// Rings the first waiters, whether or not this service is among them.
    void call(int waiters);

  private:
    using Action = nodes::LineAsk::Action;
    struct Question {
        nodes::Ticket ticket = 0;  ///< 0: none is open.
        Instant asked{};
        Action action = Action::peek;
        bool subscribes = false;
    };

    Nanos slack() const noexcept;
    void move_to(const Claim& claim);
    bool has_wrong_ticket() const noexcept;
    void send_entry(bool subscribes, Action action = Action::enter);
    void send(int node, Action action, bool subscribes);
    void send_leave(int calls);
    nodes::Ask request(Action action) const noexcept;
    void give_up(int node);
    void give_up_all();
    void arm();

    void on_timer();
    void on_answer(std::uint32_t tag, const nodes::Answer& answer) override;
    void on_entry_answer(int node, const Question& question, const nodes::Answer& answer);
    void on_bell(int node, std::string_view bell) override;
    void on_unsubscribed(int node) override;

    Lines& lines_;
    Context& context_;
    env::Env& env_;
    Events& events_;
    const Kind kind_;
    std::vector<Question> questions_;  ///< By node.
    const std::size_t number_;
    std::string key_, member_;
    protocol::Line line_;
    /// Its own copy, because the primaries of a cluster have different clocks.
    protocol::LineClock clock_;
    Claim claim_;
    std::int64_t ticket_ = 0;
    int tickets_ = 0;  ///< How many this claim has had.
    bool entered_ = false;
    bool saw_lapse_ = false;  ///< Before it entered.
    bool passed_ = false;     ///< Its last request may not have added it.
    env::TimerOf<&LinePlace::on_timer> timer_{*this};
};

}  // namespace quorumlock::detail
