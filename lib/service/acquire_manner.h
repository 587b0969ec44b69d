// What the library itself chooses for an acquire, beside the caller's options.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include <quorumlock/lock.h>

namespace quorumlock::detail {

/// The standbys of a job or an election wait for long by design.
enum class Purpose : std::uint8_t { lock, job, election };

struct AcquireManner {
    Purpose purpose = Purpose::lock;
    bool advises_wait = false;  ///< The user could have set `wait`, and has not.
    std::int16_t slots = 0;     ///< If not 0, the resource is the name of a semaphore.
    std::int16_t permits = 1;
    /// Gets the slots of all permits but the last, which is the result.
    std::shared_ptr<std::vector<Lock>> more_slots{};

    /// Standbys need no order, so they stay out of the servers' line.
    bool in_order() const noexcept { return purpose == Purpose::lock; }
};

}  // namespace quorumlock::detail
