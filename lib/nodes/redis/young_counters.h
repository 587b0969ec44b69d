// Remembers the last fencing token of names that were acquired lately. While its counter is young,
// a name needs no proposal (rule F7), which saves both sides work. That gains 2 to 4 % with reused
// names and 32 locks in flight.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "lib/base/text.h"

namespace quorumlock::nodes {

/// It forgets names, and may confuse two. That costs a round trip at worst.
class YoungCounters {
  public:
    void note(std::string_view resource, std::int64_t number) noexcept {
        const std::uint64_t hash = stable_hash(resource);
        entries_[hash % entries_.size()] = {hash, number};
    }
    /// Returns true if the name's counter was seen above `floor`.
    bool is_above(std::string_view resource, std::int64_t floor) const noexcept {
        const std::uint64_t hash = stable_hash(resource);
        const Entry& entry = entries_[hash % entries_.size()];
        return entry.hash == hash && entry.number > floor;
    }

  private:
    struct Entry {
        std::uint64_t hash = 0;
        std::int64_t number = 0;
    };

    std::array<Entry, 509> entries_{};
};

}  // namespace quorumlock::nodes
