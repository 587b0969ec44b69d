// Files and environment files leave a line end after the values that programs read from them.
#pragma once

#include <string>
#include <string_view>

namespace quorumlock {

inline std::string without_line_end(std::string_view text) {
    return std::string(text.substr(0, text.find_last_not_of("\r\n") + 1));
}

}  // namespace quorumlock
