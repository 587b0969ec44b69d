// A service warns only of its first loss of each kind. So a loss that the program handles does not
// hide one of which it learns in no other way.
#pragma once

#include <cstdint>
#include <utility>

#include <quorumlock/observer.h>

namespace quorumlock::detail {

enum class LossKind : std::uint8_t {
    unnoticed,
    known,  ///< The result of a call shows it, or the program watches Lock::lost().
};

class FirstLosses {
  public:
    /// Returns true once for each kind.
    bool is_first(LossKind kind) noexcept {
        return !std::exchange(kind == LossKind::known ? had_known_ : had_unnoticed_, true);
    }
    /// A call has returned a loss that was found before it. The warning that was sent then becomes
    /// the one for a known loss, unless that is used too. So there are never more than two.
    void on_told() noexcept {
        if (!had_known_) std::swap(had_known_, had_unnoticed_);
    }

  private:
    bool had_known_ = false;
    bool had_unnoticed_ = false;
};

/// Each HoldEvent that a service gives to its observer has this type.
struct HoldReport : HoldEvent {
    LossKind kind = LossKind::unnoticed;
    /// The service itself gave the lock up, because no majority had confirmed its downgrade.
    bool by_downgrade = false;
};

}  // namespace quorumlock::detail
