// How long the nodes take to answer, and the time limit that follows from it. On the loop. Rules
// T5, T6 and D6.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <vector>

#include <quorumlock/time.h>

#include "lib/protocol/timing.h"
#include "lib/service/settings.h"

namespace quorumlock::detail {

class RoundTrips {
  public:
    RoundTrips(const Settings& settings, std::size_t nodes)
        : settings_(settings), trips_(nodes), latest_(nodes) {}

    /// Replaces what is known with the node's own measurement.
    void set(int node, Nanos trip) noexcept {
        trips_[static_cast<std::size_t>(node)] = latest_[static_cast<std::size_t>(node)] = trip;
    }
    /// The node has answered a question after this time.
    void add(int node, Nanos took) noexcept {
        Nanos& trip = trips_[static_cast<std::size_t>(node)];
        trip = trip == Nanos{0} ? took : trip + (took - trip) / 8;
        latest_[static_cast<std::size_t>(node)] = took;
    }
    Nanos of(int node) const noexcept { return trips_[static_cast<std::size_t>(node)]; }
    /// The round trip of the slowest node, because any node may be needed for a quorum.
    Nanos longest() const noexcept { return *std::max_element(trips_.begin(), trips_.end()); }
    /// A slow minority does not change it.
    Nanos median() const noexcept {
        std::array<Nanos, limits::kMaxNodes> sorted{};
        const auto middle = sorted.begin() + trips_.size() / 2;
        std::nth_element(sorted.begin(), middle, std::ranges::copy(trips_, sorted.begin()).out);
        return *middle;
    }

    /// The time limit of a question about a lock with this TTL. At most `left`.
    Nanos time_limit(Nanos ttl, Nanos left = Nanos::max()) const {
        const Nanos configured = settings_.options.node_timeout;
        const Nanos own =
            protocol::node_timeout(settings_.trusted(ttl), configured, left, longest());
        if (configured > Nanos{0}) return own;
        // Some kinds of node need longer: a Dapr sidecar takes seconds to report an error
        // (rule D6).
        return std::max(own, std::min(settings_.abilities.patience, left));
    }
    /// The time limit of an extension. It leaves enough validity to retry on a new connection,
    /// however long node_timeout is (rule T6).
    Nanos extension_limit(Nanos ttl, Nanos left) const {
        if (!settings_.abilities.repeats) return time_limit(ttl, left);
        const Nanos usual = protocol::node_timeout(settings_.trusted(ttl), {}, left, longest());
        const Nanos slow = std::min(2 * std::ranges::max(latest_), left * 3 / 4);
        return time_limit(ttl, std::max({usual, left / 8, slow}));
    }
    /// The most that slow replies can make of that limit.
    Nanos longest_time_limit(Nanos ttl) const {
        const Nanos configured = settings_.options.node_timeout;
        return protocol::node_timeout(settings_.trusted(ttl), configured, Nanos::max(), ttl);
    }

  private:
    const Settings& settings_;
    std::vector<Nanos> trips_;
    std::vector<Nanos> latest_;
};

}  // namespace quorumlock::detail
