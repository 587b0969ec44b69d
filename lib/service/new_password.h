// Passwords that a program gives to an open service.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <quorumlock/error.h>
#include <quorumlock/time.h>

#include "lib/base/error_parts.h"
#include "lib/base/line_end.h"

namespace quorumlock::detail {

/// The arguments of LockService::set_password().
struct NewPassword {
    std::string password;
    std::string node;  ///< Empty: all nodes.
};

/// A call of ServiceOptions::password_provider counts as failed after this time.
inline constexpr Nanos kProviderLimit = std::chrono::seconds(10);

inline std::optional<Error> check_password(std::string_view password) {
    constexpr std::size_t kMaxBytes = 16384;  // Redis takes no more before a login.
    if (!without_line_end(password).empty() && password.size() <= kMaxBytes) return std::nullopt;
    return wrong_argument("password", "password must have 1 .. 16384 bytes");
}

}  // namespace quorumlock::detail
