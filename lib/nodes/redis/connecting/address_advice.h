// Advice for the error about an address that has never replied.
#pragma once

#include <algorithm>
#include <string>

#include "lib/base/phrases.h"
#include "lib/nodes/node_uri.h"

namespace quorumlock::nodes {

/// Empty if there is no particular advice.
inline std::string address_advice(const NodeUri& uri) {
    if (uri.by_sentinel() || uri.in_cluster) {
        const bool mapped = std::ranges::any_of(uri.map, [&uri](const AddressMapping& each) {
            return each.to.host == uri.host && (each.to.port == 0 || each.to.port == uri.port);
        });
        if (mapped) return phrase::kMapped;
        return std::string(uri.in_cluster ? "the cluster announces" : "the Sentinels announce") +
               " this address. " + phrase::kAddMap + uri.place() + "=HOST:PORT to the URI";
    }
    if (uri.port != 6379) return {};
    if (uri.host.ends_with(".redis.cache.windows.net"))
        return "Azure Cache for Redis " + std::string(phrase::kWantsOtherPort) + " 6380";
    if (uri.host.ends_with(".redis.azure.net"))
        return "Azure Managed Redis " + std::string(phrase::kWantsOtherPort) + " 10000";
    return {};
}

}  // namespace quorumlock::nodes
