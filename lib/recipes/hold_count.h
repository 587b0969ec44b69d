// How many times one owner has acquired a re-entrant lock, as a writer and as a reader. LockTable
// uses it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <quorumlock/lock.h>
#include <quorumlock/token.h>

#include "lib/base/text.h"

namespace quorumlock::detail {

class HoldCount {
  public:
    /// What must happen to the lock after one hold is removed.
    enum class Effect : std::uint8_t { no_such_hold, keep, downgrade, release };

    std::size_t of(bool shared) const noexcept { return shared ? reads_ : writes_; }
    std::size_t total() const noexcept { return reads_ + writes_; }

    /// Returns why the owner of `lock` cannot add a hold: `would_deadlock` or `lost`.
    std::optional<Error> refusal(const Lock& lock, bool shared) const {
        const bool reads = writes_ == 0 || Token::parse(lock.token()).value_or(Token{}).shared();
        const bool upgrades = reads && !shared;
        if (!upgrades && lock.held()) return std::nullopt;
        const std::string name = printable(std::string(lock.resource()));
        if (!upgrades) return Error(Errc::lost, "the lock on " + name + " was lost");
        return Error(Errc::would_deadlock,
                     "the caller has locked " + name + " as a reader, and cannot become a writer");
    }

    void add(bool shared) noexcept { ++(shared ? reads_ : writes_); }

    Effect remove(bool shared) noexcept {
        std::size_t& count = shared ? reads_ : writes_;
        if (count == 0) return Effect::no_such_hold;
        --count;
        if (total() == 0) return Effect::release;
        return !shared && writes_ == 0 ? Effect::downgrade : Effect::keep;
    }

  private:
    std::size_t writes_ = 0;
    std::size_t reads_ = 0;
};

}  // namespace quorumlock::detail
