// The place of this service in the line for one lock or semaphore. It stands for the service's
// first waiter, and only says whose turn it is. protocol::Placement decides, and this class sends
// the requests. On the loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/env.h"
#include "lib/protocol/placement.h"
#include "lib/service/loop/acquiring/lines.h"

namespace quorumlock::detail {

class LinePlace final : private nodes::AnswerEvents, private Lines::Member {
  public:
    /// Never called from within a method of the place.
    class Events {
      public:
        /// `called`: nobody comes first any more, or the floor or the nodes have changed.
        virtual void on_turn_changed(bool called) = 0;

      protected:
        ~Events() = default;
    };

    using Claim = protocol::Claim;

    LinePlace(Lines& lines, Events& events);
    /// `resource`: the lock's key, or the key of a slot without its number. `slots`: 0 for a lock.
    void begin(std::string_view resource, int slots);
    std::string_view key() const noexcept override { return key_; }

    bool entered() const noexcept { return place_.entered(); }
    /// Others come first.
    bool waits() const noexcept { return place_.line().waits(); }
    /// `first`: the service's first waiter. `next`: its first waiter without an open attempt.
    protocol::Place view(const Claim& first, const Claim& next) const noexcept;

    // These carry out the steps of protocol::Waiting. `spare`: how many waiters at the front of the
    // line are woken if the place moves back or leaves, because slots are free for them.
    void check(const Claim& claim, int spare);
    void peek();
    void enter(const Claim& claim, int spare);
    void leave(int spare = 0);
    void step_aside(int spare);
    /// Sets how many local calls wait. The number reaches the servers a moment later, in a note for
    /// operators.
    void set_waiting(int calls);

  private:
    using Action = nodes::LineAsk::Action;
    struct Question {
        nodes::Ticket number = 0;  ///< 0: none is open.
        Instant asked{};
        Action action = Action::peek;
        bool subscribes = false;
        /// Twice the node's index, plus a bit that distinguishes this request from an outdated one.
        std::uint32_t tag = 0;
    };

    protocol::Line& line() noexcept { return place_.line(); }
    void move_to(const Claim& claim, int spare);
    void send_entry(bool subscribes, Action action = Action::enter, bool with_note = false);
    void send(int node, const nodes::Ask& ask);
    nodes::Ask request(nodes::LineAsk what) noexcept;
    void plan_note();
    void outdate(int node);
    void give_up(int node, Question& question);
    bool give_up_silent_nodes(Instant answered);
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
    std::vector<Question> questions_;  ///< By node.
    /// By node: an open entry that a newer request has superseded.
    std::vector<Question> outdated_;
    const std::size_t number_;
    std::string key_, member_;
    protocol::Placement place_;
    int spare_ = 0;  ///< How many waiters the next entry wakes.
    /// How many calls wait, and how many the note reports. `noted_` is 0 while there is no note.
    int waiting_ = 0, noted_ = 0;
    Instant noted_at_{}, note_at_ = Instant::max();
    env::TimerOf<&LinePlace::on_timer> timer_{*this};
};

}  // namespace quorumlock::detail
