// Keeps other clients from the locks of running work while the process exits. The process may be
// gone at any moment, so the keys get the short TTL kExitGrace, which is renewed. On the loop.
// Rule R6.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "lib/service/loop/context.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

class ExitGrace final : private nodes::AnswerEvents {
  public:
    ExitGrace(Context& context, Rounds& rounds) : context_(context), rounds_(rounds) {}

    /// Releases the lock with a delay, and postpones the delay's end until end() or end_all().
    void begin(Lease& lease) {
        const NodeSet nodes = lease.keys.may_hold();
        lease.kept_until = std::max(lease.kept_until, context_.env().event_now() + kExitGrace);
        if (const auto token = rounds_.undo(lease)) kept_.push_back({&lease, *token, nodes});
        arm();
    }
    void end(const Lease& lease) {
        std::erase_if(kept_, [&](const Kept& each) { return each.lease == &lease; });
    }
    void end_all() {
        kept_.clear();
        context_.env().disarm(timer_);
    }
    bool keeps(const Lease& lease) const {
        return std::ranges::find(kept_, &lease, &Kept::lease) != kept_.end();
    }
    bool lasts() const noexcept { return !kept_.empty(); }

  private:
    struct Kept {
        const Lease* lease;
        Token token;
        NodeSet nodes;
    };

    void arm() { context_.env().arm(timer_, context_.env().event_now() + kExitGrace / 10); }
    void postpone() {
        for (const Kept& each : kept_) {
            const nodes::Ask ask{nodes::Step::extend, each.lease->resource(), &each.token,
                                 kExitGrace};
            each.nodes.each([&](int i) {
                if (!context_.node(i).has_long_backlog())
                    (void)context_.node(i).ask(ask, *this, /*tag=*/0);
            });
        }
        arm();
    }
    void on_answer(std::uint32_t /*tag*/, const nodes::Answer& /*answer*/) override {}

    Context& context_;
    Rounds& rounds_;
    std::vector<Kept> kept_;
    env::TimerOf<&ExitGrace::postpone> timer_{*this};
};

}  // namespace quorumlock::detail
