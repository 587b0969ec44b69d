// Advice for the error about an address that has never replied.
#pragma once

#include <algorithm>
#include <format>
#include <string_view>

#include "lib/base/cause_parts.h"
#include "lib/nodes/node_uri.h"

namespace quorumlock::nodes {

/// Adds nothing if there is no particular advice.
inline void add_address_advice(CauseParts& parts, const NodeUri& uri) {
    const auto add = [&parts](AddressDoubt doubt, std::string_view remark) {
        parts.address = doubt;
        parts.append(std::format("; {}", remark));
    };
    if (uri.by_sentinel() || uri.in_cluster) {
        const bool mapped = std::ranges::any_of(uri.map, [&uri](const AddressMapping& each) {
            return each.to.host == uri.host && (each.to.port == 0 || each.to.port == uri.port);
        });
        if (mapped) return add(AddressDoubt::mapped, "map= in the URI leads to this address");
        return add(AddressDoubt::announced,
                   std::format("{} this address. If you reach the server at another one, add "
                               "map={}=HOST:PORT to the URI",
                               uri.in_cluster ? "the cluster announces" : "the Sentinels announce",
                               uri.place()));
    }
    if (uri.port != 6379) return;
    if (uri.host.ends_with(".redis.cache.windows.net"))
        add(AddressDoubt::other_port,
            "Azure Cache for Redis usually wants rediss:// and port 6380");
    if (uri.host.ends_with(".redis.azure.net"))
        add(AddressDoubt::other_port, "Azure Managed Redis usually wants rediss:// and port 10000");
}

}  // namespace quorumlock::nodes
