// What an acquire needs while it waits in this service. It belongs to the loop.
#pragma once

#include <chrono>
#include <cstdint>

#include <quorumlock/time.h>

#include "lib/base/list.h"

namespace quorumlock::detail {

class OperationState;
class Semaphore;
class WaitQueue;

/// The last try of a waiting acquire starts this long before its deadline, so that its answers
/// can still be in time.
inline constexpr Nanos kLastTry = std::chrono::milliseconds(10);

/// An operation's place in a queue.
class Waiter final : public ListHook<Waiter> {
  public:
    explicit Waiter(OperationState& o) noexcept : operation(o) {}
    OperationState& operation;
    WaitQueue* queue = nullptr;  ///< Null: it doesn't wait.
};

/// How far an acquire has got with finding the slots of a semaphore.
struct SlotSearch {
    Semaphore* semaphore = nullptr;
    std::uint64_t needs_survey = 0;  ///< The number of the first one that is recent enough.
    int slot = -1;                   ///< Of the open attempt. Less than 0: there is none.
    int refusals = 0;
    bool guesses = false;  ///< That attempt counts only if no other client waits.
    bool last_try = false;
};

}  // namespace quorumlock::detail
