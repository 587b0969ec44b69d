// A round that puts a lease's token in the place of another one. It is decided like an extension by
// bare token. Rule P1.
#pragma once

#include <cstdint>

#include "lib/base/pool.h"
#include "lib/protocol/extend.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

class Swap final : public Round {
  public:
    class Events {
      public:
        virtual void on_swap_decided(Swap& round) = 0;

      protected:
        ~Events() = default;
    };

    Swap(Voters& voters, Pool<Swap>& pool) : Round(voters, nodes::Step::swap), pool_(pool) {}
    /// Asks whether a majority has `former`. Changes nothing.
    void check(const Token& former);
    /// Replaces `former`, for the lease's TTL. If that is the lease's own token, extends it.
    void replace(const Token& former);

    protocol::ExtendDecision decision() const noexcept { return machine_.decision(); }
    RoundReport report() { return Round::report(machine_.votes()); }
    /// The latest expiry of the former token that a node has reported.
    Instant former_expiry() const noexcept { return former_expiry_; }
    /// The largest fencing counter that a node has reported.
    std::int64_t counter() const noexcept { return counter_; }

  private:
    void start(const nodes::Ask& question);
    void on_answer(std::uint32_t tag, const nodes::Answer& answer) override;
    void on_time_limit() override;
    void apply(protocol::ExtendDecision decision);
    void end() override;

    friend class Rounds;
    Pool<Swap>& pool_;
    Events* events_ = nullptr;
    bool writes_ = false;
    Instant former_expiry_{};
    std::int64_t counter_ = 0;
    protocol::ExtendRound machine_;
};

}  // namespace quorumlock::detail
