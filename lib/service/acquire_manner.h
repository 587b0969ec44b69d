// What the library itself chooses for an acquire, beside the caller's options.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <quorumlock/lock.h>

namespace quorumlock::detail {

class Lease;

/// The standbys of a job or an election wait for long by design.
enum class Purpose : std::uint8_t { lock, job, election };

/// Several keys that one attempt takes, all or none. Rule S2.
struct KeySet {
    /// Sorted and without the prefix. For permits, the loop chooses them for each attempt.
    std::vector<std::string> names;
    /// The locks of all names but the last, whose lock is the operation's result.
    std::vector<Lock> locks;

    // Of the open attempt. They belong to the loop.
    std::vector<Lease*> leases;
    std::size_t granted = 0;
};

struct AcquireManner {
    Purpose purpose = Purpose::lock;
    bool advises_wait = false;  ///< The user could have set `wait`, and has not.
    /// One attempt within `wait`, which fails if anybody waits for one of its names.
    bool probes = false;
    std::chrono::duration<std::uint8_t> pause{0};  ///< The seconds before the first attempt.
    /// The caller holds other locks meanwhile. So the wait ends as `cancelled` if the lock may be
    /// free for clients that reach other nodes (rule U7).
    bool gives_way = false;
    /// `wait` is what remains of the caller's deadline. Don't retry beyond it, even if it is 0.
    bool has_deadline = false;
    std::int16_t slots = 0;  ///< If not 0, the resource is the name of a semaphore.
    std::int16_t permits = 1;
    std::string semaphore{};  ///< That name. During an attempt, the resource is a slot.
    std::shared_ptr<KeySet> set{};

    /// Standbys need no order, so they stay out of the servers' line.
    bool in_order() const noexcept { return purpose == Purpose::lock; }
};

}  // namespace quorumlock::detail
