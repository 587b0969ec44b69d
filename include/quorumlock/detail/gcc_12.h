// If a lambda or an aggregate is written inside a co_await expression, gcc 12 copies the bytes of
// its members, and then destroys both the originals and the copies.
#pragma once

#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
#define QUORUMLOCK_DESTROYS_TWICE

#include <new>
#include <stop_token>
#include <utility>

namespace quorumlock::detail {

#ifndef QUORUMLOCK_NO_MISTAKE_WARNINGS
[[gnu::noipa, gnu::warning("gcc 12 destroys the captures of a lambda twice if it is written inside "
                           "co_await. Give it a name, and pass that or std::ref() of it")]]
#endif
inline void
temporary_function() noexcept {
}

// A correct std::move() looks the same, so -Werror must not make this an error. Inline the caller
// too: otherwise the warning is dropped where this is a system header.
#pragma GCC diagnostic push
#pragma GCC diagnostic warning "-Wattribute-warning"
[[gnu::always_inline]] inline void warn_of_a_temporary() noexcept { temporary_function(); }
#pragma GCC diagnostic pop

/// A member of an aggregate. A copy of its bytes owns nothing.
class StopTokenField : public std::stop_token {
  public:
    StopTokenField(std::stop_token token = {}) noexcept : std::stop_token(std::move(token)) {}
    StopTokenField(const StopTokenField& other) noexcept : std::stop_token(other) {}
    StopTokenField& operator=(const StopTokenField& other) noexcept {
        std::stop_token::operator=(other);
        return *this;
    }
    ~StopTokenField() {
        if (self_ != this) new (static_cast<std::stop_token*>(this)) std::stop_token;
    }

  private:
    const void* self_ = this;
};

}  // namespace quorumlock::detail

#endif
