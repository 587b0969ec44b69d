// Recognises a cluster by the ids of its members in CLUSTER SLOTS. A learned address may pass to
// another cluster, which would grant the same locks again. Rule N15.
#pragma once

#include <algorithm>
#include <cstddef>
#include <set>
#include <string>

#include "lib/resp/reader.h"

namespace quorumlock::nodes {

class ClusterIds {
  public:
    ClusterIds() = default;
    /// `slots` is {{first, last, {host, port, id, ...}, ...}, ...}. Any other reply has no ids.
    explicit ClusterIds(const resp::Value& slots) {
        for (std::size_t i = 0; i < size_of(slots); ++i) {
            const resp::Value& range = slots.elements[i];
            for (std::size_t m = 2; m < size_of(range); ++m) {
                const resp::Value& member = range.elements[m];
                if (size_of(member) <= 2) continue;
                ids_.emplace(member.elements[2].text);
                if (m == 2) owners_.emplace(member.elements[2].text);
            }
        }
    }

    /// False if there is no map yet, or a proxy leaves the ids out.
    bool known() const noexcept { return !ids_.empty(); }
    /// Returns true if ids are known, and this reply to CLUSTER SLOTS has none of them.
    bool is_foreign(const resp::Value& slots) const {
        const ClusterIds other(slots);
        return known() && std::ranges::none_of(other.ids_, [this](const std::string& id) {
                   return ids_.contains(id);
               });
    }
    /// Returns true if each owner of slots in `other` is known as an owner.
    bool knows_all_owners(const ClusterIds& other) const {
        return std::ranges::includes(owners_, other.owners_);
    }
    bool is_owner(const std::string& id) const { return owners_.contains(id); }

  private:
    static std::size_t size_of(const resp::Value& value) noexcept {
        return value.type == resp::Type::array ? value.size : 0;
    }

    std::set<std::string> ids_;
    std::set<std::string> owners_;  ///< Without the replicas.
};

}  // namespace quorumlock::nodes
