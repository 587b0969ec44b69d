// The slots of a Redis Cluster: their hash tags, and the reply to CLUSTER SLOTS.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "lib/nodes/node_uri.h"
#include "lib/resp/reader.h"

namespace quorumlock::nodes {

inline constexpr std::size_t kClusterSlots = 16384;

/// Returns the slot of a key. If there is a text between the first '{' and the next '}', only that
/// text counts.
int cluster_slot(std::string_view key) noexcept;
/// Returns a hash tag, in braces, that belongs to this slot.
std::string tag_of_slot(std::size_t slot);

/// A range of slots that one primary has.
struct SlotRange {
    std::size_t first = 0, last = 0;
    HostAndPort owner;
    std::vector<HostAndPort> replicas{};
    std::string owner_id{};  ///< Its node id. Empty if a proxy leaves that out.
};
/// The command CLUSTER SLOTS, as RESP.
std::string slots_question();
/// Parses its reply, which `seed` has sent. Empty: the reply is something else.
std::vector<SlotRange> slot_ranges(const resp::Value& reply, const NodeUri& seed);
/// Each primary and replica once, in the order of the ranges.
std::vector<HostAndPort> members_in(const std::vector<SlotRange>& ranges);

}  // namespace quorumlock::nodes
