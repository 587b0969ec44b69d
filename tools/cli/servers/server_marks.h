// Reads and replaces the marks of one node's primaries, and asks the servers around them. All calls
// block, and `limit` bounds each of their steps. Rules G10 to G12.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/result.h>

#include "lib/base/text.h"
#include "lib/protocol/server_mark.h"
#include "tools/cli/servers/redis_facts.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {

class MarkedPrimary {
  public:
    /// The primary of the node `uri`, or all those of a cluster. Errors: no_quorum.
    static Result<std::vector<MarkedPrimary>> read_all(const std::string& uri,
                                                       const std::string& prefix, Nanos limit);

    const std::string& label() const noexcept;
    /// Only INFO, the mark and the clock are set.
    const nodes::RedisFacts& facts() const noexcept { return facts_; }

    /// Returns false if the server no longer has the mark of facts(). Errors: no_quorum.
    Result<bool> end_quarantine(const protocol::ServerMark& ended) const;
    /// In a cluster: the mark of the member that had its slots before, if that can be found.
    std::optional<protocol::ServerMark> read_former_mark() const;
    /// Its replicas, and the other endpoints of a list.
    std::vector<HostAndPort> peers() const;
    /// Asks another server for its INFO, with this one's login.
    nodes::RedisFacts ask_peer(const HostAndPort& place) const;

  private:
    MarkedPrimary(const nodes::NodeUri& uri, std::string prefix, Nanos limit);
    Result<void> read();
    /// Returns the text that the mark has afterwards.
    Result<std::string> swap(const std::string& stored, const std::string& wanted,
                             const std::string& memo = {}) const;

    std::shared_ptr<nodes::NodeUri> uri_;
    std::string prefix_;
    std::string id_, tag_;  ///< In a cluster.
    Nanos limit_;
    nodes::RedisFacts facts_;
};

/// Spares a server its probation. Call it only for a process that has no predecessor.
void end_probation(const std::string& uri, Nanos limit);

}  // namespace quorumlock::cli
