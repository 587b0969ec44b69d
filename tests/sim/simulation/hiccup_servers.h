// The servers of a hiccup: how programs reach them, and what strikes them.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

class HiccupServers {
  public:
    enum class Route : std::uint8_t { three, proxy, address, name, list, sentinel, cluster };
    enum class Mishap : std::uint8_t {
        stall,
        disconnect,  ///< Connections break, and what was sent may arrive much later.
        silence,     ///< Packets are dropped, and no connection of that time works again.
        busy,
        restart,  ///< with its data
        // A replica takes over at the end.
        demotion,
        death,
        freeze,
    };

    static Plan draw_plan(std::uint64_t seed, Route route, int processes);
    HiccupServers(Drill& drill, Route route);

    Mishap mishap() const noexcept { return mishap_; }
    /// The server accepts connections and replies during the outage.
    bool is_healthy(int server) const;
    /// When a service must have a connection under way that can work, after an outage from `begin`
    /// to `end`.
    Time noticed_by(Time begin, Time end) const;
    /// For how long the servers grant no new locks after their return.
    Time quarantine() const;
    /// Replaces the mishap that was drawn. Call it before strike().
    void choose(Mishap mishap) {
        mishap_ = mishap;
        struck_ = {0};
    }
    /// Turns a stall into a proxy that accepts connections, and never answers those of that time.
    void swallow_in_stall() { swallows_ = mishap_ == Mishap::stall; }
    /// How long a proxy may hold a connection back after the server's return.
    Time held_by_proxy() const;
    /// A stall swallows them, or a frozen server's address moves. To a client, that looks like a
    /// stall that goes on.
    bool swallows_connections() const {
        return swallows_ || (mishap_ == Mishap::freeze && route_ == Route::address);
    }
    void strike();
    void restore();

  private:
    SimRedisState& state(int server) { return drill_.server(server).redis().state; }
    void name_primary(int primary, int replica);
    void strike(int server);
    void restore(int server);
    void block(int server, int blocked);
    void replicate();
    void promote();

    Drill& drill_;
    const Route route_;
    Mishap mishap_ = Mishap::stall;
    bool swallows_ = false;
    std::vector<int> struck_{0};
    std::set<std::string> keys_;
};

}  // namespace quorumlock::sim
