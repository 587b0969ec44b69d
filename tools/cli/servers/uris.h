// What the command needs to know about node URIs.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/result.h>

#include "lib/base/text.h"

namespace quorumlock::nodes {
struct NodeUri;
}

namespace quorumlock::cli {

/// Errors: invalid_argument.
Result<std::vector<nodes::NodeUri>> parse_nodes(const std::vector<std::string>& texts);
/// The same for servers whose keys can be searched. More errors: unsupported, duplicate_node.
Result<std::vector<nodes::NodeUri>> searchable_servers(const std::vector<std::string>& texts);
/// Turns each redis+auto:// URI whose endpoints are a cluster into that cluster's URI. It blocks
/// while it asks them, and `limit` bounds each step.
void find_clusters(std::vector<nodes::NodeUri>& uris, Nanos limit);

/// Checks the files and variables that the URIs name, so that nobody waits for a node that cannot
/// work. Leaves out URIs that are not valid. Errors: invalid_argument.
Result<void> check_files_of(const std::vector<std::string>& texts);
/// What is wrong with nodes that can be used anyway. Leaves out URIs that are not valid.
std::vector<std::string> warnings_about(const std::vector<std::string>& texts);
/// Empty unless the URI names a unix socket.
std::string socket_path_of(const std::string& text);

/// A URI with Sentinels or members of a cluster, to be printed with other hosts.
struct UriWithHosts {
    std::string before, after;  ///< The word PASSWORD stands for each password.
    std::vector<HostAndPort> hosts;

    /// Skips those that it has, and those for which a message has no room.
    void add(const std::vector<HostAndPort>& more);
    std::string text() const;
};
/// `uri` was parsed from `text`, and has seeds.
UriWithHosts uri_with_hosts(std::string_view text, const nodes::NodeUri& uri);

/// Looks only at the text, so the URI may have its password hidden, and need not be valid.
bool uses_tls(std::string_view uri);

}  // namespace quorumlock::cli
