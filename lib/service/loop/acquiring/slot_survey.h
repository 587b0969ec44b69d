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
        virtual void on_surveyed(const protocol::SurveyResult& result, bool line) = 0;

      protected:
        ~Events() = default;
    };

    SlotSurvey(Context& context, Events& events)
        : context_(context), events_(events), questions_(context.nodes().size()) {}

    /// `for_tries`: the survey lasts until a quorum agrees whether a waiter needs several slots.
    void start(const nodes::Ask& ask, Nanos time_limit, bool for_tries);
    void stop();
    /// A slot that the last survey found neither free nor held by one client, or -1. It may have
    /// leftover keys, so the error names it (rule R9).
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
    /// By slot: a one-character hash of its token, or kMixed if the nodes differ.
    std::string marks_;
    int doubtful_ = -1;
    protocol::SurveyResult result_;
    bool watches_ = false, for_tries_ = false, line_ = false;
    int unable_ = 0;     ///< Nodes that don't support surveys.
    int reserving_ = 0;  ///< Nodes that show a waiter for several slots.
    env::TimerOf<&SlotSurvey::finish> timer_{*this};
    env::TaskOf<&SlotSurvey::finish> task_{*this};
};

}  // namespace quorumlock::detail
