#include "tools/cli/bench/servers.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "tools/cli/bench/plan.h"

namespace quorumlock::cli {

/// Passes all calls on. A question that nobody waits for any more stays open until the server has
/// answered it or its connection has ended.
class ServerWatch::TimedNode final : public nodes::Node {
  public:
    TimedNode(std::unique_ptr<nodes::Node> node, env::Env& env, const ServerWatch& watch,
              ServerRecord& record)
        : node_(std::move(node)), env_(env), watch_(watch), record_(record) {}

    nodes::Ticket ask(const nodes::Ask& ask, nodes::AnswerEvents& to, std::uint32_t tag) override {
        if (free_ == nullptr) return ask_with_more_room(ask, to, tag);
        Question& question = *std::exchange(free_, free_->next_free);
        question.to = &to;
        question.ticket = node_->ask(ask, question, tag);
        question.asked = question.node.now();
        return reinterpret_cast<std::uintptr_t>(&question);
    }

    void give_up(nodes::Ticket ticket, bool unresponsive) override {
        Question& question = *reinterpret_cast<Question*>(ticket);
        question.to = &nobody_;
        if (unresponsive) end_unanswered(question);
    }

    void open(int index, nodes::NodeEvents& events) override { node_->open(index, events); }
    bool ready() const noexcept override { return node_->ready(); }
    bool settled() const noexcept override { return node_->settled(); }
    nodes::Abilities abilities() const noexcept override { return node_->abilities(); }
    std::uint64_t identity() const noexcept override { return node_->identity(); }
    void prepare_wake() override { node_->prepare_wake(); }
    bool can_wake() const noexcept override { return node_->can_wake(); }
    bool has_long_backlog() const noexcept override { return node_->has_long_backlog(); }
    void end_quarantine() override { node_->end_quarantine(); }
    void set_quarantine(std::string_view run_id, Instant until) override {
        node_->set_quarantine(run_id, until);
    }
    void update_record(std::span<const nodes::RecordEntry> entries) override {
        node_->update_record(entries);
    }
    void reconnect() override { node_->reconnect(); }
    void trust_clock(bool trust) override { node_->trust_clock(trust); }
    void undo(std::string_view resource, const Token& token, Nanos ttl) override {
        node_->undo(resource, token, ttl);
    }
    std::size_t pending_undos() const noexcept override { return node_->pending_undos(); }
    void close() override {
        node_->close();
        end_batch();
    }
    nodes::NodeStatus status() const override { return node_->status(); }
    const std::string& label() const noexcept override { return node_->label(); }

  private:
    /// Questions of one write that were answered in one read. They are recorded together.
    struct Batch {
        std::int64_t asked = -1, answered = -1;
        std::uint64_t count = 0;
    };
    /// Its address is its ticket.
    struct Question final : nodes::AnswerEvents {
        explicit Question(TimedNode& owner) : node(owner) {}
        void on_answer(std::uint32_t tag, const nodes::Answer& answer) override {
            next_free = std::exchange(node.free_, this);
            Batch& batch = node.batch_;
            const bool joins = answer.vote < NodeVote::failed && asked == batch.asked &&
                               node.env_.is_event_of(Instant(Nanos(batch.answered)));
            if (!joins) return on_first_answer(tag, answer);
            ++batch.count;
            to->on_answer(tag, answer);
        }
        [[gnu::noinline]] void on_first_answer(std::uint32_t tag, const nodes::Answer& answer) {
            // Rule F9: the server has replied, but the lock was released before it could count.
            const bool uncounted = answer.vote == NodeVote::unknown && answer.cause != nullptr &&
                                   answer.cause->kind == CauseClass::busy;
            node.begin_batch(asked, uncounted ? NodeVote::granted : answer.vote, answer.cause);
            to->on_answer(tag, answer);
        }

        TimedNode& node;
        nodes::AnswerEvents* to = nullptr;
        nodes::Ticket ticket = 0;
        std::int64_t asked = 0;
        Question* next_free = nullptr;
    };

    std::int64_t now() const noexcept { return env_.event_now().time_since_epoch().count(); }

    [[gnu::noinline]] nodes::Ticket ask_with_more_room(const nodes::Ask& question,
                                                       nodes::AnswerEvents& to, std::uint32_t tag) {
        free_ = &questions_.emplace_back(*this);
        return ask(question, to, tag);
    }

    /// The time so far counts.
    [[gnu::noinline]] void end_unanswered(Question& question) {
        node_->give_up(question.ticket, true);
        question.on_answer(0, {.vote = NodeVote::unknown});
    }

    void begin_batch(std::int64_t asked, NodeVote vote, const Cause* cause) {
        end_batch();
        const std::int64_t from = watch_.from_.load(std::memory_order_relaxed);
        if (asked < from || asked >= watch_.until_.load(std::memory_order_relaxed)) return;
        if (vote >= NodeVote::failed) {
            ++record_.unanswered;
            record_.failures.add(now() - from, 0);
            count_absence(asked, cause != nullptr ? cause->kind : CauseClass::unresponsive);
        }
        failing_ = vote >= NodeVote::failed;
        if (vote != NodeVote::failed) batch_ = {asked, now(), 1};
    }

    /// A server is away from one failed question to the next.
    void count_absence(std::int64_t asked, CauseClass why) {
        const std::int64_t since = failing_ ? failed_at_ : std::max(asked, failed_at_);
        failed_at_ = now();
        const auto time = static_cast<std::uint64_t>(failed_at_ - since);
        if (why == CauseClass::quarantined) record_.quarantined += time;
        if (why == CauseClass::unreachable || why == CauseClass::unresponsive ||
            why == CauseClass::broken)
            record_.down += time;
    }

    void end_batch() {
        const auto [asked, answered, count] = std::exchange(batch_, {});
        if (count > 0) record_.answers.add(answered - watch_.from_, answered - asked, count);
    }

    const std::unique_ptr<nodes::Node> node_;
    env::Env& env_;
    const ServerWatch& watch_;
    ServerRecord& record_;
    nodes::AnswerEvents& nobody_ = nodes::nobody();
    std::deque<Question> questions_;
    Question* free_ = nullptr;
    Batch batch_;
    bool failing_ = false;  ///< The last question has failed.
    std::int64_t failed_at_ = 0;
};

std::unique_ptr<nodes::Node> ServerWatch::watch(std::unique_ptr<nodes::Node> node, env::Env& env) {
    to_boot_clock_ = env.now().time_since_epoch().count() - bench_now();
    records.push_back(std::make_unique<ServerRecord>());
    records.back()->name = node->label();
    return std::make_unique<TimedNode>(std::move(node), env, *this, *records.back());
}

}  // namespace quorumlock::cli
