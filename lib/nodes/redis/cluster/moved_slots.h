// How a cluster tells the service that only the subscriptions of some slots have ended. Rule W1.
//
// NodeEvents::on_wake() has no argument for that, and a released interface cannot get one. So its
// resource has one character for each slot, which makes it longer than any key.
#pragma once

#include <cstddef>
#include <string_view>

namespace quorumlock::nodes {

inline constexpr std::size_t kClusterSlots = 16384;
inline constexpr char kSlotStays = '-', kSlotMoved = 'm';

/// Returns the slot of a key. If there is a text between the first '{' and the next '}', only that
/// text counts.
int cluster_slot(std::string_view key) noexcept;

/// Returns false if the resource of this wake-up is a single key.
inline bool ends_subscriptions(std::string_view wake) noexcept {
    return wake.empty() || wake.size() == kClusterSlots;
}
/// Only if ends_subscriptions(wake).
inline bool ends_subscription_to(std::string_view wake, std::string_view key) noexcept {
    return wake.empty() || wake[static_cast<std::size_t>(cluster_slot(key))] == kSlotMoved;
}

}  // namespace quorumlock::nodes
