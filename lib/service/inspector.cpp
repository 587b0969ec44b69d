#include "lib/service/inspector.h"

#include <algorithm>
#include <map>

#include "lib/base/bounds.h"
#include "lib/service/core.h"
#include "lib/service/operation_state.h"

namespace quorumlock {

Result<void> Inspection::check() const {
    std::vector<NodeReport> unresponsive;
    for (const NodeInspection& node : nodes) {
        if (!node.answered) unresponsive.push_back({node.node, NodeVote::failed, node.cause});
    }
    const std::size_t replied = nodes.size() - unresponsive.size();
    if (replied > nodes.size() / 2) return {};
    return Error(Errc::no_quorum,
                 "no quorum: " + std::to_string(replied) + " of " + std::to_string(nodes.size()) +
                     " nodes answered",
                 std::move(unresponsive));
}

}  // namespace quorumlock

namespace quorumlock::detail {

/// The holder is the token on a majority of the nodes. Its remaining time ends when so many of its
/// keys have expired that it has no majority any more.
void sum_up(Inspection& found, const std::vector<std::optional<Holder>>& told) {
    std::map<std::string, std::vector<Nanos>> by_token;
    for (const NodeInspection& node : found.nodes) {
        if (!node.present) continue;
        by_token[node.token].push_back(node.remaining.value_or(Nanos::max()));
    }
    const auto most = std::max_element(
        by_token.begin(), by_token.end(),
        [](const auto& a, const auto& b) { return a.second.size() < b.second.size(); });
    if (most == by_token.end()) return;
    auto& left = most->second;
    found.votes = static_cast<int>(left.size());
    const int needed = protocol::quorum(static_cast<int>(found.nodes.size()));
    if (found.votes < needed) return;
    found.holder = most->first;
    for (std::size_t i = 0; i < told.size(); ++i) {
        // On some nodes, a repair may have restored the lock later.
        if (!told[i] || found.nodes[i].token != found.holder) continue;
        if (found.held_for && *found.held_for >= told[i]->held_for) continue;
        found.held_by = told[i]->who;
        found.held_for = told[i]->held_for;
    }
    std::sort(left.begin(), left.end());
    const Nanos end = left[static_cast<std::size_t>(found.votes - needed)];
    if (end != Nanos::max()) found.remaining = end;
}

Inspector::Inspector(Core& core, OperationState& operation)
    : Survey(core, operation, nodes::Step::inspect), told_(core.labels().size()) {
    for (const std::string& label : core.labels()) {
        NodeInspection& node = found_.nodes.emplace_back();
        node.node = label;
        node.cause = "no answer within the time limit";
    }
}

bool Inspector::hear(int index, const nodes::Answer& answer) {
    NodeInspection& node = found_.nodes[static_cast<std::size_t>(index)];
    node.fence = static_cast<std::uint64_t>(std::max<std::int64_t>(answer.counter, 0));
    switch (answer.outcome) {
        case nodes::Outcome::taken:
            node.answered = node.present = true;
            node.token = std::string(answer.text);
            told_[static_cast<std::size_t>(index)] =
                read_holder_note(answer.note, core_.env().wall_now());
            if (answer.value >= 0)
                node.remaining = clamped<std::chrono::milliseconds>(answer.value);
            node.cause.clear();
            break;
        case nodes::Outcome::absent:
            node.answered = true;
            node.cause.clear();
            break;
        default:
            node.cause = answer.cause != nullptr ? answer.cause->text : "no reason given";
    }
    return false;
}

void Inspector::conclude() {
    sum_up(found_, told_);
    core_.complete(operation_, Result<Inspection>(std::move(found_)));
}

}  // namespace quorumlock::detail
