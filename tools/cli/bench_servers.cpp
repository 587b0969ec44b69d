#include "tools/cli/bench_servers.h"

#include <utility>

#include "tools/cli/bench_plan.h"

namespace quorumlock::cli {

/// Passes all calls on. A question that nobody waits for any more stays open until the server has
/// answered it or its connection has ended.
class ServerWatch::TimedNode final : public nodes::Node, private nodes::AnswerEvents {
  public:
    TimedNode(std::unique_ptr<nodes::Node> node, env::Env& env, const ServerWatch& watch,
              ServerRecord& record)
        : node_(std::move(node)), env_(env), watch_(watch), record_(record) {}

    nodes::Ticket ask(const nodes::Ask& ask, nodes::AnswerEvents& to, std::uint32_t tag) override {
        if (free_ == kNone) {
            questions_.emplace_back();
            free_ = static_cast<std::uint32_t>(questions_.size() - 1);
        }
        const std::uint32_t place = free_;
        Question& question = questions_[place];
        free_ = std::exchange(question.tag, tag);
        question.to = &to;
        question.asked = now();
        question.ticket = node_->ask(ask, *this, place);
        return std::uint64_t{++question.turn} << 32U | place;
    }

    void give_up(nodes::Ticket ticket, bool unresponsive) override {
        const auto place = static_cast<std::uint32_t>(ticket);
        Question& question = questions_[place];
        if (question.turn != ticket >> 32U || question.to == nullptr) return;
        question.to = nullptr;
        if (!unresponsive) return;
        node_->give_up(question.ticket, true);
        end(place, nodes::Outcome::unknown);
    }

    void open(int index, nodes::NodeEvents& events) override { node_->open(index, events); }
    bool ready() const noexcept override { return node_->ready(); }
    bool settled() const noexcept override { return node_->settled(); }
    nodes::Abilities abilities() const noexcept override { return node_->abilities(); }
    std::uint64_t identity() const noexcept override { return node_->identity(); }
    void prepare_wake() override { node_->prepare_wake(); }
    bool can_wake() const noexcept override { return node_->can_wake(); }
    void end_quarantine() override { node_->end_quarantine(); }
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
    static constexpr std::uint32_t kNone = ~std::uint32_t{0};
    /// Questions of one write that were answered in one read. They are recorded together.
    struct Batch {
        std::int64_t asked = -1, answered = -1;
        std::uint64_t count = 0;
    };
    struct Question {
        nodes::AnswerEvents* to = nullptr;  ///< Null: nobody waits for the answer.
        nodes::Ticket ticket = 0;
        std::int64_t asked = 0;
        std::uint32_t tag = kNone;  ///< Of a free place: the next free one.
        std::uint32_t turn = 0;     ///< Counts the uses of this place; old tickets don't match.
    };

    std::int64_t now() const noexcept { return env_.event_now().time_since_epoch().count(); }

    void on_answer(std::uint32_t place, const nodes::Answer& answer) override {
        nodes::AnswerEvents* const to = std::exchange(questions_[place].to, nullptr);
        const std::uint32_t tag = questions_[place].tag;
        end(place, answer.outcome);
        if (to != nullptr) to->on_answer(tag, answer);
    }

    /// If there was no answer, the time so far counts.
    void end(std::uint32_t place, nodes::Outcome outcome) {
        Question& question = questions_[place];
        question.tag = std::exchange(free_, place);
        if (outcome < nodes::Outcome::failed && question.asked == batch_.asked &&
            now() == batch_.answered) {
            ++batch_.count;
        } else {
            begin_batch(question.asked, outcome);
        }
    }

    [[gnu::noinline]] void begin_batch(std::int64_t asked, nodes::Outcome outcome) {
        end_batch();
        const std::int64_t from = watch_.from_.load(std::memory_order_relaxed);
        if (asked < from || asked >= watch_.until_.load(std::memory_order_relaxed)) return;
        if (outcome >= nodes::Outcome::failed) ++record_.unanswered;
        if (outcome != nodes::Outcome::failed) batch_ = {asked, now(), 1};
    }

    void end_batch() {
        const auto [asked, answered, count] = std::exchange(batch_, {});
        if (count > 0) record_.answers.add(answered - watch_.from_, answered - asked, count);
    }

    const std::unique_ptr<nodes::Node> node_;
    env::Env& env_;
    const ServerWatch& watch_;
    ServerRecord& record_;
    std::vector<Question> questions_;
    std::uint32_t free_ = kNone;  ///< The first free place in questions_.
    Batch batch_;
};

std::unique_ptr<nodes::Node> ServerWatch::watch(std::unique_ptr<nodes::Node> node, env::Env& env) {
    to_boot_clock_ = env.now().time_since_epoch().count() - bench_now();
    records.push_back(std::make_unique<ServerRecord>());
    records.back()->name = node->label();
    return std::make_unique<TimedNode>(std::move(node), env, *this, *records.back());
}

}  // namespace quorumlock::cli
