// The part of task.h that is not a template.
#include <quorumlock/task.h>

#include "lib/env/caller_guard.h"
#include "lib/env/driver.h"
#include "lib/env/user_call.h"

namespace quorumlock::detail {

void start_and_drive(const std::function<void()>& start, const std::function<bool()>& done,
                     const std::function<void()>& wait) {
    {
        // The task begins on this thread, and a coroutine catches the unwinding of a cancellation.
        const env::CancellationDeferred deferred;
        env::start_and_drive(start, done);
    }
    if (done()) return;
    const env::UserCall::NeedsCallbacks waiting;
    wait();
}

}  // namespace quorumlock::detail
