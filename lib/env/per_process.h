// One object for the whole process, which is still there while the process exits.
#pragma once

#include <atomic>
#include <memory>

#include "lib/env/system.h"

namespace quorumlock::env {

/// The object is never destroyed. A forked child gets a new one, because a mutex in the parent's
/// object may have been locked during the fork.
template <class T>
class PerProcess {
  public:
    static T& get() {
        Made* known = current_.load();
        if (known != nullptr && !known->fork_guard.forked()) return known->object;
        auto made = std::make_unique<Made>();
        made->of_parent = known;
        return (current_.compare_exchange_strong(known, made.get()) ? made.release() : known)
            ->object;
    }
    /// Returns null if this process has not called get().
    static T* find() noexcept {
        Made* const known = current_.load();
        return known != nullptr && !known->fork_guard.forked() ? &known->object : nullptr;
    }

  private:
    struct Made {
        ForkGuard fork_guard;
        T object;
        Made* of_parent = nullptr;  ///< Keeps the parent's object reachable, for leak checkers.
    };
    static inline std::atomic<Made*> current_{nullptr};
};

}  // namespace quorumlock::env
