#include "lib/nodes/redis/cluster/slot_ranges.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "lib/base/text.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

namespace {

std::uint16_t crc16(std::string_view text) noexcept {
    std::uint16_t crc = 0;
    for (const char c : text) {
        crc = static_cast<std::uint16_t>(crc ^ (static_cast<unsigned char>(c) << 8));
        for (int bit = 0; bit < 8; ++bit) {
            crc = static_cast<std::uint16_t>((crc & 0x8000) != 0 ? (crc << 1) ^ 0x1021 : crc << 1);
        }
    }
    return crc;
}

/// {host, port, ...} in the reply to CLUSTER SLOTS.
std::optional<HostAndPort> member_in(const resp::Value& member, const NodeUri& seed) {
    if (member.type != resp::Type::array || member.size < 2 ||
        member.elements[1].type != resp::Type::integer) {
        return std::nullopt;
    }
    // A server that does not know its own address leaves it out. It is the one that we asked.
    const std::string host(member.elements[0].text);
    return seed.reachable({host.empty() || host == "?" ? seed.host : host,
                           static_cast<std::uint16_t>(member.elements[1].integer)});
}

}  // namespace

int cluster_slot(std::string_view key) noexcept {
    return crc16(has_hash_tag(key) ? cut(cut(key, '{').after, '}').before : key) % kClusterSlots;
}

std::string tag_of_slot(std::size_t slot) {
    for (int i = 0;; ++i) {
        std::string tag = std::to_string(i);
        if (crc16(tag) % kClusterSlots == slot) return "{" + tag + "}";
    }
}

std::string slots_question() { return resp::command({"CLUSTER", "SLOTS"}); }

std::vector<SlotRange> slot_ranges(const resp::Value& reply, const NodeUri& seed) {
    using resp::Type;
    std::vector<SlotRange> ranges;
    if (reply.size > kClusterSlots) return {};
    for (std::size_t i = 0; reply.type == Type::array && i < reply.size; ++i) {
        const resp::Value& range = reply.elements[i];
        if (range.type != Type::array || range.size < 3) return {};
        const resp::Value* part = range.elements;
        const auto owner = member_in(part[2], seed);
        if (part[0].type != Type::integer || part[1].type != Type::integer || !owner ||
            part[0].integer < 0 || part[1].integer < part[0].integer ||
            part[1].integer >= static_cast<std::int64_t>(kClusterSlots)) {
            return {};
        }
        ranges.push_back({static_cast<std::size_t>(part[0].integer),
                          static_cast<std::size_t>(part[1].integer), *owner});
        if (part[2].size > 2) ranges.back().owner_id = part[2].elements[2].text;
        for (std::size_t r = 3; r < range.size; ++r) {
            if (const auto replica = member_in(part[r], seed))
                ranges.back().replicas.push_back(*replica);
        }
    }
    // No cluster has more members than slots, and each of them costs the client work.
    if (members_in(ranges).size() > kClusterSlots) return {};
    return ranges;
}

std::vector<HostAndPort> members_in(const std::vector<SlotRange>& ranges) {
    std::vector<HostAndPort> places;
    std::set<std::pair<std::uint16_t, std::string_view>> known;
    const auto add = [&](const HostAndPort& place) {
        if (known.insert({place.port, place.host}).second) places.push_back(place);
    };
    for (const SlotRange& range : ranges) {
        add(range.owner);
        for (const HostAndPort& replica : range.replicas) add(replica);
    }
    return places;
}

}  // namespace quorumlock::nodes
