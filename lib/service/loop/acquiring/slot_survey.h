// Asks all nodes which slots of a semaphore are taken, or subscribes to some of them. On the loop.
// Rule S3.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <quorumlock/node.h>

#include "lib/env/env.h"
#include "lib/protocol/key_states.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

class SlotSurvey final : private nodes::AnswerEvents {
  public:
    class Events {
      public:
        /// Never called from within a method of the survey. `line`: a node has waiters.
        virtual void on_surveyed(const protocol::Sight& sight, bool line) = 0;

      protected:
        ~Events() = default;
    };

    SlotSurvey(Context& context, Events& events)
        : context_(context), events_(events), questions_(context.nodes().size()) {}

    /// `for_tries`: it lasts until a quorum agrees whether a waiter needs several slots.
    void start(const nodes::Ask& ask, Nanos time_limit, bool for_tries);
    void stop();
    /// A slot that the last survey has shown neither free nor with one holder, or -1. Rule R9.
    int doubtful() const noexcept { return doubtful_; }

  private:
    void on_answer(std::uint32_t node, const nodes::Answer& answer) override;
    bool is_over() const noexcept;
    void finish();
    int find_doubtful() const noexcept;

    Context& context_;
    Events& events_;
    std::vector<nodes::Ticket> questions_;
    std::vector<NodeSet> taken_;
    std::string marks_;  ///< By slot: the mark of its keys, or kMixed if they differ.
    int doubtful_ = -1;
    protocol::Sight sight_;
    bool watches_ = false, for_tries_ = false, line_ = false;
    int unable_ = 0;     ///< Nodes that have no survey.
    int reserving_ = 0;  ///< Nodes that show a waiter for several slots.
    env::TimerOf<&SlotSurvey::finish> timer_{*this};
    env::TaskOf<&SlotSurvey::finish> task_{*this};
};

}  // namespace quorumlock::detail
