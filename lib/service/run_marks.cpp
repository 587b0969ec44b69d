#include "lib/service/run_marks.h"

#include <charconv>
#include <string>
#include <utility>

#include "lib/base/bounds.h"
#include "lib/protocol/quorum.h"
#include "lib/service/core.h"
#include "lib/service/operation_state.h"

namespace quorumlock::detail {

/// The text of a mark: "1766013600000 host7, pid 4711".
nodes::Mark mark_of(const Run& run, Instant now) {
    const auto started = std::chrono::floor<std::chrono::milliseconds>(run.started).count();
    return {now + run.counts_for, std::to_string(started) + " " + run.by};
}

Run run_of(const nodes::Mark& mark, Instant now) {
    std::int64_t started = 0;
    const char* const end = mark.text.data() + mark.text.size();
    const char* by = std::from_chars(mark.text.data(), end, started).ptr;
    if (by != end && *by == ' ') ++by;
    return {std::string(by, end), clamped<std::chrono::milliseconds>(started), mark.until - now};
}

RunMarks::RunMarks(Core& core, OperationState& operation)
    : Survey(core, operation,
             operation.verb == Verb::record_run ? nodes::Step::write_mark : nodes::Step::read_mark),
      writes_(operation.verb == Verb::record_run) {
    for (const std::string& label : core.labels()) {
        reports_.push_back({label, NodeVote::unknown, "no answer within the time limit"});
    }
}

/// Rule O2: one mark proves the run, and a run is recorded when a majority has written it. Rule O1:
/// a majority without a mark is not enough to stop asking. These servers may have lost their data,
/// and one of the others may still have a mark. A mark that has ended counts as none: a server
/// whose clock was set back keeps it for too long.
bool RunMarks::hear(int node, const nodes::Answer& answer) {
    NodeReport& report = reports_[static_cast<std::size_t>(node)];
    const bool has_mark = !writes_ && answer.outcome == nodes::Outcome::taken;
    if (has_mark && answer.until > core_.env().event_now()) {
        *operation_.mark = {answer.until, std::string(answer.text)};
        return found_ = true;
    }
    if (has_mark ||
        answer.outcome == (writes_ ? nodes::Outcome::granted : nodes::Outcome::absent)) {
        report.vote = NodeVote::granted;
        report.cause.clear();
        agreed_ = ++agree_ >= protocol::quorum(core_.node_count());
        return writes_ && agreed_;
    }
    if (answer.outcome == nodes::Outcome::failed) report.vote = NodeVote::failed;
    report.cause = answer.cause != nullptr ? answer.cause->text : "no reason given";
    return false;
}

void RunMarks::conclude() {
    if (found_) return conclude_found();
    if (agreed_) {
        if (writes_) return core_.complete(operation_, Result<void>());
        return core_.complete(operation_, Result<std::optional<Run>>(std::nullopt));
    }
    const std::string count = std::to_string(agree_) + " of " + std::to_string(reports_.size());
    core_.fail(operation_,
               Error(Errc::no_quorum,
                     writes_ ? "the job ran, but only " + count +
                                   " nodes recorded it, so it may run again in this period"
                             : "only " + count + " nodes could say whether the job has run",
                     std::move(reports_)));
}

/// Rule O2: sends the mark to all nodes, with the same end, for those that lack it.
void RunMarks::conclude_found() {
    const nodes::Ask write{.step = nodes::Step::write_mark,
                           .resource = operation_.resource.view(),
                           .mark = operation_.mark.get()};
    core_.all_nodes().each([&](int i) { (void)core_.node(i).ask(write, nodes::nobody(), 0); });
    core_.complete(operation_,
                   Result<std::optional<Run>>(run_of(*operation_.mark, core_.env().event_now())));
}

}  // namespace quorumlock::detail
