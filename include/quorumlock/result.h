// A value or an Error. The members are named as in std::expected, which libstdc++ 12 does not have.
//
//   Result<Lock> lock = locks.acquire("orders:42").get();
//   if (!lock) return report(lock.error());
//   use(lock->fence());
#pragma once

#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include <quorumlock/error.h>

namespace quorumlock {

namespace detail {
/// Print the caller's mistake to stderr and abort.
[[noreturn]] void stop_without_value(const Error& error) noexcept;
[[noreturn]] void stop(const std::string& mistake) noexcept;
}  // namespace detail

/// Holds either a T or an Error. If you ask for the one that it does not hold, the program prints
/// the error and aborts, in release builds too.
template <class T>
class [[nodiscard]] Result {
  public:
    using value_type = T;
    using error_type = Error;

    Result(T value) : value_(std::in_place, std::move(value)) {}
    Result(Error error) : error_(std::move(error)) {}

    bool has_value() const noexcept { return !error_; }
    /// The same as has_value(). A Result<bool> has no such conversion, because `if (result)` would
    /// be true for the value false. Write `result.has_value()` or `result.value()` there.
    explicit operator bool() const noexcept requires(!std::is_same_v<T, bool>) {
        return has_value();
    }

    T& value() & { return checked(); }
    const T& value() const& { return const_cast<Result*>(this)->checked(); }
    /// By value, so that `for (auto& x : f().value())` is safe.
    T value() && { return std::move(checked()); }
    T& operator*() & { return checked(); }
    const T& operator*() const& { return value(); }
    T operator*() && { return std::move(checked()); }
    T* operator->() { return &checked(); }
    const T* operator->() const { return &value(); }
    template <class U>
    T value_or(U&& other) && {
        return has_value() ? std::move(checked()) : static_cast<T>(std::forward<U>(other));
    }

    const Error& error() const& {
        if (has_value()) detail::stop("error() was called on a Result that holds a value");
        return *error_;
    }
    Error&& error() && {
        if (has_value()) detail::stop("error() was called on a Result that holds a value");
        return std::move(*error_);
    }

  private:
    T& checked() {
        if (!has_value()) detail::stop_without_value(*error_);
        return *value_;
    }
    // While the program exits, a thread may still reach a static LockService through its Result. A
    // destroyed variant would yield a null pointer then.
    std::optional<T> value_;
    std::optional<Error> error_;
};

/// Either success or an Error.
template <>
class [[nodiscard]] Result<void> {
  public:
    using value_type = void;
    using error_type = Error;

    Result() = default;
    Result(Error error) : error_(std::move(error)) {}

    bool has_value() const noexcept { return !error_; }
    explicit operator bool() const noexcept { return has_value(); }
    void value() const {
        if (!has_value()) detail::stop_without_value(*error_);
    }
    const Error& error() const& {
        if (has_value()) detail::stop("error() was called on a Result that holds a value");
        return *error_;
    }
    Error&& error() && {
        if (has_value()) detail::stop("error() was called on a Result that holds a value");
        return std::move(*error_);
    }

  private:
    std::optional<Error> error_;
};

}  // namespace quorumlock
