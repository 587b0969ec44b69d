// An operation that is completed by code in the headers, not by the service: see execute_async().
#pragma once

#include <utility>

#include <quorumlock/operation.h>

namespace quorumlock::detail {

/// Makes an operation of the same service as `sibling`, so that it calls back on the same thread.
OperationState& new_open_operation(OperationState& sibling);
/// True on the thread that has to continue so that the operation can complete.
bool must_not_block(const OperationState& state) noexcept;
template <class T>
bool must_not_block(Operation<T>& operation) noexcept {
    return must_not_block(*handle_of(operation));
}
/// get(), for a lock whose release will block too. In a callback it fails even if the lock has
/// already arrived, so that the mistake shows every time.
template <class T>
Result<T> get_outside_callback(Operation<T>& acquiring) {
    const bool in_callback = handle_of(acquiring) != nullptr && must_not_block(acquiring);
    Result<T> lock = acquiring.get();
    if (lock && in_callback) return would_deadlock_error();
    return lock;
}
/// Completes it after put(). Once. Any thread.
void complete_open_operation(OperationState& state);

/// The side that completes the operation. Call complete() once, except if an exception destroys the
/// Operation as well.
template <class T>
class OpenOperation {
  public:
    template <class U>
    explicit OpenOperation(Operation<U>& sibling)
        : state_(&new_open_operation(*handle_of(sibling))) {}
    OpenOperation(OpenOperation&& other) noexcept : state_(std::exchange(other.state_, nullptr)) {}
    ~OpenOperation() {
        if (state_ != nullptr) complete_open_operation(*state_);
    }

    /// The Operation for the caller. Call it once.
    Operation<T> handle() { return Operation<T>(state_); }
    void complete(Result<T> result) {
        put<T>(*state_, std::move(result));
        complete_open_operation(*std::exchange(state_, nullptr));
    }

  private:
    OperationState* state_;
};

}  // namespace quorumlock::detail
