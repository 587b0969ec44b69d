#include "lib/env/user_call.h"

#include <utility>

#include "lib/env/caller_guard.h"

namespace quorumlock::env {

namespace {

thread_local UserCall* call_of_this_thread = nullptr;

}  // namespace

void UserCall::begin() {
    const std::lock_guard guard(mutex_);
    thread_ = std::this_thread::get_id();
    outer_ = std::exchange(call_of_this_thread, this);
}

bool UserCall::end() {
    const std::lock_guard guard(mutex_);
    thread_ = {};
    call_of_this_thread = outer_;
    changed_.notify_all();
    return std::exchange(abandoned_, false);
}

bool UserCall::wait(bool in_callback) {
    const CancellationDeferred deferred;
    std::unique_lock guard(mutex_);
    while (thread_ != std::thread::id() && thread_ != std::this_thread::get_id()) {
        if (in_callback && needs_callbacks_) {
            abandoned_ = true;
            return false;
        }
        changed_.wait(guard);
    }
    return true;
}

void UserCall::set_needs_callbacks(bool needs) {
    UserCall* const call = call_of_this_thread;
    if (call == nullptr) return;
    const std::lock_guard guard(call->mutex_);
    call->needs_callbacks_ = needs;
    call->changed_.notify_all();
}

}  // namespace quorumlock::env
