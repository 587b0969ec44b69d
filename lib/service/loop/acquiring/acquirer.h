// Takes an acquire from its start to a granted lease or an error: starts its attempts, undoes those
// that fail, and lets it wait in the queues. On the loop. Rules A8..A10, V2..V4.
#pragma once

#include <optional>

#include "lib/service/loop/acquiring/attempts.h"
#include "lib/service/loop/acquiring/lines.h"
#include "lib/service/loop/acquiring/wait_queues.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/operations.h"
#include "lib/service/loop/retry_queue.h"
#include "lib/service/loop/rounds/leases.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

class Acquirer final : private Attempt::Events, private WaitQueues::Events {
  public:
    class Events {
      public:
        /// The lock is granted. The listener completes the operation.
        virtual void on_granted(OperationState& operation, Lease& lease) = 0;
        /// Likewise for a key of its set that is not the last. Returns the handle.
        virtual Lock hold(const OperationState& operation, Lease& lease) = 0;

      protected:
        ~Events() = default;
    };

    Acquirer(Context& context, Operations& operations, Leases& leases, Rounds& rounds,
             RetryQueue& retries, Events& events);

    void start(OperationState& operation);
    /// Treats the lease as acquired. Its operation is an adoption, which has no queue.
    void on_adopted(Lease& lease) { on_acquired(lease); }
    /// Ends the acquire with this error, and undoes its attempt.
    void cancel(OperationState& operation, Error error);
    /// Takes the acquire out of its queue, if it is in one, and undoes the attempt for its set.
    void leave(OperationState& operation);
    /// The pause after split votes is over.
    void on_settled(OperationState& operation);
    /// See WaitQueues.
    void on_wait_ends(OperationState& operation) { queues_.on_wait_ends(operation); }
    void on_change(int node, std::string_view resource);
    void on_unsubscribed(int node, const nodes::KeyFilter& keys);
    void on_free(Lease& lease, NodeSet refused, bool released) {
        queues_.on_free(lease, refused, released);
    }
    /// Leaves all lines. Call it after all acquires have ended.
    void close() { queues_.close(); }
    bool is_leaving() const noexcept { return lines_.is_leaving(); }

  private:
    friend class Invariants;

    void begin_attempt(OperationState& operation, int first, bool by_handoff) override;
    void on_progress(OperationState& operation, Attempts::Progress progress);
    bool meets_waiters(const OperationState& operation);
    void win(OperationState& operation);
    void fail(OperationState& operation, Error error) override;
    void on_acquired(Lease& lease) override;
    void on_not_acquired(Attempt& attempt) override;
    void on_stalled(Lease& lease) override;
    void on_first_failed(Lease& lease, int node, const nodes::Answer& answer) override;
    void on_try_failed(Attempt& attempt);
    bool is_outdated(const Error& error) const;
    void report_to_queue(Attempt& attempt);
    std::optional<Nanos> settle(Attempt& attempt);
    bool lost_connections(Attempt& attempt) const;
    bool has_first_connections();
    bool can_await_nodes(const OperationState& operation) const;
    bool needs_late_nodes(Attempt& attempt) const;
    Error error_of(Attempt& attempt, bool waited);
    std::optional<Nanos> quorum_in() const;

    Context& context_;
    env::Env& env_;
    const Settings& settings_;
    Operations& operations_;
    Leases& leases_;
    Rounds& rounds_;
    RetryQueue& retries_;
    Events& events_;
    Lines lines_;
    WaitQueues queues_;
    Attempts attempts_;
    bool all_settled_ = false;
    bool warned_of_foreign_key_ = false;
};

}  // namespace quorumlock::detail
