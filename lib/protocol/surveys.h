// A survey asks the nodes which slots of a semaphore are taken. This tracks which survey is open,
// and whether the last result is still usable. Surveys are numbered from 1. No I/O. Rule S3.
#pragma once

#include <cstdint>

#include "lib/base/check.h"

namespace quorumlock::protocol {

class SurveyTracker {
  public:
    enum class Open : std::uint8_t {
        none,
        for_try,
        for_waiter,  ///< A key that was known to be taken stays so, unless a quorum lacks it.
        watch,       ///< Subscribes to the slots that a survey has found taken. It has no number.
    };

    Open open() const noexcept { return open_; }
    /// The number of the first survey that begins after this call.
    std::uint32_t next_number() const noexcept { return begun_ + 1; }
    bool has_ended(std::uint32_t number) const noexcept { return number <= ended_; }
    bool had_no_quorum() const noexcept { return last_ == Result::no_quorum; }
    bool may_watch() const noexcept { return last_ == Result::fresh; }
    /// The most permits that one of the line's first waiters wants.
    int first_permits() const noexcept { return first_permits_; }

    void on_begun(Open kind) noexcept {
        QL_CHECK(open_ == Open::none && kind != Open::none);
        open_ = kind;
        if (kind != Open::watch) ++begun_;
        if (last_ == Result::fresh) last_ = Result::used;
    }
    void on_ended(bool had_quorum, int permits) noexcept {
        QL_CHECK(open_ != Open::none);
        if (open_ != Open::watch) {
            ended_ = begun_;
            last_ = had_quorum ? Result::fresh : Result::no_quorum;
            first_permits_ = had_quorum ? permits : 0;
        }
        open_ = Open::none;
    }
    /// Clears had_no_quorum(), because the next survey may succeed.
    void forget_failure() noexcept {
        if (last_ == Result::no_quorum) last_ = Result::used;
    }
    bool operator==(const SurveyTracker&) const = default;

  private:
    enum class Result : std::uint8_t { used, fresh, no_quorum };

    Open open_ = Open::none;
    Result last_ = Result::used;
    std::uint32_t begun_ = 0, ended_ = 0;
    int first_permits_ = 0;
};

}  // namespace quorumlock::protocol
