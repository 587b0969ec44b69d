// A started operation: its arguments, who waits for it, and its result. Pooled by the service.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>
#include <variant>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/node.h>
#include <quorumlock/token.h>

#include "lib/base/list.h"
#include "lib/base/small_bytes.h"
#include "lib/env/env.h"
#include "lib/env/runner.h"
#include "lib/protocol/split.h"
#include "lib/service/acquire_manner.h"
#include "lib/service/closing.h"
#include "lib/service/failed_attempts.h"
#include "lib/service/handles/verb.h"
#include "lib/service/handles/waiter.h"
#include "lib/service/handles/witness.h"

namespace quorumlock::detail {

class Lease;
class OperationState;
class Survey;
struct HandedLock;
struct MarkExchange;
struct NewPassword;

/// What an operation needs from its service. ServiceState implements it.
class OperationHome {
  public:
    env::Runner& runner() const noexcept { return *runner_; }
    /// Any thread. Returns a new operation that its maker completes.
    virtual OperationState& new_custom_operation() = 0;
    /// Any thread. The last reference is gone.
    virtual void recycle(OperationState& operation) = 0;
    /// A blocking call is about to return.
    virtual void await_warning() = 0;
    // On the loop.
    virtual void on_start(OperationState& operation) = 0;
    virtual void on_cancel(OperationState& operation) = 0;
    virtual void on_timer(OperationState& operation) = 0;

    Witness* witness = nullptr;

  protected:
    explicit OperationHome(std::unique_ptr<env::Runner> runner) : runner_(std::move(runner)) {}
    ~OperationHome() = default;

    const std::unique_ptr<env::Runner> runner_;
};

class OperationState final : public ListHook<OperationState>,
                             public AcquireOptions,
                             public AcquireManner {
  public:
    /// `service`: null if it belongs to none.
    explicit OperationState(OperationHome* service);
    ~OperationState();

    /// Makes an operation that is done from the start and belongs to no service.
    static OperationState& make_done();
    /// Makes an open operation of the same service, if there is one. The caller puts its result and
    /// calls finish().
    OperationState& make_sibling();

    /// Starts an operation from the pool. The consumer and the loop have a reference each.
    void begin(Verb verb, std::shared_ptr<OperationHome> keep);
    /// Marks an operation from the pool as done. Call put() before anybody sees it.
    void end_at_once();
    void add_reference() noexcept { references_.fetch_add(1, std::memory_order_relaxed); }
    /// Dropping the last reference returns the operation to the pool.
    void drop_reference();

    // ---- consumer's side ----
    bool done() const noexcept { return phase_.load(std::memory_order_acquire) >= Phase::done; }
    /// Returns true in a forked child, where the operation never ends. Nothing may be locked there.
    bool orphaned() const noexcept;
    bool block();
    /// Blocks even on the callback thread. Only for what the loop does without callbacks.
    void wait_for_loop();
    /// Like done(), for a consumer that does not block.
    bool poll() const noexcept;
    bool must_not_block() const noexcept;
    /// Waits briefly for a warning that is on its way to the program or to stderr.
    void await_warning() const;
    void attach(Continuation continuation);
    /// Drops the consumer's reference. Also called if a waiting coroutine is destroyed.
    void consumer_left();
    void map(Continuation f);

    // ---- loop's side ----
    /// The result is set: notifies the consumer and drops the loop's reference. On the loop, or on
    /// any thread if the verb is `custom`.
    void finish();
    template <class T>
    void complete(Result<T> result) {
        result_.template emplace<Result<T>>(std::move(result));
        if (Witness* const its = witness()) its->on_completed(*this);
        finish();
    }
    template <class T>
    Result<T> take() {
        run_maps();
        return std::move(std::get<Result<T>>(result_));
    }
    template <class T>
    void put(Result<T> result) {
        result_.template emplace<Result<T>>(std::move(result));
        if (Witness* const its = witness()) its->on_converted(*this);
    }
    const auto& result() const noexcept { return result_; }
    std::shared_ptr<void> take_box() {
        run_maps();
        return std::move(std::get<std::shared_ptr<void>>(result_));
    }
    void put_box(std::shared_ptr<void> box) { result_ = std::move(box); }
    /// Cancels the operation when the caller's stop_token is stopped. Call it once, after
    /// everything else is set.
    void watch_stop(const std::stop_token& stop);
    void ask_to_cancel();

    // ---- the arguments: written before the start, then used only by the loop ----
    // The inherited options and manner are among them. Other verbs use `ttl` and `wait`.
    Closing closing;  ///< For Verb::close.
    SmallBytes resource;
    Token token;
    HandedLock* handed = nullptr;            ///< For Verb::adopt.
    std::shared_ptr<MarkExchange> marks;     ///< For Verb::marks.
    std::unique_ptr<NewPassword> login;      ///< For Verb::set_password.
    std::unique_ptr<std::string> broken_by;  ///< release_token: set if this breaks the lock.
    /// If set, the operation ends with this error at once.
    std::optional<Error> refused;
    /// An error replaces an earlier one.
    void refuse(std::optional<Error>&& error) {
        if (error) refused = std::move(error);
    }

    // ---- used only by the loop ----
    Lease* lease = nullptr;
    OperationState* next_extension = nullptr;
    std::unique_ptr<Survey> survey;
    Instant started{};
    union {
        Instant last_try{};  ///< For Verb::acquire.
        Instant held_since;  ///< For Verb::release_lock. max(): the hold had ended before.
        Instant called_at;   ///< An argument of Verb::close and Verb::release_token.
    };
    Instant deadline{};
    /// Has the resource's name, if the operation itself has none.
    const Lease* observed = nullptr;
    Waiter waiter{*this};
    std::unique_ptr<protocol::Settlement> settlement;  ///< Set after split votes (rule V2).
    std::unique_ptr<FailedAttempts> failed;
    FailedAttempts& failed_attempts() {
        if (!failed) failed = std::make_unique<FailedAttempts>();
        return *failed;
    }
    int attempts = 0;
    CallStage stage = CallStage::outside;
    bool ends_block = false;       ///< An argument of a release (rule R13).
    Flush flush = Flush::by_user;  ///< The argument of Verb::flush.
    bool by_handoff : 1 = false;
    bool lacked_votes : 1 = false;  ///< Its lock was still completing its votes when it was sent.
    bool after_idle : 1 = false;    ///< No node had voted for a while when the attempt began.
    bool lacked_nodes : 1 = false;  ///< A node was in its first connect when the attempt began.
    bool awaits_nodes : 1 = false;  ///< The try asks again when no node is (rule V5).
    Verb verb = Verb::acquire;      ///< An argument. Here it takes no room.
    Target target() const noexcept { return traits_of(verb).target; }
    env::Timer& timer() noexcept { return timer_; }
    env::Task& start_task() noexcept { return start_task_; }
    std::shared_ptr<OperationHome> take_keep() noexcept { return std::move(keep_); }
    void clear();
    /// Completes with an error, as a result of the verb's type.
    void fail(Error error);

  private:
    enum class Phase : std::uint8_t {
        open,
        continued,  ///< It has a continuation.
        left,       ///< The consumer is gone.
        // From here on, the result is set.
        done,
        queued,  ///< The callback is queued.
        called,  ///< The continuation has begun.
        gone,    ///< The consumer is gone.
    };
    struct RequestStop {
        OperationState* operation;
        void operator()() const noexcept { operation->ask_to_cancel(); }
    };
    struct WakeConsumer final : env::Task {
        explicit WakeConsumer(OperationState& owner) : operation(owner) {}
        void run() override {
            operation.signal_.set();
            operation.drop_reference();
        }
        OperationState& operation;
    };

    /// Changes the phase to next(phase). Returns the old phase.
    template <class F>
    Phase advance(F next) {
        Phase now = phase_.load(std::memory_order_acquire);
        while (!phase_.compare_exchange_weak(now, next(now), std::memory_order_acq_rel,
                                             std::memory_order_acquire)) {
        }
        return now;
    }
    Witness* witness() const noexcept { return service_ != nullptr ? service_->witness : nullptr; }
    void start();
    void cancel();
    void on_timer();
    void call_back();
    void queue_callback();
    void run_maps() {
        if (map_) std::exchange(map_, {})(*this);
    }

    OperationHome* const service_;  ///< Null: it has no loop and no pool.
    std::shared_ptr<OperationHome> keep_;
    std::atomic<Phase> phase_{Phase::open};
    std::atomic<bool> cancel_asked_{false};
    std::atomic<int> references_{0};
    env::Signal signal_;
    Continuation continuation_;
    Continuation map_;
    std::variant<std::monostate, Result<Lock>, Result<void>, Result<bool>, Result<Inspection>,
                 Result<std::vector<NodeInfo>>, Result<std::optional<Run>>, std::shared_ptr<void>>
        result_;
    std::optional<std::stop_callback<RequestStop>> stop_;
    env::TimerOf<&OperationState::on_timer> timer_{*this};
    env::TaskOf<&OperationState::start> start_task_{*this};
    env::TaskOf<&OperationState::cancel> cancel_task_{*this};
    WakeConsumer wake_task_{*this};
    env::TaskOf<&OperationState::call_back> callback_task_{*this};
};

}  // namespace quorumlock::detail
