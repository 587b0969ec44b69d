// The network between client processes and servers: addresses, the time that messages take, and
// blocked paths.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "tests/sim/world/random.h"
#include "tests/sim/world/sim_link.h"

namespace quorumlock::sim {

/// The path between a process and a server. Each array has an element for each direction.
struct Path {
    Time base = 0;                   ///< The shortest time that a message takes.
    Time jitter = 0;                 ///< The longest additional time.
    std::array<int, 2> blocked{};    ///< Active faults that block the direction.
    std::array<Time, 2> extra{};     ///< Fault: the longest time added to that.
    std::array<int, 2> trickling{};  ///< Active faults that split messages into small pieces.
    Random luck{0};
};

/// Settings for a whole run.
struct NetworkTraits {
    /// The most bytes of a connection that its receiver has not read.
    std::size_t window = 64 * 1024;
    bool small_reads = false;  ///< The client reads a few bytes at a time.
    Time first_retransmit = 200 * kMilli;
    Time longest_retransmit = kSecond;
};

class Network {
  public:
    Network(World& world, std::uint64_t seed, int processes, int servers, NetworkTraits traits);
    ~Network();

    World& world() noexcept { return world_; }
    const NetworkTraits& traits() const noexcept { return traits_; }
    Path& path(int process, int server) noexcept {
        return paths_[static_cast<std::size_t>(process * servers_ + server)];
    }

    /// `server`: null if nobody has the address. `unresponsive`: then a connection is not even
    /// refused.
    void add_address(std::string address, std::uint16_t port, SimServer* server, bool unresponsive);
    void add_path(std::string path, SimServer* server);
    /// Makes the connection behind a Stream of a process.
    Link& connect(SimProcess& process, const env::Endpoint& to, SimStream& stream);
    const std::vector<std::unique_ptr<Link>>& links() const noexcept { return links_; }

    /// Called when a process sends a server a command of a round.
    std::function<void(int process, int server)> on_round;
    void round_sent(Link& link);

    /// How long a message takes that is not part of a Link.
    Time way(int process, int server, Way way);

    // ---- for Link ----
    bool blocked(const Link& link, Way way);
    Time delay(Link& link, Way way);
    std::size_t piece_size(Link& link, Way way);
    Time trickle_gap(Link& link, Way way);
    std::size_t read_size(Link& link);
    std::size_t window() const noexcept { return traits_.window; }
    Time first_retransmit() const noexcept { return traits_.first_retransmit; }
    Time longest_retransmit() const noexcept { return traits_.longest_retransmit; }
    /// 1..size bytes.
    std::size_t part_of(std::size_t size) noexcept { return 1 + luck_.below(size); }
    bool chance(std::uint64_t some, std::uint64_t of) noexcept { return luck_.chance(some, of); }
    std::string& scratch() noexcept { return scratch_; }

  private:
    struct Address {
        std::string text;  ///< an address, or a unix socket's path
        std::uint16_t port;
        SimServer* server;
        bool unresponsive;
    };
    Path& path_of(Link& link) noexcept;

    World& world_;
    const NetworkTraits traits_;
    const int servers_;
    Random luck_;
    std::vector<Path> paths_;
    std::vector<Address> addresses_;
    std::vector<std::unique_ptr<Link>> links_;
    std::string scratch_;
    bool uses_tls_ = false;  ///< Then all servers do.
};

}  // namespace quorumlock::sim
