// Swaps that must eventually be executed, like undos: the revert of a failed adoption (rule P2),
// and a delayed release that too few nodes have confirmed (rule R8). Each is repeated in the
// background until its node has executed it. On the loop.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <quorumlock/node.h>
#include <quorumlock/options.h>

#include "lib/base/node_set.h"
#include "lib/env/env.h"
#include "lib/service/handles/lease.h"

namespace quorumlock::detail {

class Context;

class PendingSwaps final : private nodes::AnswerEvents {
  public:
    explicit PendingSwaps(const Context& context) : context_(context) {}

    /// Wherever the lease's token may be, `sender` replaces it until `expiry`.
    void revert(const Lease& lease, const Token& sender, Instant expiry);
    /// On these nodes, `kept` replaces the lease's token until `expiry`. A node that has not done
    /// that by then gets an undo. Without `kept`, it gets only the undo.
    void keep(const Lease& lease, NodeSet nodes, const std::optional<Token>& kept,
              std::string_view note, Instant expiry);
    /// The round of a delayed release begins or ends. Meanwhile its nodes count as pending.
    void on_round(NodeSet nodes, bool is_open);

    /// Asks the nodes that have failed again.
    void retry();
    /// Returns how many swaps this node has not confirmed.
    std::size_t pending(std::size_t node) const noexcept { return pending_[node]; }
    /// Nothing is repeated after this.
    void close();

  private:
    struct Job {
        std::string resource, note;
        Token from;
        std::optional<Token> to;
        Nanos ttl{0};  ///< A node may keep `from` for this long.
        Instant expiry, give_up_at;
        bool releases = false;  ///< Nobody holds the lock under either token.
        int node = 0;
        bool open = false;
    };
    using Jobs = std::map<std::uint32_t, Job>;

    void add(Job job, NodeSet nodes);
    void send(std::uint32_t tag, Job& job);
    void on_answer(std::uint32_t tag, const nodes::Answer& answer) override;
    Jobs::iterator finish(Jobs::iterator found);
    void arm();

    const Context& context_;
    Jobs jobs_;
    std::array<std::size_t, limits::kMaxNodes> pending_{};
    std::uint32_t last_tag_ = 0;
    env::TimerOf<&PendingSwaps::retry> timer_{*this};
};

}  // namespace quorumlock::detail
