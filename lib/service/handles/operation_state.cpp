#include "lib/service/handles/operation_state.h"

#include <quorumlock/detail/late_use.h>
#include <quorumlock/detail/open_operation.h>
#include <quorumlock/operation.h>

#include "lib/base/check.h"
#include "lib/env/stderr_writer.h"
#include "lib/env/user_call.h"
#include "lib/service/errors.h"
#include "lib/service/loop/survey.h"
#include "lib/service/marks.h"
#include "lib/service/new_password.h"

namespace quorumlock::detail {

OperationState::OperationState(OperationHome* service) : service_(service) {}
OperationState::~OperationState() = default;

OperationState& OperationState::make_done() {
    auto* operation = new OperationState(nullptr);
    operation->verb = Verb::custom;
    operation->end_at_once();
    return *operation;
}

OperationState& OperationState::make_sibling() {
    if (service_ != nullptr) return service_->new_custom_operation();
    auto* operation = new OperationState(service_);
    operation->begin(Verb::custom, nullptr);
    return *operation;
}

void OperationState::begin(Verb asked, std::shared_ptr<OperationHome> keep) {
    verb = asked;
    keep_ = std::move(keep);
    references_.store(2, std::memory_order_relaxed);
    cancel_asked_.store(false, std::memory_order_relaxed);
    signal_.reset();
    phase_.store(Phase::open, std::memory_order_relaxed);
}

void OperationState::end_at_once() {
    references_.store(1, std::memory_order_relaxed);
    phase_.store(Phase::done, std::memory_order_release);
}

void OperationState::drop_reference() {
    if (references_.fetch_sub(1, std::memory_order_acq_rel) != 1) return;
    if (service_ == nullptr) {
        delete this;
    } else {
        service_->recycle(*this);
    }
}

void OperationState::fail(Error error) {
    switch (traits_of(verb).yield) {
        case Yield::nothing:
            return complete<void>(std::move(error));
        case Yield::lock:
            return complete<Lock>(std::move(error));
        case Yield::inspection:
            return complete<Inspection>(std::move(error));
        case Yield::node_list:
            return complete<std::vector<NodeInfo>>(std::move(error));
    }
}

void OperationState::clear() {
    continuation_.reset();
    map_.reset();
    result_.emplace<std::monostate>();
    refused.reset();
    broken_by.reset();
    survey.reset();
    marks.reset();
    login.reset();
    renew = Renewal{};
    label = {};
    wait = Nanos{0};
    static_cast<AcquireManner&>(*this) = {};
    lease = nullptr;
    next_extension = nullptr;
    observed = nullptr;
    settlement.reset();
    failed.reset();
    attempts = 0;
    ends_block = by_handoff = lacked_votes = awaits_nodes = false;
}

bool OperationState::orphaned() const noexcept {
    return service_ != nullptr && service_->runner().forked();
}

bool OperationState::block() {
    if (done() || orphaned()) return true;
    if (service_ == nullptr) {
        signal_.wait();
        return true;
    }
    env::Runner& runner = service_->runner();
    if (verb == Verb::custom) {
        runner.take_back();
        const env::UserCall::NeedsCallbacks waiting;  // Recipes take their steps in callbacks.
        return done() || runner.wait(signal_);
    }
    runner.take_turns([this] { return done(); });
    return done() || runner.wait(signal_);
}

void OperationState::wait_for_loop() {
    service_->runner().take_back();
    signal_.wait();
}

bool OperationState::poll() const noexcept {
    if (done() || orphaned()) return true;
    if (service_ != nullptr) service_->runner().take_back();
    return false;
}

bool OperationState::must_not_block() const noexcept {
    return service_ != nullptr && service_->runner().on_callback_thread();
}

void OperationState::await_warning() const {
    if (service_ != nullptr && !orphaned()) service_->await_warning();
    env::await_usual_write();
}

void OperationState::map(Continuation f) {
    if (!map_) {
        map_ = std::move(f);
        return;
    }
    map_ = [first = std::move(map_), second = std::move(f)](OperationState& state) mutable {
        first(state);
        second(state);
    };
}

void OperationState::attach(Continuation continuation) {
    if (orphaned()) return continuation(*this);
    if (service_ != nullptr) service_->runner().expect_callback();
    continuation_ = std::move(continuation);
    Phase expected = Phase::open;
    if (!phase_.compare_exchange_strong(expected, Phase::continued, std::memory_order_acq_rel)) {
        QL_CHECK(expected == Phase::done);
        phase_.store(Phase::queued, std::memory_order_release);
        // The callback may run and drop the service before this thread has left the runner.
        const std::shared_ptr<OperationHome> keep = keep_;
        queue_callback();
    }
}

void OperationState::queue_callback() {
    if (service_ == nullptr) {  // there is no runner: call back in this thread
        call_back();
    } else {
        service_->runner().call_back(callback_task_);
    }
}

void OperationState::consumer_left() {
    if (orphaned()) return;  // it belongs to the parent, see Lock
    // Waits for a stop callback that is running now. The callback must take its reference before
    // ours is dropped. Otherwise it would cancel the next operation that uses this object.
    stop_.reset();
    map_.reset();
    const Phase before =
        advance([](Phase now) { return now < Phase::done ? Phase::left : Phase::gone; });
    if (before == Phase::open || before == Phase::continued) {
        if (verb == Verb::acquire) ask_to_cancel();
    } else {
        result_.emplace<std::monostate>();  // destroy the user's value here, not on the loop
    }
    // A queued callback will find no consumer, and drop the reference.
    if (before != Phase::queued) drop_reference();
}

void OperationState::finish() {
    if (orphaned()) return;  // The function of execute_async() has forked.
    const Phase before = advance([](Phase now) {
        if (now == Phase::open) return Phase::done;
        return now == Phase::continued ? Phase::queued : Phase::gone;
    });
    QL_CHECK(before < Phase::done);
    if (before == Phase::open) {
        return verb == Verb::custom ? wake_task_.run() : service_->runner().after_turn(wake_task_);
    }
    if (before == Phase::continued) queue_callback();
    if (before == Phase::left) result_.emplace<std::monostate>();
    drop_reference();
}

void OperationState::call_back() {
    Phase expected = Phase::queued;
    if (!phase_.compare_exchange_strong(expected, Phase::called, std::memory_order_acq_rel)) {
        return drop_reference();  // the coroutine that waited has been destroyed
    }
    // The continuation drops the consumer's reference, which may return this object to the pool. So
    // it must not be a member of this object.
    Continuation continuation = std::move(continuation_);
    continuation(*this);
}

void OperationState::watch_stop(const std::stop_token& stop) {
    if (stop.stop_possible() && service_ != nullptr) stop_.emplace(stop, RequestStop{this});
}

void OperationState::ask_to_cancel() {
    // The queued task has its own reference, because the operation may end before it runs.
    if (orphaned() || cancel_asked_.exchange(true, std::memory_order_acq_rel)) return;
    add_reference();
    service_->runner().run_in_loop(cancel_task_);
}

void OperationState::start() { service_->on_start(*this); }

void OperationState::cancel() {
    service_->on_cancel(*this);
    drop_reference();
}

void OperationState::on_timer() { service_->on_timer(*this); }

// ---- what the public Operation calls ----

bool is_done(const OperationState& state) noexcept { return state.poll(); }
bool block(OperationState& state) {
    if (!state.block()) return false;
    // The call may have caused a warning, and its result may make the program exit.
    if (!state.must_not_block()) state.await_warning();
    return true;
}
void attach(OperationState& state, Continuation f) { state.attach(std::move(f)); }

void drop(OperationState* state) noexcept {
    if (state != nullptr) state->consumer_left();
}

/// Rule T4: the caller may take a lock late, because its thread was busy or the process was
/// stopped.
template <class T>
Result<T> take_in_place(OperationState& state) {
    if (state.orphaned()) return forked_error();
    Result<T> result = state.take<T>();
    if constexpr (std::is_same_v<T, Lock>) {
        const bool is_double = result && result->resource().empty();
        if (result && !result->held() && !is_double) return ended_early_error(*result);
    }
    return result;
}
template Result<Lock> take_in_place(OperationState&);
template Result<void> take_in_place(OperationState&);
template Result<bool> take_in_place(OperationState&);
template Result<Inspection> take_in_place(OperationState&);
template Result<std::vector<NodeInfo>> take_in_place(OperationState&);
template Result<std::optional<Run>> take_in_place(OperationState&);

template <class T>
void put_in_place(OperationState& state, Result<T> result) {
    state.put(std::move(result));
}
template void put_in_place(OperationState&, Result<Lock>);
template void put_in_place(OperationState&, Result<void>);
template void put_in_place(OperationState&, Result<bool>);
template void put_in_place(OperationState&, Result<Inspection>);
template void put_in_place(OperationState&, Result<std::vector<NodeInfo>>);
template void put_in_place(OperationState&, Result<std::optional<Run>>);

Result<std::shared_ptr<void>> take_box(OperationState& state) {
    if (state.orphaned()) return forked_error();
    return state.take_box();
}
void put_box(OperationState& state, std::shared_ptr<void> box) { state.put_box(std::move(box)); }

OperationState* new_done_operation() { return &OperationState::make_done(); }
OperationState& new_open_operation(OperationState& sibling) { return sibling.make_sibling(); }
bool must_not_block(const OperationState& state) noexcept { return state.must_not_block(); }
void complete_open_operation(OperationState& state) { state.finish(); }
void map(OperationState& state, Continuation f) { state.map(std::move(f)); }

Error would_deadlock_error() {
    return {Errc::would_deadlock,
            "get() or sync_wait() on the thread that runs the service's callbacks would wait for "
            "itself; use then() or co_await there"};
}

Error no_result_error() {
    return {Errc::invalid_argument,
            "this Operation has no result to give: it was taken before, or the Operation was moved "
            "from"};
}

}  // namespace quorumlock::detail
