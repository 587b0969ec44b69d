// The order of the nodes for a resource. Rules W4 and V2.
#pragma once

#include <cstdint>

#include <quorumlock/node.h>

namespace quorumlock::detail {

/// The node with the largest weight comes first. This is rendezvous hashing: every process finds
/// the same order for a resource, and different resources have different orders. `resource`: its
/// stable_hash().
inline std::uint64_t node_weight(std::uint64_t resource, const nodes::Node& node,
                                 int index) noexcept {
    const std::uint64_t identity = node.identity();
    const std::uint64_t number = identity != 0 ? identity : static_cast<std::uint64_t>(index) + 1;
    std::uint64_t mixed = resource ^ (number * 0x9e3779b97f4a7c15ULL);
    mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9ULL;
    mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111ebULL;
    return mixed ^ (mixed >> 31);
}

}  // namespace quorumlock::detail
