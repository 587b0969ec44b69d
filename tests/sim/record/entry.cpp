#include "tests/sim/record/entry.h"

namespace quorumlock::sim {

void Entry::finish() {
    process_.world().trace().note(process_.time(), Mark::result,
                                  static_cast<std::uint64_t>(process_.index()), hash_,
                                  [&] { return process_.name() + text_; });
}

void Entry::number(std::int64_t value) {
    hash_ = mix(hash_ ^ static_cast<std::uint64_t>(value));
    if (telling_) text_ += " " + std::to_string(value);
}

void Entry::add(std::string_view text) {
    constexpr std::size_t kMaxShown = 400;
    hash_ = mix(hash_ ^ hash_of(text));
    if (!telling_ || text.empty()) return;
    text_ += ' ';
    for (const char c : text.substr(0, kMaxShown)) text_ += c >= ' ' && c < 0x7f ? c : '?';
}

void Entry::add(Nanos time) {
    hash_ = mix(hash_ ^ static_cast<std::uint64_t>(time.count()));
    if (telling_) text_ += " " + text_of(time.count());
}

void Entry::add(const Error& error) {
    all(error.code(), error.message(), error.nodes(), error.holder_remaining(), error.held_here());
}

void Entry::add(const NodeReport& report) {
    all(report.node, report.vote, report.cause, report.kind);
}

void Entry::add(const Lock& lock) {
    all(lock.resource(), lock.token(), "fence", lock.fence(), "votes", lock.votes(), "until",
        lock.validity_end());
}

void Entry::add(const Inspection& inspection) {
    all(inspection.holder, inspection.held_by, inspection.held_for, inspection.votes,
        inspection.remaining, inspection.waiting, inspection.slots_in_use, inspection.nodes);
}

void Entry::add(const NodeInspection& node) {
    all(node.node, node.answered, node.present, node.token, node.remaining, node.fence, node.cause,
        node.kind);
}

void Entry::add(const NodeInfo& node) {
    all(node.node, node.kind, node.ready, node.cause, node.version, node.role, node.run_id,
        node.round_trip, node.backlog, node.pending_undos, node.app_id, node.quarantined,
        node.clock_ahead, node.commands);
}

void Entry::add(const Run& run) { all(run.by, run.started, run.counts_for); }
void Entry::add(const Once& once) { all(once.ran, once.run); }
void Entry::add(const detail::JobTurn& turn) { all(turn.must_run(), turn.run()); }

void Entry::add(const RunRecord& run) {
    all(run.by, run.key, run.outcome, run.exit_code, run.started, run.age, run.waited, run.duration,
        run.period, run.counts_for);
}

void Entry::add(const JobHistory& history) {
    all(history.runs, history.last_success, history.last_failure, history.overdue_in);
}

void Entry::add(const ObservedEvent& event) {
    all(event.resource, event.provider, "at", event.at, event.wall, "after", event.duration,
        event.error);
}

}  // namespace quorumlock::sim
