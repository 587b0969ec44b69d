#include "tests/sim/record/recorder.h"

#include <algorithm>
#include <memory>
#include <variant>

#include "tests/sim/record/entry.h"

namespace quorumlock::sim {

namespace {

class RecordingObserver final : public Observer {
  public:
    explicit RecordingObserver(SimProcess& process) : process_(process) {}

  private:
    template <class... Fields>
    void note(std::string_view what, const Fields&... fields) {
        Entry::note(process_, "observes", what, fields...);
    }

    void on_acquire(const AcquireEvent& e) override {
        note("acquire", e, e.ttl, e.waited, e.by_handoff, e.attempts, e.cause, e.wait, e.standby);
    }
    void on_extend(const ExtendEvent& e) override { note("extend", e, e.ttl, e.renewal); }
    void on_release(const ReleaseEvent& e) override { note("release", e); }
    void on_break(const BreakEvent& e) override { note("break", e, e.by); }
    void on_hold_end(const HoldEvent& e) override { note(hold_end_name(e.end), e, e.removed); }
    void on_node_answer(const NodeAnswerEvent& e) override {
        note("answer", e, e.node, node_step_name(e.step), e.vote, e.cause);
    }
    void on_execute(const ExecuteEvent& e) override { note("execute", e, e.expiry, e.ran, e.held); }
    void on_notice(const NoticeEvent& e) override { note("notice", e); }
    void on_gauges(const Gauges& g) override {
        note("gauges", g.held, g.waiting, g.undo_pending, g.quarantined, g.nodes, g.ready, g.quorum,
             g.oldest_wait);
    }
    void on_dropped(std::size_t count) override { note("dropped events", count); }
    void on_late_reply(const LateReplyEvent& e) override { note("late reply", e, e.node); }
    void on_election(const ElectionEvent& e) override { note("election", e, e.step); }

    SimProcess& process_;
};

/// Returns the code of the result's error, if it has one.
std::optional<Errc> note_result(SimProcess& process, std::string_view what,
                                const detail::OperationState& operation) {
    const auto note = [&](const auto& result) -> std::optional<Errc> {
        if constexpr (requires { result.error(); }) {
            Entry::note(process, what, result);
            if (!result.has_value()) return result.error().code();
        }
        return std::nullopt;
    };
    return std::visit(note, operation.result());
}

}  // namespace

void draw_listeners(ServiceOptions& options, SimProcess& process, Random luck) {
    if (luck.chance(1, 8) || options.observer) {
        options.observer = std::make_shared<Observers>(std::vector<std::shared_ptr<Observer>>{
            std::make_shared<RecordingObserver>(process), options.observer});
    }
    if (luck.chance(1, 4) || options.on_warning) {
        options.on_warning = [&process, next = options.on_warning](const auto& text) {
            Entry::note(process, "is warned:", text);
            if (next) next(text);
        };
    }
}

Recorder::Recorder(SimProcess& process, detail::ServiceState& service, Tally& tally)
    : process_(process), service_(service), tally_(tally) {
    service_.witness = this;
}

Recorder::~Recorder() {
    service_.witness = nullptr;
    tally_.forget(process_);
}

void Recorder::on_completed(const detail::OperationState& operation) {
    const std::optional<Errc> error = note_result(process_, "result:", operation);
    if (process_.cut_off()) return;
    ++tally_.totals.calls;
    if (error && error != Errc::contended && error != Errc::cancelled) ++tally_.totals.failed_calls;
}

void Recorder::on_converted(const detail::OperationState& operation) {
    note_result(process_, "result of a recipe:", operation);
}

void Recorder::on_held(const detail::Lease& lease) {
    granted_.emplace_back(lease.resource(), lease.token());
    tally_.on_grant({&process_, &lease, lease.token()});
}

void Recorder::on_stopped(const detail::Lease& lease) {
    const bool is_lost = lease.hold() == detail::Hold::lost;
    Entry::note(process_, is_lost ? "has lost" : "must stop using", lease.token().view());
    if (is_lost && !process_.cut_off()) ++tally_.totals.lost_locks;
}

void Recorder::on_ended() {
    Entry::note(process_, "ends its service");
    if (process_.cut_off()) return;
    for (const auto& [resource, token] : std::exchange(granted_, {}))
        tally_.totals.locks_left += tally_.is_on_servers(resource, token.view());
}

void Recorder::watch_quorum() {
    if (service_.is_closed()) return;
    const detail::Core& core = service_.core();
    int ready = 0;
    for (int i = 0; i < core.node_count(); ++i) ready += core.node(i).ready();
    const bool has_quorum = ready >= protocol::quorum(core.node_count());
    if (std::exchange(had_quorum_, has_quorum) == has_quorum) return;
    World& world = process_.world();
    if (!has_quorum) {
        lost_quorum_at_ = world.now();
    } else if (lost_quorum_at_) {
        tally_.totals.recovery +=
            world.now() - std::max(*lost_quorum_at_, world.trace().last_fault());
    }
}

}  // namespace quorumlock::sim
