// The rules of waiting, and the ways to break each of them that the model has to find. The rules:
//
// - A6: An attempt that ends is undone on every node that may have granted it. The undo follows the
//   ACQUIRE on the same connection.
// - W4: A waiter may ask one node before the others. Its time runs from that request, and a first
//   node that may have granted the lock is undone like any other.
// - G1: A node that has restarted is quarantined for a ttl. It gets no ACQUIRE.
//
// A release while others are in the queue (W5) is an attempt that ends and another that begins.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorumlock::model {

constexpr std::size_t kMostWaiters = 4;

struct WaitRules {
    std::uint8_t attempts = 2;
    std::uint8_t restarts = 0;  ///< For all nodes together.
    bool one_first = true;      ///< A waiter may ask one node first. If false, it asks all at once.
    /// Forgets undos that will find nothing. Without this the search is slower, and finds the same.
    bool forgets = true;

    bool undoes = true;                 // A6
    bool undo_follows_acquire = true;   // A6; if false, it may overtake its ACQUIRE
    bool counts_from_the_first = true;  // W4
    bool undoes_the_first = true;       // W4
    bool quarantines = true;            // G1
};

}  // namespace quorumlock::model
