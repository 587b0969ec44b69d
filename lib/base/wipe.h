// Keeps a password or a private key out of freed memory.
#pragma once

#include <cstddef>
#include <string>

namespace quorumlock {

/// Overwrites the bytes, and leaves the string empty.
inline void wipe(std::string& secret) noexcept {
    // The compiler may drop ordinary writes to memory that is about to be freed.
    volatile char* const bytes = secret.data();
    for (std::size_t i = 0; i < secret.size(); ++i) bytes[i] = 0;
    secret.clear();
}

}  // namespace quorumlock
