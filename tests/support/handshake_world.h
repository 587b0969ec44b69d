// A LockService in virtual time with scripted nodes that do a handshake like servers. They report a
// run id and the time of their start, which rules G1 and G2 need.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/testing/scripted_node.h>

#include "lib/service/handles/service_state.h"
#include "lib/testing/serial_runner.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

/// What a server reports in a handshake.
struct ReportedIdentity {
    std::string run_id;
    Instant started{};
    bool restarted = false;
};

/// Does a handshake when the script makes it ready. After that it may be refused, or quarantined.
/// For everything else it uses the scripted node.
class HandshakeNode final : public nodes::Node, private nodes::NodeEvents, private env::Timer {
  public:
    HandshakeNode(ScriptedNode& script, const ReportedIdentity& reported, env::Env& env)
        : script_(script), reported_(reported), env_(env) {}
    ~HandshakeNode() override { env_.disarm(*this); }

    void open(int index, nodes::NodeEvents& events) override {
        index_ = index;
        events_ = &events;
        script_.open(index, *this);
    }
    bool ready() const noexcept override { return script_.ready() && !refused_ && !quarantined(); }
    bool settled() const noexcept override { return script_.settled(); }
    void end_quarantine() override {
        quarantined_until_ = Instant{};
        env_.disarm(*this);
        events_->on_node_changed(index_);
    }
    void set_quarantine(std::string_view run_id, Instant until) override {
        if (run_id != reported_.run_id) return;
        if (until <= env_.now()) return end_quarantine();
        quarantined_until_ = until;
        env_.arm(*this, until);
    }
    nodes::Ticket ask(const nodes::Ask& ask, nodes::AnswerEvents& to, std::uint32_t tag) override {
        if (!ready() && script_.ready()) {
            script_.cause = refused_ ? Cause{CauseClass::rejected, "is refused"}
                                     : Cause{CauseClass::busy, "is guarded"};
            script_.next.push_front(ScriptedNode::Mode::fail);
        }
        return script_.ask(ask, to, tag);
    }
    void give_up(nodes::Ticket ticket, bool unresponsive) override {
        script_.give_up(ticket, unresponsive);
    }
    void undo(std::string_view resource, const Token& token, Nanos ttl) override {
        script_.undo(resource, token, ttl);
    }
    std::size_t pending_undos() const noexcept override { return script_.pending_undos(); }
    void close() override {
        env_.disarm(*this);
        script_.close();
    }
    nodes::NodeStatus status() const override {
        nodes::NodeStatus status = script_.status();
        if (quarantined()) status.quarantined = quarantined_until_ - env_.now();
        return status;
    }
    const std::string& label() const noexcept override { return script_.label(); }

  private:
    void on_node_changed(int) override {
        if (script_.is_ready) shake_hands();
        events_->on_node_changed(index_);
    }
    void shake_hands() {
        const nodes::Admission admission =
            events_->on_handshake(index_, {.run_id = reported_.run_id,
                                           .started = reported_.started,
                                           .restarted = reported_.restarted});
        refused_ = admission.refused.kind != CauseClass::none;
        quarantined_until_ = admission.quarantined_until;
        if (quarantined()) env_.arm(*this, quarantined_until_);
    }
    bool quarantined() const noexcept { return env_.now() < quarantined_until_; }
    void fire() override { events_->on_node_changed(index_); }

    ScriptedNode& script_;
    const ReportedIdentity& reported_;
    env::Env& env_;
    int index_ = 0;
    nodes::NodeEvents* events_ = nullptr;
    bool refused_ = false;
    Instant quarantined_until_{};
};

/// Three nodes that the service has not connected to yet. Their servers have run for a day.
class HandshakeWorld {
  public:
    HandshakeWorld() {
        for (int i = 0; i < scripted.size(); ++i) {
            scripted[i].is_ready = scripted[i].is_settled = false;
            servers.push_back({.run_id = "run" + std::to_string(i), .started = env.now() - 24h});
        }
    }
    ~HandshakeWorld() {
        locks.reset();
        env.run();
    }

    void open(const ServiceOptions& options) {
        auto runner = std::make_unique<SerialRunner>(env);
        auto loop = std::make_shared<detail::NodeLoop>(env, *runner);
        detail::ServiceState::Nodes nodes;
        for (int i = 0; i < scripted.size(); ++i) {
            scripted[i].live_on(loop);
            nodes.push_back(std::make_unique<HandshakeNode>(
                scripted[i], servers[static_cast<std::size_t>(i)], env));
        }
        state = std::make_shared<detail::ServiceState>(std::move(runner), env, nullptr,
                                                       *detail::check_options(options),
                                                       std::move(nodes), loop);
        locks.emplace(detail::make_service(state));
        env.run();
    }
    /// The service connects to the server of this node, for the first time or again.
    void meet(int node) {
        scripted[node].change(true, true);
        env.run();
    }
    void meet_all() {
        for (int i = 0; i < scripted.size(); ++i) meet(i);
    }

    VirtualEnv env;
    ScriptedNodes scripted{3};
    std::vector<ReportedIdentity> servers;
    std::shared_ptr<detail::ServiceState> state;
    std::optional<LockService> locks;
};

}  // namespace quorumlock::testing
