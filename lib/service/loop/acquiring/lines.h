// The state that all LinePlace objects of a service share. It also routes each notification to its
// place. On the loop.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/node.h>

#include "lib/protocol/line_clock.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

class Rounds;

class Lines final : private nodes::AnswerEvents {
  public:
    class Member {
      public:
        virtual std::string_view key() const noexcept = 0;
        virtual void on_bell(int node, std::string_view bell) = 0;
        virtual void on_unsubscribed(int node) = 0;

      protected:
        ~Member() = default;
    };

    Lines(Context& its_context, const Rounds& rounds);

    /// The member must live as long as this object. Returns its number.
    std::size_t add(Member& member);
    /// Generates a fresh member name, so that a late notification for an earlier place is ignored.
    void name_member(std::string& name, std::size_t number, int permits, int slots);
    /// The key has changed on the node.
    void on_change(int node, std::string_view key);
    /// These keys may have changed on the node, which reports no further change of them.
    void on_unsubscribed(int node, const nodes::KeyFilter& keys);
    /// Opens the connections for notifications. That is put off until a caller has to wait
    /// (rule W1).
    void prepare_wake();

    /// The nodes that support lines. Empty if they are not a majority.
    NodeSet keepers() const noexcept { return keepers_; }
    /// A quorum can report changes.
    bool notifies() const noexcept;
    /// The backlogs have room only for the requests that locks depend on.
    bool congested() const noexcept;
    Nanos round_trip() const noexcept;
    /// How long a node may take to reply (rule T5).
    Nanos time_limit() const noexcept;

    /// Sends a request to leave to the keepers. `tracked`: those that track the member's bell.
    void leave(nodes::Ask ask, NodeSet tracked);
    bool is_leaving() const noexcept { return open_leaves_ > 0; }
    /// Looks for a line. Ask is_crowded() when a quorum has answered a later request.
    void peek(std::string_view key);
    /// Others were in this line a moment ago, so an attempt would only disturb them.
    bool is_crowded(std::string_view key) const noexcept;
    void note_crowded(std::string_view key) noexcept;

    Context& context;
    protocol::LineClock clock;

  private:
    struct Crowd {
        std::uint32_t hash = 0;
        Instant until{};
    };

    struct Peeks final : nodes::AnswerEvents {
        explicit Peeks(Lines& owner) : lines(owner) {}
        void on_answer(std::uint32_t hash, const nodes::Answer& answer) override {
            if (answer.vote == NodeVote::refused) lines.note(hash, /*crowded=*/true);
        }
        Lines& lines;
    };

    void on_answer(std::uint32_t hash, const nodes::Answer& answer) override;
    void note(std::uint32_t hash, bool crowded) noexcept;

    const Rounds& rounds_;
    Peeks peeks_{*this};
    NodeSet keepers_;
    std::vector<Member*> members_;
    std::size_t open_leaves_ = 0;
    bool wakes_prepared_ = false, met_crowd_ = false;
    std::array<Crowd, 64> crowds_{};  ///< The lines that recently had other waiters, by hash.
};

}  // namespace quorumlock::detail
