// The faults between each process and each server, and since when there are none. Checkers expect
// more of a node that is in order.
#pragma once

#include <vector>

#include "tests/sim/checkers/ledger.h"
#include "tests/sim/world/sim_link.h"

namespace quorumlock::sim {

class SimProcess;

class Ways {
  public:
    Ways(World& world, const Plan& plan);

    /// A fault begins (+1) or ends (-1). What is under way by then has arrived at `until`.
    void trouble(int process, int node, int by, Time until);
    void on_handshake(Link& link);
    void on_probation(int node);
    /// A sidecar did not do what it was asked. Its client may now leave it alone for `pause`.
    void on_sidecar_trouble(const SimProcess& process, int node, Time pause);
    /// Since when the client must have sent the sidecar its pending requests. kNever: there is a
    /// fault.
    Time sidecar_asked_since(const SimProcess& process, int node);

    /// When the handshake of the newest connection was executed, or 0.
    Time handshake_at(int process, int node) const noexcept;
    /// Likewise of the first connection after this link, or of the newest if there is none.
    Time connected_after(int process, int node, std::uint32_t link) const noexcept;
    /// How long the client may wait for a dead address of the node's name after that handshake.
    Time waits_for_others(int process, int node) const noexcept;
    /// Since when there is no fault between them, and this service has a connection whose handshake
    /// is done. kNever: there is a fault or no connection.
    Time in_order_since(const SimProcess& process, int service, int node);
    /// Likewise for at least `needed` of the nodes.
    Time in_order_since(const SimProcess& process, int service, int node_count, int needed);

  private:
    struct Way {
        bool dead_address = false;  ///< The node's name has one.
        int troubles = 0;
        Time repaired = 0;
        /// When the sidecar has been asked at the latest.
        Time asked = 0;
        /// The newest connection whose handshake is done.
        Link* link = nullptr;
        Time handshake_at = 0;  ///< The time of that handshake.
        /// Each connection with a handshake, and its time.
        std::vector<std::pair<std::uint32_t, Time>> all;
    };
    Way& way(int process, int node) noexcept;

    World& world_;
    std::vector<Way> ways_;
};

}  // namespace quorumlock::sim
