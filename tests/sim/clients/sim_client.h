// A simulated user of the lock service. It makes random calls: acquires locks, waits, extends,
// releases, cancels, drops handles, closes the service, and pauses in between. It uses only the
// public interface, in events of its process.
#pragma once

#include <functional>
#include <optional>
#include <stop_token>

#include <quorumlock/named_locks.h>

#include "tests/sim/checkers/bounds.h"
#include "tests/sim/checkers/judge.h"
#include "tests/sim/clients/sim_service.h"

namespace quorumlock::sim {

/// How often a client without a callback checks whether its operation is done.
inline constexpr Time kLook = kMilli;

/// An upper bound for the time that any clock here shows: none is a quarter too fast.
constexpr Nanos by_any_clock(Time time) { return Nanos(time + time / 4); }

class SimClient {
  public:
    SimClient(SimService& service, Judge& judge, Bounds& bounds, const Plan& plan, int index);
    ~SimClient();

    void start();
    /// Starts no more operations, and releases what it holds.
    void stop();
    /// Nothing is under way, and nothing is held.
    bool idle() const noexcept;
    /// The process has died, so the client does nothing more.
    void die();
    /// Destroys what the client held. Call this only when its process is dead.
    void bury();
    int index() const noexcept { return index_; }
    SimService& service() noexcept { return service_; }
    bool asks_without_pause() const noexcept { return service_.options().retry_delay == Nanos(0); }

    /// Releases the lock of acquire_for_sure().
    void release_last() {
        if (lock_) release();
    }
    /// An acquire at the end of a run. It waits up to `wait`, or asks once if that is 0. `done`
    /// gets whether the lock was granted.
    void acquire_for_sure(int resource, Nanos ttl, Nanos wait, bool fence,
                          std::function<void(bool)> done);

  private:
    enum class Will : std::uint8_t { think, give_up, collect, use };
    enum class Taking : std::uint8_t { callback, stop, drop, poll };
    using StopCallback = std::stop_callback<std::function<void()>>;

    /// A callback that does nothing if the process has died meanwhile.
    template <class F>
    auto guarded(F f) {
        return [this, f = std::move(f)](auto result) mutable {
            if (!dead_) f(std::move(result));
        };
    }

    void step();
    void later(Time pause, Will then);
    void begin_something();
    void acquire();
    void took(Operation<Lock> operation, Time longest);
    void on_acquired(Result<Lock> result);
    void ask_for_loss();
    void use();
    void hold_on();
    void extend();
    void let_go();
    void drop_lock(bool detached);
    void release();
    void release_by_token();

    // sim_client_calls.cpp
    void look_around();
    detail::Unawaited look_at_nodes();
    Attempt* somebodys() noexcept;
    void share(Attempt& attempt, bool released);
    Operation<void> use_token(Attempt* attempt, std::uint64_t way, Nanos ttl);
    void use_a_token();
    void acquire_by_name();
    void extend_by_name();
    void release_by_name();
    void end_by_name();
    void block_in_vain();
    void ask_too_much();
    void close_service();
    void close_in_a_crowd();
    void on_closed(const Result<void>& result);

    bool is_open() const noexcept { return service_.is_open() && !service_.closing(); }
    const std::string& name() const noexcept {
        return plan_.resources[static_cast<std::size_t>(resource_)];
    }
    void give_up_claim(Attempt::Claim claim);
    bool is_served(const Attempt& attempt) const noexcept;
    void forget_lock();
    void finish(const char* what, const Error* error);
    Watch* watch(const char* what, Nanos bound);
    /// Sets Watch::may_recheck_from of the current call.
    void allow_recheck() { watch_->may_recheck_from = process_.world().now(); }
    void call(const char* what, int resource);

    SimService& service_;
    SimProcess& process_;
    Judge& judge_;
    Bounds& bounds_;
    const Plan& plan_;
    const int index_;
    Random luck_;
    LockLabel label_;  ///< Of the last acquire.
    int left_;
    bool stopped_ = false;
    bool lingering_ = false;  ///< Its closed service still looks after running work.
    bool dead_ = false;
    Will will_ = Will::think;
    Taking taking_ = Taking::callback;

    int resource_ = 0;
    /// The deadline of a waiting acquire by the process's clock, else 0.
    std::int64_t deadline_ = 0;
    Time called_at_ = 0;
    bool fenced_ = false;
    Nanos ttl_{0};
    Nanos longest_ttl_{0};
    std::uint64_t floor_ = 0;  ///< The largest fencing number granted when the acquire began.
    Nanos wait_{0};            ///< How long the client waits for the lock; 0: not at all.
    Renewal renewal_;
    int uses_ = 0;
    std::optional<std::stop_source> stop_;
    std::optional<Operation<Lock>> waiting_;
    Watch* watch_ = nullptr;
    std::optional<Lock> lock_;
    std::optional<NamedLocks> named_;
    Belief* belief_ = nullptr;
    Attempt* attempt_ = nullptr;  ///< The attempt that won `lock_`.
    LossWatch* loss_ = nullptr;
    std::optional<StopCallback> on_loss_;
    std::function<void(bool)> last_;
    MemberEvent<SimClient, &SimClient::step> step_{*this};
};

}  // namespace quorumlock::sim
