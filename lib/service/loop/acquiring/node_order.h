// The order in which clients prefer the nodes for a resource. Competitors that agree on it don't
// keep splitting the votes. Rules W4 and V2.
#pragma once

#include <cstdint>
#include <string_view>

#include <quorumlock/node.h>

#include "lib/base/text.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

/// The node with the largest weight comes first. This is rendezvous hashing: every process finds
/// the same order for a resource, and different resources have different orders. `resource`: its
/// stable_hash().
inline std::uint64_t node_weight(std::uint64_t resource, const nodes::Node& node,
                                 int index) noexcept {
    const std::uint64_t identity = node.identity();
    const std::uint64_t number = identity != 0 ? identity : static_cast<std::uint64_t>(index) + 1;
    // The mixing function of SplitMix64.
    std::uint64_t mixed = resource ^ (number * 0x9e3779b97f4a7c15ULL);
    mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9ULL;
    mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111ebULL;
    return mixed ^ (mixed >> 31);
}

/// Returns the first of these nodes that is ready, or less than 0.
inline int first_node(const Context& context, std::string_view resource, NodeSet among) {
    int best = -1;
    std::uint64_t most = 0;
    among.each([&](int i) {
        const std::uint64_t its = node_weight(stable_hash(resource), context.node(i), i);
        if (!context.node(i).ready() || (best >= 0 && its <= most)) return;
        best = i;
        most = its;
    });
    return best;
}

}  // namespace quorumlock::detail
