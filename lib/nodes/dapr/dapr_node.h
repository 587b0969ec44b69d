// A vote through a Dapr sidecar's lock API, over HTTP. Section "A Dapr sidecar" of
// docs/internals/protocol.md: rules D1..D6.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <quorumlock/node.h>

#include "lib/base/backoff.h"
#include "lib/base/small_bytes.h"
#include "lib/env/env.h"
#include "lib/nodes/dapr/dapr_messages.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/undo_list.h"

namespace quorumlock::nodes {

class DaprNode final : public Node, private env::LookupEvents, private env::HttpEvents {
  public:
    /// `env` must outlive the node.
    DaprNode(NodeUri uri, const NodeOptions& options, env::Env& env);
    ~DaprNode() override;

    void open(int index, NodeEvents& events) override;
    /// Also false while the sidecar's lock store does not answer.
    bool ready() const noexcept override { return phase_ == Phase::ready && !store_down_; }
    bool settled() const noexcept override { return settled_; }
    Abilities abilities() const noexcept override;
    Ticket ask(const Ask& ask, AnswerEvents& to, std::uint32_t tag) override;
    void give_up(Ticket ticket, bool unresponsive) override;
    void undo(std::string_view resource, const Token& token, Nanos ttl) override;
    /// Does not count the repetitions if the acquire was refused and its undo has been answered.
    std::size_t pending_undos() const noexcept override;
    bool has_long_backlog() const noexcept override {
        return acquires_.size() >= options_.max_backlog / 2;
    }
    /// Answers all open questions during this call. No other method does that.
    void reconnect() override;
    std::optional<Cause> login_result() const override {
        return Cause{CauseClass::rejected, "a Dapr sidecar takes its API token from token_file"};
    }
    void close() override;
    NodeStatus status() const override;
    const std::string& label() const noexcept override { return uri_.label; }

  private:
    enum class Phase : std::uint8_t { fresh, waiting, looking_up, asking, ready, closed };

    /// The caller that waits for an answer.
    struct Asker {
        Ticket ticket = 0;
        AnswerEvents* to = nullptr;  ///< Null: nobody wants the answer.
        std::uint32_t tag = 0;
        Instant sent{};  ///< Only of an acquire.

        /// The listener may close the node.
        void answer(NodeVote vote, const Cause& cause) const {
            if (to == nullptr) return;
            to->on_answer(tag, {.vote = vote,
                                .value = vote == NodeVote::refused ? -1 : 0,
                                .cause = vote >= NodeVote::failed ? &cause : nullptr});
        }
    };
    struct Acquire final : env::HttpEvents {
        explicit Acquire(DaprNode& n) : node(n) {}
        void on_answer(const env::HttpAnswer& answer) override { node.on_lock(*this, answer); }
        DaprNode& node;
        Asker asker;
        Asker releaser;  ///< Of a release that has to wait for this acquire.
        SmallBytes resource;
        Token token{};
        Nanos ttl{0};
        bool undo_wanted = false;             ///< As soon as its result is known.
        std::unique_ptr<env::HttpCall> call;  ///< Null: waits for an undo of the same resource.
    };
    /// The result of the acquire that has to be undone.
    enum class Origin : std::uint8_t {
        granted,  ///< The key is ours: one answered unlock is enough.
        unknown,  ///< It may be applied later, so the undo is repeated.
        refused,  ///< The refusal may be wrong, so the undo is repeated.
    };
    /// An undo, or a release that a caller has asked for. Rules D4 and D5.
    struct Undo final : env::HttpEvents {
        explicit Undo(DaprNode& n) : node(n) {}
        void on_answer(const env::HttpAnswer& answer) override { node.on_unlock(*this, answer); }
        DaprNode& node;
        Asker asker;
        SmallBytes resource;
        Token token{};
        Nanos ttl{0};
        Origin origin = Origin::granted;
        UndoPlan plan{};
        Instant due{};
        bool tried = false;
        std::unique_ptr<env::HttpCall> call;  ///< Null: no request is open.
    };
    struct LocalAnswer {
        Asker asker;
        Cause cause;
        NodeVote vote = NodeVote::failed;
    };

    // The sidecar's state.
    void start_attempt();
    void on_addresses(std::span<const std::string> addresses, const Cause& why) override;
    void probe(bool metadata);
    void on_answer(const env::HttpAnswer& answer) override;
    void become_ready();
    void attempt_failed(Cause cause);
    void on_alarm();
    void lose(const Cause& cause);
    void store_fell_unresponsive(const Cause& cause);
    void store_answers();
    void judge(const dapr::Reply& reply);
    void notify();
    std::string where() const;
    dapr::Context context(const Token* token) const;

    // Questions and answers.
    std::unique_ptr<env::HttpCall> request(const std::string& target, const std::string& body,
                                           env::HttpEvents& events);
    Cause why_not_ready() const;
    void release(const Ask& ask, const Asker& asker);
    void send(Acquire& acquire);
    void send_waiting();
    bool waits_for_undo(const Acquire& acquire) const noexcept;
    void on_lock(Acquire& acquire, const env::HttpAnswer& answer);
    void settle(const Acquire& acquire, NodeVote vote);
    void answer_later(const Asker& asker, Cause cause, NodeVote vote = NodeVote::failed);
    void run_later();
    void answer_local(std::size_t count);

    // Undos: rules D4 and D5.
    Undo& add_undo(std::string_view resource, const Token& token, Nanos ttl, Origin origin);
    Origin origin_of(const Token& token);
    void on_unlock(Undo& undo, const env::HttpAnswer& answer);
    /// Returns false if the undo is done.
    bool plan_next(Undo& undo, const dapr::Reply& reply);
    void send_undos();
    void arm_undos();
    bool any_undo_asked() const noexcept;

    NodeUri uri_;
    const NodeOptions options_;
    env::Env& env_;
    const Cause wrong_environment_;
    const std::string lock_target_, unlock_target_;
    const std::string host_;  ///< For the Host header.
    NodeEvents* events_ = nullptr;
    int index_ = 0;

    Phase phase_ = Phase::fresh;
    bool settled_ = false;
    bool notify_ = false;
    Cause cause_;  ///< Why not ready.
    std::vector<std::string> headers_;
    std::string token_;
    std::unique_ptr<env::Lookup> lookup_;
    std::vector<std::string> addresses_;
    std::size_t address_ = 0;               ///< Index of the address in use.
    std::unique_ptr<env::HttpCall> probe_;  ///< For the health, and after that for the metadata.
    bool probes_metadata_ = false;
    Instant asked_at_{};
    Nanos round_trip_{0};
    dapr::Metadata metadata_;

    bool store_down_ = false;
    Cause store_cause_;
    Instant next_probe_{};  ///< While the store is down: when an undo may probe it.

    Ticket last_ticket_ = 0;
    std::vector<std::unique_ptr<Acquire>> acquires_;
    std::vector<std::unique_ptr<Undo>> undos_;
    std::vector<Token> unknown_;  ///< Tokens of unknown acquires that are not undone yet.
    Backoff unreachable_backoff_, rejected_backoff_, store_backoff_;
    env::TimerOf<&DaprNode::on_alarm> alarm_{*this};
    env::TimerOf<&DaprNode::send_undos> undo_alarm_{*this};
    env::TaskOf<&DaprNode::run_later> later_{*this};
    std::vector<LocalAnswer> local_;
};

}  // namespace quorumlock::nodes
