#include "lib/service/loop/closing/unconfirmed.h"

#include <algorithm>
#include <format>
#include <map>
#include <set>
#include <utility>

#include "lib/base/text.h"
#include "lib/nodes/named_undos.h"
#include "lib/protocol/quorum.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

namespace {

/// The locks whose keys may stay on so many nodes that no majority is free. Empty if the nodes
/// don't name any.
std::string unconfirmed_names(const Context& context) {
    constexpr int kMaxNames = 20;
    std::map<std::string, int> nodes_by_key;
    for (const auto& node : context.nodes()) {
        std::set<std::string> keys;
        if (auto* const named = dynamic_cast<nodes::NamedUndos*>(node.get()))
            named->add_undo_keys(keys);
        for (const std::string& key : keys) ++nodes_by_key[key];
    }
    const int spare = context.node_count() - protocol::quorum(context.node_count());
    const std::size_t prefix = context.settings().options.prefix.size();
    std::string text;
    int count = 0;
    for (const auto& [key, nodes] : nodes_by_key) {
        if (nodes <= spare || ++count > kMaxNames) continue;
        text += std::format("{}\"{}\"", count == 1 ? "" : ", ",
                            printable(key.substr(std::min(prefix, key.size()))));
    }
    return count > kMaxNames ? std::format("{} and {} more", text, count - kMaxNames) : text;
}

}  // namespace

NodeReport unconfirmed_report(const nodes::NodeStatus& status, std::string label,
                              std::size_t count) {
    std::string text = std::format("releases not confirmed: {}", count);
    if (!status.ready && !status.cause.text.empty()) text.append("; ").append(status.cause.text);
    return {std::move(label), NodeVote::unknown, std::move(text)};
}

Error unconfirmed_error(const Context& context, std::string lead, std::vector<NodeReport> reports) {
    const std::string names = unconfirmed_names(context);
    lead += names.empty() ? ", so some locks may stay until they expire"
                          : ", so these locks may stay until they expire: " + names;
    return {Errc::timed_out, std::move(lead), std::move(reports)};
}

}  // namespace quorumlock::detail
