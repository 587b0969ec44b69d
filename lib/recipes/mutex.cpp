#include <quorumlock/mutex.h>

#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "lib/base/text.h"
#include "lib/recipes/lock_table.h"
#include "lib/recipes/timed_lock.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock {

namespace {

std::optional<pthread_key_t> thread_key;

/// The host's threads outlive a plug-in, and must not call its on_thread_exit() after dlclose().
[[gnu::destructor(102)]] void delete_thread_key() {
    if (thread_key && detail::ServiceRef::is_unloading()) ::pthread_key_delete(*thread_key);
}

}  // namespace

class Mutex::State : public std::enable_shared_from_this<State> {
  public:
    using LockPtr = detail::LockTable::LockPtr;
    enum class Outcome : std::uint8_t {
        locked,
        not_acquired,  ///< The servers have not granted the lock, or it was lost before its use.
        held_here,     ///< A thread has kept this object locked for the whole wait.
    };

    State(LockService& locks, std::string name, MutexOptions options, bool recursive)
        : locks_(locks),
          name_(std::move(name)),
          options_(options),
          recursive_(recursive),
          holds_(detail::ServiceRef(locks)) {}

    ~State() {
        static std::atomic<bool> warned{false};
        if (admits(/*shared=*/false) || warned.exchange(true)) return;
        detail::ServiceRef::warn(
            "the Mutex " + printable(name_) +
            " was destroyed while it was locked, which releases the lock; keep "
            "it until you have unlocked it");
    }

    /// The calling thread's lock, or null.
    LockPtr own_lock() { return holds_.find(caller()); }

    void lock_without_limit(bool shared) {
        if (own_lock() == nullptr) {
            const Locked* const blocking = blocking_twin(shared);
            const std::shared_ptr<State> twin = blocking ? blocking->state.lock() : nullptr;
            if (twin && &twin->locks_ == &locks_) throw LockException(twin_error());
        }
        while (lock(shared, limits::kMaxWait) != Outcome::locked) {
        }
    }

    bool try_lock(bool shared, Nanos wait, bool has_deadline) {
        if (wait > Nanos{0}) return lock_within(shared, wait);
        if (lock(shared, wait, has_deadline) == Outcome::locked) return true;
        check_not_spinning(shared);
        return false;
    }

    /// Returns false only when `time` is over.
    bool lock_within(bool shared, Nanos time) {
        const detail::ServiceRef& service = holds_.service();
        const Instant end = service.now() + time;
        for (Nanos left = time; left > Nanos{0}; left = end - service.now()) {
            const Outcome outcome =
                lock(shared, detail::timed_lock_wait(left), /*has_deadline=*/true);
            if (outcome != Outcome::not_acquired) return outcome == Outcome::locked;
        }
        return false;
    }

    Outcome lock(bool shared, Nanos wait, bool has_deadline = false) {
        if (own_lock() != nullptr)
            return lock_again(shared, wait) ? Outcome::locked : Outcome::held_here;
        const Instant start = BootClock::now();
        const AcquireOptions options{.ttl = options_.ttl,
                                     .wait = wait,
                                     .renew = {Nanos{0}, options_.max_hold},
                                     .shared = shared};
        Operation<Lock> acquiring = detail::ServiceRef(locks_).acquire(
            name_, options, /*stop=*/{}, {.has_deadline = has_deadline});
        if (recursive_ && wait == limits::kMaxWait) warn_if_stuck(acquiring, shared);
        Result<Lock> lock = detail::get_outside_callback(acquiring);
        if (!lock) {
            const Errc code = lock.error().code();
            if (code == Errc::contended || code == Errc::timed_out || code == Errc::expired)
                return Outcome::not_acquired;
            throw LockException(std::move(lock).error());
        }
        const Nanos left = wait - (BootClock::now() - start);
        // A local thread that has lost its lock may still be in its critical section, so wait for
        // it. This comes after the distributed lock, so that the servers decide whose turn it is.
        std::unique_lock guard(mutex_);
        const auto may_enter = [&] { return admits(shared); };
        if (!hold_ended_.wait_for(guard, left, may_enter)) return Outcome::held_here;
        if (!lock->held()) return Outcome::not_acquired;
        std::vector<Locked>& locked = this_thread().locked;
        locked.reserve(locked.size() + 1);
        enter(shared, std::make_shared<Lock>(*std::move(lock)));
        locked.push_back({weak_from_this()});
        return Outcome::locked;
    }

    void downgrade() {
        const LockPtr lock = own_lock();
        if (lock == nullptr)
            throw LockException(Error(Errc::not_held, "this thread has not locked " + name_));
        if (holds_.count(caller(), /*shared=*/false) > 1) {
            throw LockException(Error(Errc::invalid_argument,
                                      "only the outermost lock of " + name_ + " can downgrade it"));
        }
        if (auto done = lock->downgrade().get(); !done)
            throw LockException(std::move(done).error());
        if (reads()) return;
        const std::lock_guard guard(mutex_);
        enter(/*shared=*/true, /*acquired=*/nullptr);
        holds_.leave(caller(), /*shared=*/false);
        hold_ended_.notify_all();
    }

    void unlock() noexcept {
        using Effect = detail::HoldCount::Effect;
        const detail::LockTable::Left left = leave();
        if (left.effect == Effect::no_such_hold)
            detail::stop("the Mutex " + name_ + " was unlocked by a thread that has not locked it");
        if (left.effect != Effect::release) return;
        std::erase_if(this_thread().locked, [this](const Locked& each) {
            return each.state.expired() || each.state.lock().get() == this;
        });
        (void)detail::ServiceRef::release_for_block(*left.lock).get();
    }

  private:
    struct Locked {
        std::weak_ptr<State> state;
        bool has_blocked_a_try = false;
    };
    /// What one thread has done with all mutexes.
    struct Thread {
        std::vector<Locked> locked;
        std::weak_ptr<State> last_refused;
        int spins = 0;
    };
    static constexpr int kMaxSpins = 16;
    static constexpr Nanos kSuspiciousWait = std::chrono::seconds(10);
    static constexpr Nanos kPollForResult = std::chrono::milliseconds(100);

    /// Not thread_local: a guard that is static or thread_local would unlock after its destructor.
    static Thread& this_thread() {
        static const pthread_key_t key = [] {
            pthread_key_t made{};
            if (::pthread_key_create(&made, on_thread_exit) != 0) throw std::bad_alloc();
            return thread_key.emplace(made);
        }();
        if (void* const known = ::pthread_getspecific(key)) return *static_cast<Thread*>(known);
        auto thread = std::make_unique<Thread>();
        if (::pthread_setspecific(key, thread.get()) != 0) throw std::bad_alloc();
        return *thread.release();
    }

    /// Nobody else may unlock for this thread, and a new thread may get its id.
    static void on_thread_exit(void* data) {
        const std::unique_ptr<Thread> thread(static_cast<Thread*>(data));
        for (const Locked& each : thread->locked) {
            const std::shared_ptr<State> state = each.state.lock();
            if (!state || state->own_lock() == nullptr) continue;
            detail::ServiceRef::warn("a thread exited without unlocking the Mutex " +
                                     printable(state->name_) + ", so its lock is released");
            while (state->own_lock() != nullptr) state->leave();
        }
    }

    detail::LockTable::Holder caller() const noexcept {
        return {name_, detail::ServiceRef::thread_number()};
    }

    /// unlock() does not say which kind of hold ends, so all count as the outermost one's kind.
    bool reads() { return holds_.count(caller(), /*shared=*/true) > 0; }

    void enter(bool shared, const LockPtr& acquired) {
        if (auto entered = holds_.enter(caller(), shared, acquired); !entered)
            throw LockException(std::move(entered).error());
    }

    detail::LockTable::Left leave() noexcept {
        const std::lock_guard guard(mutex_);
        detail::LockTable::Left left = holds_.leave(caller(), reads());
        if (left.effect != detail::HoldCount::Effect::release) return left;
        ++ended_holds_;
        hold_ended_.notify_all();
        return left;
    }

    /// Returns a mutex with the same name that this thread has locked, and that would block this
    /// request. Null if there is none.
    Locked* blocking_twin(bool shared) const {
        for (Locked& each : this_thread().locked) {
            const std::shared_ptr<State> twin = each.state.lock();
            const LockPtr lock = twin && twin->name_ == name_ ? twin->own_lock() : nullptr;
            if (lock != nullptr && lock->held() && !(shared && twin->reads())) return &each;
        }
        return nullptr;
    }

    Error twin_error() const {
        return {Errc::would_deadlock, "this thread locks the name " + printable(name_) +
                                          " twice; lock each name only once"};
    }

    /// After a failed try, std::lock() unlocks everything, locks the mutex that failed, and tries
    /// the others. With one name twice that never ends. A single try must still return false.
    void check_not_spinning(bool shared) {
        Thread& thread = this_thread();
        Locked* const blocking = blocking_twin(shared);
        const std::shared_ptr<State> twin = blocking ? blocking->state.lock() : nullptr;
        const bool fresh = twin && !std::exchange(blocking->has_blocked_a_try, true);
        thread.spins = fresh && twin == thread.last_refused.lock() ? thread.spins + 1 : 0;
        thread.last_refused = weak_from_this();
        if (thread.spins < kMaxSpins) return;
        thread.spins = 0;
        if (twin.get() != this) throw LockException(twin_error());
        // With one object, this may also be a program's own check that it has locked.
        if (!warned_.exchange(true)) detail::ServiceRef::warn(twin_error().message());
    }

    bool admits(bool shared) { return holds_.has_room(name_, shared); }

    /// The holder may be waiting for this thread, in the belief that they share the lock. The
    /// acquire stays open meanwhile, so it keeps its place in the line.
    void warn_if_stuck(Operation<Lock>& acquiring, bool shared) {
        if (warned_ || detail::must_not_block(acquiring)) return;
        std::unique_lock guard(mutex_);
        const auto has_left = [&, before = ended_holds_] {
            return admits(shared) || ended_holds_ != before;
        };
        for (Nanos waited{0}; waited < kSuspiciousWait; waited += kPollForResult) {
            if (has_left() || acquiring.done()) return;
            if (hold_ended_.wait_for(guard, kPollForResult, has_left)) return;
        }
        if (warned_.exchange(true)) return;
        detail::ServiceRef::warn("still waiting for the RecursiveMutex " + printable(name_) +
                                 ", which another thread holds; if that thread waits for this "
                                 "one, neither can continue");
    }

    bool lock_again(bool shared, Nanos wait) {
        const Result<bool> allowed =
            recursive_ ? holds_.can_enter(caller(), shared)
                       : Error(Errc::would_deadlock,
                               "this thread has locked " + name_ +
                                   " already; coroutines and tasks that share a thread need a "
                                   "Lock each. Only for nested calls, use a RecursiveMutex");
        if (!allowed.has_value()) {
            if (allowed.error().code() == Errc::would_deadlock && wait == Nanos{0}) return false;
            throw LockException(allowed.error());
        }
        enter(reads(), /*acquired=*/nullptr);
        return true;
    }

    LockService& locks_;
    const std::string name_;
    const MutexOptions options_;
    const bool recursive_;
    std::atomic<bool> warned_ = false;
    std::condition_variable hold_ended_;
    std::mutex mutex_;  // guards the count, and a thread's first and last hold
    std::uint64_t ended_holds_ = 0;
    detail::LockTable holds_;
};

Mutex::Mutex(LockService& locks, std::string name, MutexOptions options)
    : Mutex(locks, std::move(name), options, /*recursive=*/false) {}

Mutex::Mutex(LockService& locks, std::string name, MutexOptions options, bool recursive)
    : state_(std::make_shared<State>(locks, std::move(name), options, recursive)) {}

Mutex::~Mutex() = default;

void Mutex::lock() { state_->lock_without_limit(/*shared=*/false); }
void Mutex::lock_shared() { state_->lock_without_limit(/*shared=*/true); }

bool Mutex::try_for(bool shared, Seconds wait) {
    const Seconds bounded =
        wait > Seconds(0) ? std::min<Seconds>(wait, limits::kMaxWait) : Seconds(0);
    return state_->try_lock(shared, std::min(std::chrono::ceil<Nanos>(bounded), limits::kMaxWait),
                            /*has_deadline=*/wait != Seconds(0));
}

void Mutex::unlock() noexcept { state_->unlock(); }
void Mutex::downgrade() { state_->downgrade(); }

bool Mutex::held() const {
    const State::LockPtr lock = state_->own_lock();
    return lock != nullptr && lock->held();
}

std::uint64_t Mutex::fence() const {
    const State::LockPtr lock = state_->own_lock();
    return lock != nullptr ? lock->fence() : 0;
}

std::stop_token Mutex::lost() const {
    if (const State::LockPtr lock = state_->own_lock()) return lock->lost();
    std::stop_source none;
    none.request_stop();
    return none.get_token();
}

}  // namespace quorumlock
