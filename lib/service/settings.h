// A service's checked options, and the checks of the arguments of single calls.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/node.h>
#include <quorumlock/options.h>
#include <quorumlock/result.h>

#include "lib/base/node_set.h"
#include "lib/protocol/call_limits.h"
#include "lib/protocol/new_names.h"
#include "lib/protocol/timing.h"

namespace quorumlock::env {
class Secrets;
}

namespace quorumlock::detail {

/// The label that turns the holders' notes off.
inline constexpr std::string_view kAnonymous = "anonymous";

struct Settings {
    ServiceOptions options;
    /// drift_factor in whole millionths, so that it is the same on every machine.
    std::uint32_t drift_ppm = 10'000;
    /// What the nodes can do together. `extend` and `inspect` need a quorum of nodes that can.
    /// `fence`, `marks`, `shared`, `any_name` and `repeats` need all nodes. `patience` is the
    /// longest of all.
    nodes::Abilities abilities{};
    NodeSet repairers{};                   ///< Nodes that can restore a lost key.
    NodeSet reporters{};                   ///< Nodes that report their late answers.
    std::string unable{};                  ///< The kind of a node that cannot extend or inspect.
    std::string process = "this process";  ///< In run records: "host7, pid 4711".
    bool names_process = false;            ///< Notes have `process`, because there is no label.
    protocol::CallLimits call_limits{};
    std::shared_ptr<env::Secrets> secrets{};  ///< Null if no node has a URI.

    /// Rule E8: how much of this TTL a holder trusts one round for. Nodes that cannot extend a lock
    /// cannot confirm it either.
    Nanos trusted(Nanos ttl) const noexcept {
        return abilities.extend ? std::min(ttl, options.max_ttl) : ttl;
    }
    protocol::Terms terms(Nanos ttl) const {
        return {trusted(ttl), drift_ppm, options.min_validity};
    }
};

/// Returns the checked options, or `invalid_argument` with the option and its bounds.
Result<Settings> check_options(const ServiceOptions& options);

inline Nanos default_fence_retention(const ServiceOptions& options) {
    return std::max(protocol::kDefaultRetention, options.max_ttl);
}

/// Adds what these nodes can do.
Settings with_nodes(Settings settings, const std::vector<std::unique_ptr<nodes::Node>>& nodes);

/// More than limits::kMaxWait means "forever".
inline Nanos bounded_wait(Nanos wait) noexcept {
    return wait > limits::kMaxWait ? limits::kMaxWait : wait;
}
inline Renewal bounded_renewal(Renewal renew) noexcept {
    if (renew.max_hold > limits::kMaxWait) renew.max_hold = Nanos{0};
    return renew;
}

/// These check the arguments of one call. nullopt: they are valid. Rules A1, T2, D1.
std::optional<Error> check_resource(std::string_view resource, const Settings& settings);
std::optional<Error> check_ttl(Nanos ttl);
/// For a lock that has this time left, and that no holder will confirm. Rule E9.
std::optional<Error> check_unattended(Nanos ttl, const ServiceOptions& options);
/// For a delayed release. Rule R8.
std::optional<Error> check_delay(Nanos delay, const Settings& settings);
std::optional<Error> check_extend(Nanos ttl, const Settings& settings);
std::optional<Error> check_inspect(const Settings& settings);
std::optional<Error> check_marks(const Settings& settings);
std::optional<Error> check_acquire(const AcquireOptions& options, const Settings& settings);

}  // namespace quorumlock::detail
