// A round that turns a writer's lease into a reader's. It is decided like an acquire, because the
// reader needs a fencing token of its own. Until then the lease has the writer's token, and this
// round is responsible for undoing the reader's. Rule C6.
#pragma once

#include <cstdint>

#include "lib/base/pool.h"
#include "lib/protocol/acquire.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

class Downgrade final : public Round {
  public:
    enum class Outcome : std::uint8_t {
        swapped,    ///< The listener calls commit().
        unchanged,  ///< Certainly no node has swapped.
        broken,     ///< Neither token may have a majority. The listener ends the hold.
        gone,       ///< Likewise, but a majority has said that it lacks the writer's token.
    };
    class Events {
      public:
        virtual void on_downgrade_decided(Downgrade& round, Outcome outcome) = 0;

      protected:
        ~Events() = default;
    };

    Downgrade(Voters& voters, Pool<Downgrade>& pool)
        : Round(voters, nodes::Step::swap), pool_(pool) {}
    /// May be decided within this call. In a stall, it waits for the replies until `grace_end`.
    void start(Nanos time_limit, Instant grace_end);
    /// Gives the lease the reader's token, and undoes the writer's. Without this call, the end of
    /// the round undoes the reader's.
    void commit();
    RoundReport report() { return Round::report(machine_.votes()); }

  private:
    NodeSet choose_nodes();
    void leave_out(int node, Cause why);
    void on_answer(std::uint32_t tag, const nodes::Answer& answer) override;
    void on_time_limit() override;
    bool waits_longer() override { return outlasts_stall(machine_.votes(), grace_end_); }
    void apply();
    void raise();
    void decide(Outcome outcome);
    void undo(const Token& token, NodeSet nodes);
    void end() override;

    friend class Rounds;
    Pool<Downgrade>& pool_;
    Events* events_ = nullptr;
    Token reader_;
    Instant grace_end_{};
    NodeSet may_have_swapped_;
    protocol::AcquireRound machine_;
};

}  // namespace quorumlock::detail
