// Random numbers: secret ones from the kernel, and fast ones that need no secrecy.
#pragma once

#include <array>
#include <bit>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <span>

#include "lib/env/os/os.h"

namespace quorumlock::env {

/// Cryptographic random bytes from the kernel, or from a test's `source`. Returns false if the
/// kernel refuses; don't use `out` then.
inline bool fill_random(std::span<std::uint8_t> out,
                        ssize_t (*source)(void*, std::size_t) = os::read_random) noexcept {
    while (!out.empty()) {
        const ssize_t got = source(out.data(), out.size());
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) return false;
        out = out.subspan(static_cast<std::size_t>(got));
    }
    return true;
}

/// xoshiro256** (Blackman, Vigna 2018).
class FastRandom {
  public:
    /// Replaces an all-zero seed, which would give only zeros.
    explicit FastRandom(const std::array<std::uint64_t, 4>& seed) noexcept : state_(seed) {
        if ((state_[0] | state_[1] | state_[2] | state_[3]) == 0) state_[0] = 1;
    }

    std::uint64_t next() noexcept {
        const std::uint64_t result = std::rotl(state_[1] * 5, 7) * 9;
        const std::uint64_t shifted = state_[1] << 17;
        state_[2] ^= state_[0];
        state_[3] ^= state_[1];
        state_[1] ^= state_[2];
        state_[0] ^= state_[3];
        state_[2] ^= shifted;
        state_[3] = std::rotl(state_[3], 45);
        return result;
    }

  private:
    std::array<std::uint64_t, 4> state_;
};

}  // namespace quorumlock::env
