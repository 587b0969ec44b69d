// Counts the waiters of a lock or a semaphore, and its slots, from the answers to Step::survey.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/node.h>

#include "lib/protocol/quorum.h"
#include "lib/service/line_key.h"
#include "lib/service/slot_name.h"

namespace quorumlock::detail {

class Census {
  public:
    /// `resource` begins with `prefix`. `slots`: 0 for a lock.
    Census(std::string_view prefix, std::string_view resource, int slots)
        : key_(slots == 0 ? resource : prefix), taken_(static_cast<std::size_t>(slots)) {
        if (slots == 0) {
            make_line_key(line_, prefix, key_);
        } else {
            append_slot_stem(key_, resource.substr(prefix.size()));
            make_slots_line_key(line_, prefix, key_);
        }
    }

    /// It points into this object.
    nodes::Ask question() const {
        return {.step = nodes::Step::survey,
                .resource = key_,
                .note = line_,
                .slots = static_cast<int>(taken_.size())};
    }

    /// Returns false if the node has reported nothing.
    bool add(const nodes::Answer& answer, bool keeps_lines) {
        if (answer.vote != NodeVote::granted || answer.text.size() != taken_.size()) return false;
        if (keeps_lines && answer.value >= 0 && answer.value <= std::numeric_limits<int>::max())
            lengths_.push_back(static_cast<int>(answer.value));
        for (std::size_t slot = 0; slot < taken_.size(); ++slot) {
            if (answer.text[slot] != '0') ++taken_[slot];
        }
        return true;
    }

    void sum_up(Inspection& found) {
        const int needed = protocol::quorum(static_cast<int>(found.nodes.size()));
        // The median, because a node may have missed an entry or a departure.
        std::ranges::sort(lengths_);
        if (std::ssize(lengths_) >= needed) found.waiting = lengths_[lengths_.size() / 2];
        if (taken_.empty() || !found.check()) return;
        found.slots_in_use = static_cast<int>(
            std::ranges::count_if(taken_, [needed](int votes) { return votes >= needed; }));
    }

  private:
    std::string key_, line_;
    std::vector<std::uint8_t> taken_;  ///< By slot: on how many nodes.
    std::vector<int> lengths_;         ///< Of the line, on each node that has reported it.
};

}  // namespace quorumlock::detail
