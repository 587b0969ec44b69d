#include "tools/cli/servers/uris.h"

#include <set>
#include <utility>

#include "lib/nodes/node_uri.h"

namespace quorumlock::cli {
namespace {

/// Why the locks of this node cannot be listed. Empty if they can.
std::string why_not(const nodes::NodeUri& uri) {
    if (uri.is_dapr()) return "a Dapr sidecar does not say which locks it has";
    if (uri.kind == nodes::NodeUri::Kind::memory)
        return "locks in memory exist in one process only";
    return "";
}

}  // namespace

Result<std::vector<nodes::NodeUri>> parse_nodes(const std::vector<std::string>& texts) {
    if (texts.size() > limits::kMaxNodes) {
        return Error(Errc::invalid_argument,
                     std::to_string(texts.size()) + " nodes were given; at most 32 are possible");
    }
    std::vector<nodes::NodeUri> uris;
    for (std::size_t i = 0; i < texts.size(); ++i) {
        auto uri = nodes::parse_node_uri(texts, i);
        if (!uri) return std::move(uri).error();
        uris.push_back(std::move(*uri));
    }
    return uris;
}

Result<std::vector<nodes::NodeUri>> searchable_servers(const std::vector<std::string>& texts) {
    auto uris = parse_nodes(texts);
    if (!uris) return uris;
    std::set<std::string> seen;
    for (const nodes::NodeUri& uri : *uris) {
        if (const std::string why = why_not(uri); !why.empty()) {
            return Error(Errc::unsupported, uri.label + ": " + why);
        }
        if (const std::string id = uri.identity(); !id.empty() && !seen.insert(id).second) {
            return Error(Errc::duplicate_node, "the node " + uri.label + " was given twice");
        }
    }
    return uris;
}

Result<void> check_files_of(const std::vector<std::string>& texts) {
    for (const std::string& text : texts) {
        const auto uri = nodes::parse_node_uri(text);
        if (!uri) continue;
        if (auto error = nodes::check_secrets(*uri)) return *std::move(error);
        if (auto error = nodes::check_files(*uri)) return *std::move(error);
    }
    return {};
}

std::vector<std::string> warnings_about(const std::vector<std::string>& texts) {
    std::vector<std::string> warnings;
    for (const std::string& text : texts) {
        const auto uri = nodes::parse_node_uri(text);
        std::string warning = uri ? nodes::warning_about(*uri) : "";
        if (!warning.empty()) warnings.push_back(std::move(warning));
    }
    return warnings;
}

std::string socket_path_of(const std::string& text) {
    const auto uri = nodes::parse_node_uri(text);
    return uri ? uri->path : "";
}

}  // namespace quorumlock::cli
