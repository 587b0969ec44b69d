// What clients write into the mark of a server (rules G10 and G11).
//
// - A healthy server never gets a quarantine: a mark shows a loss only on a server that has
//   restarted or was promoted.
// - A server is rightly taken for new only if it has neither the mark of another process nor the
//   history of a promotion, by a service that has never used it before, and after its probation. A
//   caller with a short wait may go ahead. Nothing else excuses a lock that a guarded server has
//   lost. With several nodes, that must hold for all of them, and all must be young (rule G3).
#pragma once

#include <array>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "lib/protocol/server_mark.h"
#include "tests/sim/checkers/ledger.h"

namespace quorumlock::sim {

class Marks {
  public:
    Marks(World& world, Ledger& ledger, Verdict& verdict);

    bool is_mark(std::string_view key) const { return key == key_; }
    /// A service has sent a request for a vote, so it knows this server.
    void asked(Link& link);
    void restarted_or_promoted(int node);
    void written(SimServer& server, Link& link, std::string_view text);
    /// `text` is empty if the mark is gone.
    void replaced(int node, std::string_view text);

    bool is_on_probation(int node) const;
    /// Returns true if a service may take all servers for new now.
    bool all_seem_new();

  private:
    struct Host {
        std::optional<protocol::ServerMark> mark;
        Time changed = -1;  ///< When it last restarted or was promoted.
        // These three are about the time since then.
        bool has_shown_loss = false;
        Time probation_began = kNever;
        bool has_served = false;
        Time taken_for_new = -1;
    };
    bool is_former_client(Link& link, const Host& host) const;

    World& world_;
    Ledger& ledger_;
    Verdict& verdict_;
    const std::string key_;
    std::array<Host, kMostNodes> hosts_{};
    std::map<std::array<int, 3>, Time> first_asked_;  ///< By process, service and node.
};

}  // namespace quorumlock::sim
