// Why a lock is held. A holder's note encodes the kind as leading zeros of its timestamp, which
// leave its value unchanged: "01766120000 host7, pid 4711" is a leader's note.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace quorumlock::detail {

/// The value is the number of zeros.
enum class HolderKind : std::uint8_t {
    worker,
    leader,
    kept,  ///< The holder has finished, and has left the lock on the servers for a while.
};

inline HolderKind kind_of_note(std::string_view note) noexcept {
    const std::size_t digit = note.find_first_not_of('0');
    if (digit >= note.size() || note[digit] == ' ') return HolderKind::worker;
    return static_cast<HolderKind>(std::min<std::size_t>(digit, 2));
}

}  // namespace quorumlock::detail
