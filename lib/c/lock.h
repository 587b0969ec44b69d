// A lock of the C interface: one lock, or several that are held together.
#pragma once

#include <array>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

#include <quorumlock/c.h>
#include <quorumlock/lock.h>
#include <quorumlock/token.h>

#include "lib/c/loss_watches.h"
#include "lib/c/ticket.h"

namespace quorumlock::c {

/// The locks that a ql_lock owns. A handle for the lock of a job or a table owns none.
struct OwnLocks {
    std::vector<Lock> locks;
    LossWatches watches;
};

/// Lets the lock expire, without renewal or release.
void let_expire(Desk& desk, std::shared_ptr<Lock> lock);

}  // namespace quorumlock::c

struct ql_lock {
    /// `slots`: the locks may be slots of a semaphore.
    ql_lock(std::shared_ptr<quorumlock::c::OwnLocks> all, bool slots,
            std::shared_ptr<quorumlock::c::Desk> its_desk);
    /// A handle of a lock that belongs to `owner`, as do the watches.
    ql_lock(std::shared_ptr<void> owner, quorumlock::Lock& lock,
            quorumlock::c::LossWatches& its_watches, std::shared_ptr<quorumlock::c::Desk> its_desk);

    const std::shared_ptr<quorumlock::c::OwnLocks> own;  ///< Either this or `other_owner` is null.
    std::shared_ptr<void> other_owner;
    const std::span<quorumlock::Lock> locks;
    quorumlock::c::LossWatches& watches;
    const std::shared_ptr<quorumlock::c::Desk> desk;
    const bool has_slots = false;

    struct Texts {
        std::string resource;
        std::array<char, quorumlock::Token::kLength + 1> token{}, downgraded{};
    };
    const std::vector<Texts> texts;  ///< For each lock, as C strings.
    std::mutex handover_mutex;
    std::string handover;  ///< Set once, by ql_hand_over().
};
