// Reverts the swaps of failed adoptions in the background, until each node has answered or the key
// has expired. Rule P2. On the loop.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "lib/service/handles/lease.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

class Reverter final : private nodes::AnswerEvents {
  public:
    explicit Reverter(Context& context) : context_(context) {}

    /// Wherever the lease's token may be, `sender` replaces it until `expiry`.
    void revert(const Lease& lease, const Token& sender, Instant expiry);
    /// Asks the nodes that have failed again.
    void retry();
    /// Nothing is repeated after this.
    void close();

  private:
    struct Job {
        std::string resource;
        Token own, sender;
        Instant expiry, give_up_at;
        int node;
        bool open = false;
    };

    void send(std::uint32_t tag, Job& job);
    void on_answer(std::uint32_t tag, const nodes::Answer& answer) override;

    Context& context_;
    std::map<std::uint32_t, Job> jobs_;
    std::uint32_t last_tag_ = 0;
    env::TimerOf<&Reverter::retry> timer_{*this};
};

}  // namespace quorumlock::detail
