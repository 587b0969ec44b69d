#include "lib/env/env.h"

#include "lib/base/check.h"
#include "lib/env/timer_queue.h"

namespace quorumlock::env {

Timer::~Timer() {
    if (queue_ != nullptr) queue_->remove(*this);
}

Task::~Task() { QL_CHECK(!queued); }

Instant Env::read_event_now() noexcept {
    event_now_known_ = has_events_;
    return event_now_ = now();
}

}  // namespace quorumlock::env
