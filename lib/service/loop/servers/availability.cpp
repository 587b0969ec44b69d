#include "lib/service/loop/servers/availability.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/protocol/server_mark.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

namespace {

/// A shorter absence, such as a reconnect, is reported only if it costs a vote.
constexpr Nanos kBriefAbsence = std::chrono::seconds(1);
/// A server that fails now and then is reported at most once in this time, unless it stays away for
/// kLongAbsence.
constexpr Nanos kLossReportPause = std::chrono::minutes(1);
constexpr Nanos kLongAbsence = std::chrono::seconds(5);
/// An idle service does not learn that a refusal has ended, and must not stay unready forever.
constexpr Nanos kRefusalLasts = std::chrono::seconds(30);

bool refuses_writes(const nodes::Answer& answer) {
    if (answer.vote < NodeVote::failed || answer.cause == nullptr) return false;
    const CauseClass kind = answer.cause->kind;
    return kind == CauseClass::no_space || kind == CauseClass::busy || needs_a_person(kind);
}

}  // namespace

Availability::Availability(const Context& context)
    : context_(context),
      env_(context.env()),
      longest_start_(context.settings().options.connect_timeout + protocol::kProbation +
                     kBriefAbsence),
      servers_(context.nodes().size()) {}

void Availability::update() {
    env_.disarm(timer_);
    context_.all_nodes().each([&](int node) { review(node, /*has_missed_a_vote=*/false); });
}

void Availability::on_answer(int node, nodes::Step step, const nodes::Answer& answer) {
    Server& server = at(node);
    note_refusal(server, step, answer);
    const bool has_failed = answer.vote >= NodeVote::failed;
    if (has_failed || server.absence) review(node, has_failed);
}

void Availability::note_refusal(Server& server, nodes::Step step, const nodes::Answer& answer) {
    const bool acquires = step == nodes::Step::acquire;
    if (!acquires && step != nodes::Step::extend) return;  // A full server still releases.
    if (refuses_writes(answer)) {
        if (!server.refusal) server.refusal.emplace(*answer.cause, std::nullopt);
        if (acquires) server.refusal->of_acquire = env_.event_now();
    } else if (server.refusal) {
        // A full server also extends a lock, but a busy one does nothing.
        const bool ends_by_extension =
            !server.refusal->of_acquire || server.refusal->cause.kind == CauseClass::busy;
        if (acquires ? answer.vote < NodeVote::failed
                     : answer.vote == NodeVote::granted && ends_by_extension)
            server.refusal.reset();
    }
}

bool Availability::refuses(int node) const noexcept {
    const std::optional<Refusal>& refusal = servers_[static_cast<std::size_t>(node)].refusal;
    return refusal && refusal->of_acquire &&
           env_.event_now() < *refusal->of_acquire + kRefusalLasts;
}

void Availability::review(int index, bool has_missed_a_vote) {
    // A close disconnects every server.
    if (!context_.life.is_open() && !context_.life.lingers()) return;
    Server& server = at(index);
    const nodes::Node& node = context_.node(index);
    if (!node.ready()) server.refusal.reset();  // The node knows the cause, and when it ends.
    if (node.ready() && !server.refusal) {
        if (!server.absence) return;
        if (!server.absence->is_reported) return server.absence.reset();
        if (node.status().reconnecting) return;  // The server has not replied yet.
        report(index, /*ready=*/true, /*cause=*/{});
        return server.absence.reset();
    }
    const Instant now = env_.event_now();
    if (!server.absence) server.absence = Absence{.began = now, .due = now + kBriefAbsence};
    Absence& absence = *server.absence;
    if (absence.is_reported) return;
    const Instant quiet_until = std::min(server.quiet_until, absence.began + kLongAbsence);
    if (now >= quiet_until) {
        const nodes::NodeStatus status = node.status();
        const bool is_starting =
            (!node.settled() || status.on_probation) && now < absence.began + longest_start_;
        // The brief absence counts from the end of the start, because new servers are quarantined
        // until the last of them has shown that they started together (rule G3).
        if (std::exchange(absence.is_starting, is_starting) || is_starting)
            absence.due = now + kBriefAbsence;
        if (now >= absence.due || (has_missed_a_vote && !is_starting)) {
            absence.is_reported = true;
            server.quiet_until = now + kLossReportPause;
            const Cause& cause = server.refusal ? server.refusal->cause : status.cause;
            return report(index, /*ready=*/false, cause.text);
        }
    }
    const Instant next = std::max(absence.due, quiet_until);
    if (!timer_.armed() || next < timer_.when()) env_.arm(timer_, next);
}

void Availability::report(int node, bool ready, const std::string& cause) {
    NodeStateEvent event{{}, context_.labels()[static_cast<std::size_t>(node)], ready, cause};
    event.duration = env_.event_now() - at(node).absence->began;
    context_.observations()->add({}, std::move(event));
}

}  // namespace quorumlock::detail
