// Rule (l): fencing numbers.
//
// - An absent counter starts at the server's clock, or ahead of it. Otherwise a counter never goes
//   down (rules F1 to F3, F7). It expires only after the clock has passed it (rule F4). A plain
//   SET may start it below the clock, but never below a counter that has expired (rule F9).
// - At each grant, the counters of a majority have reached its number (rules F1, F2).
// - No two grants of a resource have the same number, and a grant that was requested after another
//   was returned has a larger one (rules F1, F2). A number is excused only if a server that has
//   lost a counter gives it again because of a clock: its own had not passed that number, or is too
//   far off to start a counter (rule F5). Every other number is still checked.
// - Numbers follow the order of holding: a holder that excludes all others has a larger number than
//   all before it. This is not required of a grant that excuses two holders.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <quorumlock/lock.h>

#include "tests/sim/checkers/ledger.h"
#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

class Fences {
  public:
    Fences(const Ledger& ledger, Verdict& verdict);

    /// The largest number of this resource that was returned to any client.
    std::uint64_t highest(int resource) const noexcept;
    /// A client got the lock. `floor`: the highest() when it asked.
    void granted(const SimProcess& process, const Lock& lock, int resource, std::uint64_t floor);
    void check_reached(const Lock& lock) const;

    /// A server is about to execute this command.
    void read(const std::vector<std::string_view>& words) noexcept;
    void key_set(SimServer& server, std::string_view key, std::string_view value,
                 WallMicros expires);
    void key_loaded(SimServer& server, std::string_view key, std::string_view value);
    void key_gone(SimServer& server, std::string_view key, bool expired);

    /// Returns true if a clock explains why this number may be too small.
    bool excuses(std::uint64_t number) const { return excused_.contains(number); }

  private:
    struct Counter {
        bool there = false;
        /// Set while the first number is unchecked: the script that has created the counter at this
        /// time may still replace or delete it.
        std::optional<WallMicros> created_at{};
        bool by_plain_set = false;
        std::int64_t value = 0, most = 0;
        std::int64_t expired = 0;  ///< The value of the last one that expired.
        WallMicros expired_at = 0;
        std::int64_t lost = 0;       ///< The largest number that the server has forgotten.
        WallMicros least_since = 0;  ///< The earliest reading of its clock since then.
    };
    void note_number(SimServer& server, Counter& counter, std::int64_t number);
    void check_start(Counter& counter, int node, int resource);

    const Plan& plan_;
    Verdict& verdict_;
    bool in_plain_set_ = false;
    bool in_restore_ = false;
    /// A counter's key -> its resource.
    std::map<std::string, int, std::less<>> keys_;
    std::map<std::pair<int, int>, Counter> counters_;            ///< By node and resource.
    std::vector<std::map<std::uint64_t, std::string>> granted_;  ///< By resource: number -> token.
    std::set<std::uint64_t> excused_;
    Time client_shift_ = 0;  ///< The most by which faults set a client's clock.
};

}  // namespace quorumlock::sim
