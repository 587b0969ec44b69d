#include "tools/cli/bench/servers.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "lib/base/text.h"
#include "tools/cli/bench/plan.h"
#include "tools/cli/servers/slot_owners.h"

namespace quorumlock::cli {

namespace {

/// The service's clock minus bench_now()'s. A pause between two readings makes a result too small.
std::int64_t clock_offset(const env::Env& env) {
    const auto read = [&env] {
        const std::int64_t boot = env.now().time_since_epoch().count();
        return boot - bench_now();
    };
    return std::max(read(), read());
}

/// The role of a cluster is a text such as "3 primaries".
std::uint64_t shards_of(const nodes::NodeStatus& cluster) {
    return parse_number<std::uint64_t>(cluster.role.substr(0, cluster.role.find(' '))).value_or(0);
}

}  // namespace

/// Passes all calls on. A question that nobody waits for any more stays open until the server has
/// answered it or its connection has ended.
class ServerWatch::TimedNode final : public nodes::Node, private nodes::NodeEvents {
  public:
    TimedNode(std::unique_ptr<nodes::Node> node, env::Env& env, ServerWatch& watch,
              ServerRecord& record)
        : node_(std::move(node)),
          env_(env),
          to_boot_clock_(clock_offset(env)),
          watch_(watch),
          record_(record),
          log_(record, watch.counted, watch.pauses),
          probe_(*node_, env, watch.probes_) {
        ++watch_.connecting;
    }

    nodes::Ticket ask(const nodes::Ask& ask, nodes::AnswerEvents& to, std::uint32_t tag) override {
        if (free_ == nullptr) return ask_with_more_room(ask, to, tag);
        Question& question = *std::exchange(free_, free_->next_free);
        question.to = &to;
        question.shard = cluster_ != nullptr ? shard_for(ask.resource) : nullptr;
        question.ticket = node_->ask(ask, question, tag);
        question.asked = now();
        question.step = ask.step;
        if (ask.step == NodeStep::extend) {
            renewal_ttl_ = ask.ttl.count();
            question.lock = std::hash<std::string_view>{}(ask.resource);
        }
        log_.on_ask(question.asked, probe_.overdue_for());
        probe_.on_request();
        if (question.shard != nullptr) question.shard->on_ask(question.asked);
        return reinterpret_cast<std::uintptr_t>(&question);
    }

    void give_up(nodes::Ticket ticket, bool unresponsive) override {
        Question& question = *reinterpret_cast<Question*>(ticket);
        question.to = &nobody_;
        if (unresponsive) end_unanswered(question);
    }

    void open(int index, nodes::NodeEvents& events) override {
        events_ = &events;
        node_->open(index, *this);
        read_state();
    }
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
    void skip_probation() override { node_->skip_probation(); }
    void update_record(std::span<const nodes::RecordEntry> entries) override {
        node_->update_record(entries);
    }
    void reconnect() override { node_->reconnect(); }
    void reconnect_before_expiry() override { node_->reconnect_before_expiry(); }
    void trust_clock(bool trust) override { node_->trust_clock(trust); }
    void undo(std::string_view resource, const Token& token, Nanos ttl) override {
        node_->undo(resource, token, ttl);
    }
    std::size_t pending_undos() const noexcept override { return node_->pending_undos(); }
    void close() override {
        probe_.stop();
        log_.finish(now());
        for (Shard& shard : shards_) {
            shard.log.finish(now());
            record_.shard(shard.record.name).merge(shard.record);
        }
        node_->close();
    }
    nodes::NodeStatus status() const override {
        nodes::NodeStatus status = node_->status();
        if (status.commands) *status.commands -= std::min(*status.commands, probe_.sent());
        return status;
    }
    const std::string& label() const noexcept override { return node_->label(); }

  private:
    /// Its address is its ticket.
    struct Question final : nodes::AnswerEvents {
        explicit Question(TimedNode& owner) : node(owner) {}
        void on_answer(std::uint32_t tag, const nodes::Answer& answer) override {
            next_free = std::exchange(node.free_, this);
            if (step == NodeStep::extend)
                node.log_.on_renewal(lock, asked, node.now(), node.renewal_ttl_, answer.vote,
                                     answer.cause);
            if (shard != nullptr)
                shard->on_answer(asked, node.now(), step, answer.vote, answer.cause);
            node.probe_.on_request_ended(node.now() - asked);
            node.log_.on_answer(std::exchange(asked, kNeverYet), node.now(), step, answer.vote,
                                answer.cause);
            to->on_answer(tag, answer);
        }

        TimedNode& node;
        nodes::AnswerEvents* to = nullptr;
        ServerLog* shard = nullptr;  ///< Only in a cluster.
        nodes::Ticket ticket = 0;
        std::int64_t asked = kNeverYet;  ///< kNeverYet: it is not open.
        NodeStep step = NodeStep::acquire;
        std::size_t lock = 0;  ///< Only for a renewal.
        Question* next_free = nullptr;
    };

    /// A primary of a cluster, for as long as it has `slot`.
    struct Shard {
        Shard(const nodes::Node& its, int its_slot, const ServerWatch& watch)
            : primary(&its), slot(its_slot), log(record, watch.counted, watch.pauses) {
            record.name = its.label();
        }

        const nodes::Node* primary;  ///< Null: it has lost the slot.
        int slot;
        ServerRecord record;
        ServerLog log;
    };

    ServerLog* shard_for(std::string_view resource) {
        const int slot = slot_of_key(resource);
        const nodes::Node* const primary = primary_of(*cluster_, slot);
        if (primary == nullptr) return nullptr;
        const auto known = std::ranges::find(shards_, primary, &Shard::primary);
        if (known != shards_.end()) return &known->log;
        Shard& shard = shards_.emplace_back(*primary, slot, watch_);
        read_state(*primary, shard.log);
        return &shard.log;
    }

    void on_node_changed(int index) override {
        read_state();
        events_->on_node_changed(index);
    }
    void on_late_reply(int index, Nanos round_trip) override {
        log_.on_reply(now(), round_trip.count());
        events_->on_late_reply(index, round_trip);
    }
    std::optional<Cause> on_connecting(int index) override { return events_->on_connecting(index); }
    nodes::Admission on_handshake(int index, const nodes::ServerIdentity& server) override {
        return events_->on_handshake(index, server);
    }
    nodes::Admission on_loss(int index, std::string_view run_id,
                             const nodes::ServerLoss& loss) override {
        return events_->on_loss(index, run_id, loss);
    }
    void on_wake(int index, std::string_view resource) override {
        events_->on_wake(index, resource);
    }
    void on_keys_moved(int index, const nodes::KeyFilter& moved) override {
        events_->on_keys_moved(index, moved);
    }
    void on_wake_refused(int index, const Cause& why) override {
        events_->on_wake_refused(index, why);
    }
    void on_record(int index, std::span<const nodes::RecordEntry> record) override {
        events_->on_record(index, record);
    }
    void on_late_answer(int index, NodeStep step, const Token& token, NodeVote vote) override {
        if (vote < NodeVote::failed) log_.on_undone(now());
        events_->on_late_answer(index, step, token, vote);
    }

    void read_state() {
        const nodes::NodeStatus status = node_->status();
        const bool is_connecting = !node_->settled() || status.on_probation;
        watch_.connecting += int{is_connecting} - int{std::exchange(is_connecting_, is_connecting)};
        if (status.round_trip && !std::exchange(knows_distance_, true)) {
            log_.on_round_trip(status.round_trip->count());
            probe_.on_round_trip(status.round_trip->count());
        }
        if (status.ready && status.kind == "cluster")
            log_.on_cluster(status.round_trip.value_or(Nanos{0}).count(), shards_of(status));
        std::int64_t oldest = kNeverYet;
        for (const Question& question : questions_) oldest = std::min(oldest, question.asked);
        log_.on_state(now(), node_->ready(), node_->settled(), status.cause, oldest);
        cluster_ = cluster_in(*node_);
        // A probe would reach only one shard, which the run may not even use.
        if (cluster_ != nullptr) probe_.stop();
        for (Shard& shard : shards_) {
            if (shard.primary == nullptr) continue;
            read_state(*shard.primary, shard.log);
            if (primary_of(*cluster_, shard.slot) == shard.primary) continue;
            // A former primary is not at fault for granting no locks.
            shard.log.finish(now());
            shard.primary = nullptr;
        }
    }
    void read_state(const nodes::Node& primary, ServerLog& log) {
        log.on_state(now(), primary.ready(), primary.settled(), primary.status().cause);
    }

    /// On bench_now()'s clock.
    std::int64_t now() const noexcept {
        return env_.event_now().time_since_epoch().count() - to_boot_clock_;
    }

    [[gnu::noinline]] nodes::Ticket ask_with_more_room(const nodes::Ask& question,
                                                       nodes::AnswerEvents& to, std::uint32_t tag) {
        free_ = &questions_.emplace_back(*this);
        return ask(question, to, tag);
    }

    [[gnu::noinline]] void end_unanswered(Question& question) {
        node_->give_up(question.ticket, true);
        question.next_free = std::exchange(free_, &question);
        if (question.step == NodeStep::extend)
            log_.on_renewal(question.lock, question.asked, now(), renewal_ttl_, NodeVote::unknown,
                            &timeout_cause());
        if (question.shard != nullptr) question.shard->on_timeout(question.asked, now());
        probe_.on_request_ended(now() - question.asked);
        log_.on_timeout(std::exchange(question.asked, kNeverYet), now());
    }

    const std::unique_ptr<nodes::Node> node_;
    env::Env& env_;
    const std::int64_t to_boot_clock_;
    ServerWatch& watch_;
    ServerRecord& record_;
    ServerLog log_;
    Probe probe_;
    const nodes::ClusterNode* cluster_ = nullptr;
    std::deque<Shard> shards_;
    nodes::NodeEvents* events_ = nullptr;
    nodes::AnswerEvents& nobody_ = nodes::nobody();
    std::deque<Question> questions_;
    Question* free_ = nullptr;
    std::int64_t renewal_ttl_ = 0;
    bool knows_distance_ = false;
    bool is_connecting_ = true;
};

std::unique_ptr<nodes::Node> ServerWatch::watch(std::unique_ptr<nodes::Node> node, env::Env& env) {
    records.push_back(std::make_unique<ServerRecord>());
    records.back()->name = node->label();
    return std::make_unique<TimedNode>(std::move(node), env, *this, *records.back());
}

void ServerWatch::move_to(BenchRecord& record) {
    pauses.move_to(record, counted.from, counted.until);
    const auto leave_out_start = [this](ServerRecord& server) {
        for (Absence& absence : server.absences)
            absence.from = std::max(absence.from, warmup_began);
        std::erase_if(server.absences, [](const Absence& it) { return it.from >= it.until; });
    };
    for (const auto& server : records) {
        leave_out_start(*server);
        std::ranges::for_each(server->shards, leave_out_start);
        record.servers.push_back(std::move(*server));
    }
}

}  // namespace quorumlock::cli
