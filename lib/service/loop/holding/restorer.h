// Puts the keys of held locks on nodes that may lack them, without waiting for a renewal. For each
// lock and node it sends an EXTEND for the validity that is left, and a REPAIR if the key is not
// there. It tries again until the key is there or the lock has ended. On the loop. Rules G5, G7.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include <quorumlock/node.h>
#include <quorumlock/token.h>

#include "lib/base/node_set.h"
#include "lib/env/env.h"
#include "lib/protocol/key_votes.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/rounds/leases.h"

namespace quorumlock::detail {

class Restorer final : private nodes::AnswerEvents {
  public:
    class Events {
      public:
        /// The only server has given the lock to another client, or may have.
        virtual void on_taken_over(Lease& lease) = 0;
        /// A key that was put back needs a round to become a vote.
        virtual void on_key_returned(Lease& lease) = 0;

      protected:
        ~Events() = default;
    };

    Restorer(Context& context, Leases& leases, Rounds& rounds);
    /// Call it before the first restore().
    void report_to(Events& events) noexcept { events_ = &events; }

    void restore(Lease& lease, NodeSet nodes);
    /// Like restore(), but it gives up if the node has another client's key.
    void check_owner(Lease& lease, int node);
    /// The node's server may have lost all keys.
    void restore_all(int node);
    /// The node is back. It may lack the keys of the locks that were extended without it.
    void restore_missed(int node);
    void close() { env_.disarm(timer_); }

  private:
    struct Job {
        /// Leases stay in their pool, so the token shows whether this is still the same lock.
        Lease* lease = nullptr;
        Token token{};
        int node = 0;
        nodes::Step step = nodes::Step::extend;
        Nanos pause{0};  ///< The pause before its last try.
        protocol::KeyVotes::Repair repair{};
        bool quarantined = false;  ///< The server may have been, at the last request.
        bool ends_at_refusal = false;
    };
    /// Each node has its own queue of jobs, so that a frozen node does not hold up the others.
    struct Lane {
        std::multimap<Instant, Job> waiting;
        std::size_t open = 0;
    };

    void send_due();
    void send(Job job);
    void on_answer(std::uint32_t tag, const nodes::Answer& answer) override;
    void on_extended(Job job, const nodes::Answer& answer);
    void on_repaired(Job job, NodeVote vote);
    void on_present(const Job& job);
    void restore_counter(Job job);
    void on_counter_restored(const Job& job, NodeVote vote);
    bool may_restore_alone(const Lease& lease) const;
    void accept(const Job& job);
    bool is_alone() const;
    void try_later(Job job);
    bool is_held(const Job& job) const;
    Lane& lane(int node) { return lanes_[static_cast<std::size_t>(node)]; }

    Context& context_;
    env::Env& env_;
    Leases& leases_;
    Rounds& rounds_;
    Events* events_ = nullptr;
    std::vector<Lane> lanes_;
    std::map<std::uint32_t, Job> open_;  ///< By tag.
    std::uint32_t last_tag_ = 0;
    env::TimerOf<&Restorer::send_due> timer_{*this};
};

}  // namespace quorumlock::detail
