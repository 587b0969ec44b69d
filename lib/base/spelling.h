// How messages spell the names of options. Each language package has its own copy of the library,
// and chooses the spelling that its users type.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace quorumlock {

enum class Spelling : std::uint8_t { c, javascript, java, dotnet };

/// For all later messages of this process. Thread-safe.
void set_spelling(Spelling spelling) noexcept;
/// `option` is the name in C or C++, such as "max_ttl" or "renew.every".
std::string spelled(std::string_view option);

}  // namespace quorumlock
