// The names of a semaphore's places, which are ordinary locks. Rule S1.
#pragma once

#include <string>
#include <string_view>

namespace quorumlock::detail {

inline constexpr int kMaxSlots = 1000;

/// "{orders}:". With a hash tag, so that a cluster keeps all slots on one server.
inline void append_slot_stem(std::string& to, std::string_view name) {
    const bool tagged = name.find('{') != name.npos;
    to.append(tagged ? "" : "{").append(name).append(tagged ? ":" : "}:");
}

/// "{orders}:3"
inline std::string slot_name(std::string_view name, int slot) {
    std::string text;
    append_slot_stem(text, name);
    return text += std::to_string(slot);
}

}  // namespace quorumlock::detail
