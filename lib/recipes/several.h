// How many names one acquire can have.
#pragma once

#include <cstddef>
#include <format>
#include <optional>
#include <string>

#include <quorumlock/error.h>

#include "lib/base/error_parts.h"

namespace quorumlock::detail {

/// nullopt: the number is valid.
inline std::optional<Error> check_name_count(std::size_t count) {
    if (count >= 1 && count <= 100) return std::nullopt;
    return wrong_argument("name", std::format("{} names; 1 .. 100 are possible", count));
}

}  // namespace quorumlock::detail
