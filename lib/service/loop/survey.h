// Asks the nodes questions that need no lock. Ends when enough of them have answered, or when the
// time limit passes.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/node.h>

#include "lib/base/node_set.h"
#include "lib/env/env.h"
#include "lib/service/errors.h"

namespace quorumlock::detail {

class Context;
class Operations;
class OperationState;

class Survey : public nodes::AnswerEvents, private env::Timer {
  public:
    /// For Verb::inspect, Verb::census and Verb::marks.
    static std::unique_ptr<Survey> of(Context& context, Operations& operations,
                                      OperationState& operation);
    ~Survey() override { stop_asking(); }

    /// A node whose first attempt to connect has not ended yet is asked after that.
    /// After `time_limit`, it waits for up to `overtime` while a quorum depends on open questions.
    void start(Nanos time_limit, Nanos overtime = Nanos{0});
    void on_node_changed(int node);

  protected:
    /// `operation` outlives this. `delay`: the time from start() to the questions.
    Survey(Context& context, Operations& operations, OperationState& operation,
           Nanos delay = Nanos{0});

    /// Call it before start(). What `ask` refers to must outlive this.
    void add_question(int node, const nodes::Ask& ask) { questions_.push_back({node, ask}); }
    /// Asks a further question, from within hear().
    void follow_up(int node, const nodes::Ask& ask);
    /// Returns true if no other answer is needed.
    virtual bool hear(int node, const nodes::Ask& ask, const nodes::Answer& answer) = 0;
    /// Called once. Completes the operation, which may destroy this object.
    virtual void conclude() = 0;

    Context& context_;
    Operations& operations_;
    OperationState& operation_;

  private:
    struct Question {
        int node;
        nodes::Ask ask;
        nodes::Ticket ticket = 0;  ///< 0: answered, or not asked yet.
    };

    void on_answer(std::uint32_t tag, const nodes::Answer& answer) override;
    void fire() override;
    bool awaits_quorum() const;
    void finish();
    void stop_asking();

    std::deque<Question> questions_;
    NodeSet unasked_;
    std::size_t answers_ = 0;
    Nanos delay_;
    Nanos time_limit_{0};
    Nanos overtime_{0};
    bool in_overtime_ = false;
    /// If true, the operation may be done, and any thread may destroy this object.
    bool stopped_ = false;
};

/// Fills in the summary of `found` from the answers of its nodes: the holder, its votes, how long
/// it has had the lock, and how long it will keep it. `notes`: the holder's note on each node. Rule
/// Q1.
void sum_up(Inspection& found, const std::vector<std::optional<Holder>>& notes);

}  // namespace quorumlock::detail
