// What is known about the nodes' servers, and what follows from it: a quarantine after a restart
// (rule G1), one vote for a server that was named twice (rule G2), and which clocks are trusted
// when a counter starts (rule F5). On the loop.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/error.h>
#include <quorumlock/node.h>

#include "lib/nodes/node_uri.h"
#include "lib/protocol/quarantine.h"
#include "lib/service/settings.h"

namespace quorumlock::detail {

/// Sets the options by which `nodes` guard against restarts.
void set_guard(nodes::NodeOptions& nodes, const Settings& settings);

class Servers {
  public:
    Servers(const Settings& settings, const std::vector<std::string>& labels);

    /// `wall`: this machine's wall clock.
    nodes::Admission on_handshake(int node, const nodes::ServerIdentity& identity, Instant now,
                                  Nanos wall);
    protocol::Quarantines& quarantines() noexcept { return quarantines_; }
    /// How to prevent the failure that has these reports, to be appended to its message. Empty
    /// unless quarantines after restarts or failovers are what keeps a majority from voting.
    /// `in_full`: it is for a report, and not for the error of a call.
    std::string restart_advice(const std::vector<NodeReport>& nodes, Instant now,
                               bool in_full = false) const;
    /// The service has made its first connections.
    void on_opened() noexcept { opened_ = true; }
    /// Nodes whose clock is more than 10 s off this machine's, but agrees with another server's.
    /// Also a single node.
    NodeSet trusted_clocks() const;
    /// The error if two nodes turned out to be the same server before the first round.
    const std::optional<Error>& duplicate() const noexcept { return duplicate_; }

  private:
    struct Known {
        std::string run_id;  ///< Of the server that has this node's vote.
        /// Its wall clock minus BootClock. So it does not matter if this machine's clock is set.
        std::optional<Nanos> clock;
    };

    const std::vector<std::string>& labels_;
    protocol::Quarantines quarantines_;
    std::vector<Known> known_;
    Nanos own_clock_{0};  ///< The same for this machine.
    std::optional<Error> duplicate_;
    bool opened_ = false;
};

}  // namespace quorumlock::detail
