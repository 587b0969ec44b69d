// An acquire of a new name without a script: SET for the lock, SET for its counter, and TIME. That
// costs the server a third of the script. Rule F9.
#pragma once

#include <cstdint>
#include <optional>

#include "lib/resp/reader.h"

namespace quorumlock::nodes {

/// Decides when to try it, and reads its three replies. One for each node.
class PlainAcquire {
  public:
    /// How many new names in a row it takes. A wrong guess costs a round trip.
    static constexpr int kStreak = 32;

    struct Result {
        bool locked = false;         ///< The first SET has taken the lock.
        bool may_be_locked = false;  ///< Or it may have.
        bool started = false;        ///< The second one has started the counter at the proposal.
        std::int64_t clock_us = 0;   ///< The server's clock afterwards. 0: not known.
    };

    /// An acquire has found its name new, or not.
    void note_name(bool is_new) noexcept { streak_ = is_new ? streak_ + 1 : 0; }
    bool has_streak(int needed) const noexcept { return streak_ >= needed; }

    /// Call it for each reply. Returns the result with the last one.
    std::optional<Result> on_reply(const resp::Value& reply);
    /// The connection has ended.
    void reset() noexcept { *this = {}; }

  private:
    std::int64_t streak_ = 0;
    int replies_ = 0;
    Result result_;
};

}  // namespace quorumlock::nodes
