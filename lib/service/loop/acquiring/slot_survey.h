// Asks all nodes which slots of a semaphore are taken. The result is a hint: only an attempt gets a
// slot. On the loop. Rule S3.
#pragma once

#include <bitset>
#include <cstdint>
#include <string_view>
#include <vector>

#include <quorumlock/node.h>

#include "lib/env/env.h"
#include "lib/service/loop/context.h"
#include "lib/service/slot_name.h"

namespace quorumlock::detail {

using SlotSet = std::bitset<kMaxSlots>;

class SlotSurvey final : private nodes::AnswerEvents {
  public:
    class Events {
      public:
        /// Never called from within a method of the survey.
        virtual void on_surveyed() = 0;

      protected:
        ~Events() = default;
    };

    SlotSurvey(Context& context, Events& events)
        : context_(context), events_(events), tickets_(context.nodes().size()) {}

    /// `stem`: the key of a slot without its number.
    void start(std::string_view stem, std::string_view line, int slots, Nanos time_limit);
    void stop();
    bool open() const noexcept { return timer_.armed(); }

    /// A quorum has answered. Otherwise any slot may be free.
    bool saw() const noexcept;
    /// The slots that a quorum may grant.
    SlotSet free() const noexcept;
    /// The first client in the line waits for several slots.
    bool reserved() const noexcept { return reserved_ > answered_ / 2; }

  private:
    void on_answer(std::uint32_t node, const nodes::Answer& answer) override;
    bool hopeless() const noexcept;
    void finish();

    Context& context_;
    Events& events_;
    std::vector<nodes::Ticket> tickets_;
    std::vector<std::uint8_t> taken_;  ///< By slot: on how many nodes.
    int answered_ = 0, failed_ = 0, reserved_ = 0;
    env::TimerOf<&SlotSurvey::finish> timer_{*this};
    env::TaskOf<&SlotSurvey::finish> task_{*this};
};

}  // namespace quorumlock::detail
