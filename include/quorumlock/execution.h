// The result of NamedLocks::execute().
//
//   auto run = locks.execute("orders:42", [] { return ship_order(); });
//   if (!run) return fail(run.error());                 // the servers did not reply
//   if (!run->ran()) return log("somebody else ships it");
//   if (!run->held()) log("the lock was lost while it was shipped");
//   use(run->value());                                  // what ship_order() returned
#pragma once

#include <exception>
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include <quorumlock/result.h>

namespace quorumlock {

/// Says whether a function f ran under the lock, and what it returned. T is the type that f
/// returns, without reference and const. Not thread-safe.
///
/// If f did not run and you never ask ran() or held(), a warning goes to stderr, once per process.
/// The same holds for an error of execute() that you never look at.
template <class T = void>
class [[nodiscard]] Execution {
  public:
    using value_type = std::conditional_t<std::is_void_v<T>, std::monostate, T>;

    /// f did not run.
    Execution() = default;

    /// Returns true if f was called. False: somebody else held the lock.
    bool ran() const noexcept {
        skipped_.clear();
        return ran_;
    }
    explicit operator bool() const noexcept { return ran(); }
    /// Returns true if the lock was still held when f returned or threw. False: it had expired, was
    /// lost or was released, so another holder may have been active at the same time.
    bool held() const noexcept { return ran() && held_; }

    /// Returns what f returned. If f threw, throws that exception. If f did not run, prints the
    /// mistake and aborts.
    value_type& value() & { return checked(); }
    value_type&& value() && { return std::move(checked()); }
    const value_type& value() const& { return const_cast<Execution*>(this)->checked(); }
    value_type& operator*() & { return checked(); }
    value_type&& operator*() && { return std::move(checked()); }
    const value_type& operator*() const& { return value(); }
    value_type* operator->() { return &checked(); }
    const value_type* operator->() const { return &value(); }

    /// Returns the exception that f threw. Only needed in then(): get() and co_await throw it.
    const std::exception_ptr& exception() const noexcept { return exception_; }

  private:
    friend struct detail::ExecutionAccess;
    value_type& checked() {
        if (exception_) std::rethrow_exception(exception_);
        if (!value_)
            detail::stop("the value of an Execution was used, but its function did not run");
        return *value_;
    }

    bool ran_ = false;
    bool held_ = false;
    std::optional<value_type> value_;
    std::exception_ptr exception_;
    detail::SkipNotice skipped_;
};

}  // namespace quorumlock
