// The node of a redis+auto:// URI. It is a RedisNode until that meets a cluster, and from then on a
// ClusterNode.
#pragma once

#include <chrono>
#include <memory>
#include <utility>

#include "lib/nodes/redis/cluster/cluster_node.h"
#include "lib/nodes/redis/redis_node.h"

namespace quorumlock::nodes {

class AutoNode final : public Node, public NamedUndos {
  public:
    /// `env` must outlive the node.
    AutoNode(NodeUri uri, const NodeOptions& options, env::Env& env)
        : uri_(std::move(uri)), options_(options), env_(env), server_(uri_, options, env) {
        server_.report_cluster_by(cluster_met_);
    }

    void open(int index, NodeEvents& events) override {
        index_ = index;
        events_ = &events;
        server_.open(index, events);
    }
    bool settled() const noexcept override { return node_->settled() && !cluster_met_.armed(); }
    void prepare_wake() override {
        watched_ = true;
        node_->prepare_wake();
    }
    void trust_clock(bool trust) override {
        clock_trusted_ = trust;
        node_->trust_clock(trust);
    }
    void close() override {
        env_.disarm(cluster_met_);
        node_->close();
    }
    void add_undo_keys(std::set<std::string>& keys) override {
        cluster_ ? cluster_->add_undo_keys(keys) : server_.add_undo_keys(keys);
    }
    Abilities abilities() const noexcept override { return kRedisAbilities; }
    const std::string& label() const noexcept override { return uri_.label; }
    /// Null unless it has met a cluster.
    const ClusterNode* cluster() const noexcept { return cluster_.get(); }

    // The remaining methods only forward to the current node.
    bool ready() const noexcept override { return node_->ready(); }
    std::uint64_t identity() const noexcept override { return node_->identity(); }
    bool can_wake() const noexcept override { return node_->can_wake(); }
    void end_quarantine() override { node_->end_quarantine(); }
    void set_quarantine(std::string_view id, Instant end) override {
        node_->set_quarantine(id, end);
    }
    void skip_probation() override { node_->skip_probation(); }
    void update_record(std::span<const RecordEntry> all) override { node_->update_record(all); }
    void reconnect() override { node_->reconnect(); }
    void reconnect_before_expiry() override { node_->reconnect_before_expiry(); }
    void set_password(std::string_view password) override { node_->set_password(password); }
    std::optional<Cause> login_result() const override { return node_->login_result(); }
    Ticket ask(const Ask& ask, AnswerEvents& to, std::uint32_t tag) override {
        return node_->ask(ask, to, tag);
    }
    void give_up(Ticket ticket, bool silent) override { node_->give_up(ticket, silent); }
    void undo(std::string_view resource, const Token& token, Nanos ttl) override {
        node_->undo(resource, token, ttl);
    }
    bool has_long_backlog() const noexcept override { return node_->has_long_backlog(); }
    std::size_t pending_undos() const noexcept override { return node_->pending_undos(); }
    NodeStatus status() const override { return node_->status(); }

  private:
    void become_cluster() {
        // Wait for the open requests, because both nodes number theirs independently, and give_up()
        // could mix them up.
        if (server_.has_questions())
            return env_.arm(cluster_met_, env_.event_now() + std::chrono::milliseconds(1));
        server_.close();
        uri_.automatic = false;
        cluster_ = std::make_unique<ClusterNode>(uri_, options_, env_);
        node_ = cluster_.get();
        node_->open(index_, *events_);
        node_->trust_clock(clock_trusted_);
        if (watched_) node_->prepare_wake();
    }

    NodeUri uri_;
    const NodeOptions options_;
    env::Env& env_;
    env::TimerOf<&AutoNode::become_cluster> cluster_met_{*this};
    RedisNode server_;
    std::unique_ptr<ClusterNode> cluster_;
    Node* node_ = &server_;
    NodeEvents* events_ = nullptr;
    int index_ = 0;
    bool watched_ = false, clock_trusted_ = false;
};

}  // namespace quorumlock::nodes
