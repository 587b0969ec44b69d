#include "lib/nodes/redis/counter_start.h"

#include <algorithm>

namespace quorumlock::nodes {

std::int64_t CounterStart::propose(std::uint64_t question, Instant now) {
    if (question != 0 && question == question_) return proposal_;
    question_ = question;
    Nanos latest{0};
    for (const ServerClock* clock : clocks_) {
        if (clock->is_reliable()) latest = std::max(latest, clock->to_server(now) + clock->lead());
    }
    const std::int64_t fresh = in_us(latest);
    // Proposals keep growing while the lead shrinks, but they follow a clock that was set back.
    const bool behind = fresh <= proposal_ && proposal_ - fresh < in_us(ServerClock::kMaxLead);
    return proposal_ = behind && fresh != 0 ? proposal_ + 1 : fresh;
}

}  // namespace quorumlock::nodes
