// A distributed lock in the shape of the standard library's mutexes. It works with std::lock_guard,
// std::unique_lock, std::scoped_lock and std::shared_lock.
//
//   Mutex orders(locks, "orders");
//   std::scoped_lock guard(orders);
//   if (orders.held()) write_order(orders.fence());
#pragma once

#include <quorumlock/detail/standard.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include <quorumlock/lock_service.h>

namespace quorumlock {

struct MutexOptions {
    /// If your process dies, others get the lock after this time. See AcquireOptions::ttl.
    Nanos ttl = std::chrono::seconds(30);
    /// Renewal stops this long after the mutex was locked. See Renewal::max_hold.
    Nanos max_hold{0};
};

/// Excludes every thread and process that locks the same name. The lock is renewed until you unlock
/// it. Unlike a local mutex it can be lost, so check held() and send fence() with your writes.
///
/// Threads may share one object. Each must unlock what it has locked; otherwise the program prints
/// the mistake and aborts. The threads of one object exclude each other even after a loss. If a
/// thread exits without unlocking, its lock is released, with a warning.
///
/// The functions that lock throw a LockException for every error but `contended`, `timed_out` and
/// `expired`. After those three, lock() keeps waiting, and a try returns false when its time is
/// over. The code is `would_deadlock` if the thread has locked this name already, or is the
/// service's callback thread. The LockService must outlive the mutex, and must not be moved.
class Mutex {
  public:
    Mutex(LockService& locks, std::string name, MutexOptions options = {});
    Mutex(const Mutex&) = delete;
    Mutex& operator=(const Mutex&) = delete;
    ~Mutex();

    /// Waits until this thread has the lock, also while the servers are down.
    /// Throws `closed` if the service stops, so join your threads before LockService::shutdown().
    void lock();
    /// Returns false if somebody holds the lock, at once or after the given time. A timed call
    /// never gives up early, and may take 10 ms longer. Its false can also mean that the servers
    /// have not replied yet, so use try_lock() instead of a time near one round trip.
    ///
    /// In an outage, try_lock() and a wait of zero retry for ServiceOptions::outage_grace before
    /// they throw. Any other time is a deadline. If it has passed, the servers are asked once.
    [[nodiscard]] bool try_lock() { return try_for(/*shared=*/false, Seconds(0)); }
    template <class Rep, class Period>
    [[nodiscard]] bool try_lock_for(std::chrono::duration<Rep, Period> wait) {
        return try_for(/*shared=*/false, wait);
    }
    template <class Clock, class Duration>
    [[nodiscard]] bool try_lock_until(std::chrono::time_point<Clock, Duration> end) {
        return try_until(/*shared=*/false, end);
    }
    /// Releases the lock and waits for the servers' replies. If the servers are disconnected, it
    /// returns at once, and the release continues in the background.
    void unlock() noexcept;

    /// The same for a reader. See AcquireOptions::shared.
    void lock_shared();
    [[nodiscard]] bool try_lock_shared() { return try_for(/*shared=*/true, Seconds(0)); }
    template <class Rep, class Period>
    [[nodiscard]] bool try_lock_shared_for(std::chrono::duration<Rep, Period> wait) {
        return try_for(/*shared=*/true, wait);
    }
    template <class Clock, class Duration>
    [[nodiscard]] bool try_lock_shared_until(std::chrono::time_point<Clock, Duration> end) {
        return try_until(/*shared=*/true, end);
    }
    void unlock_shared() noexcept { unlock(); }
    /// Makes the calling writer a reader; see Lock::downgrade(). Unlock as before, also after a
    /// LockException. Throws `invalid_argument` in a nested lock, whose caller may still write.
    void downgrade();

    /// Returns true while the calling thread may act as the holder. See Lock::held().
    [[nodiscard]] bool held() const;
    /// Returns the fencing token of the calling thread's lock. 0 if it has not locked this object.
    std::uint64_t fence() const;
    /// Returns a token that is stopped when the calling thread's lock is lost. You may pass it to
    /// other threads. It is stopped already if the thread has not locked this object.
    std::stop_token lost() const;

  protected:
    Mutex(LockService& locks, std::string name, MutexOptions options, bool recursive);

  private:
    using Seconds = std::chrono::duration<long double>;  // max() of any duration fits
    template <class Clock, class Duration>
    static Seconds until(std::chrono::time_point<Clock, Duration> end) {
        const Seconds left =
            Seconds(end.time_since_epoch()) - Seconds(Clock::now().time_since_epoch());
        return left > Seconds(0) ? left : Seconds(-1);  // Zero would be a try without a deadline.
    }
    /// Waits again if `Clock` is slow or was set back, but not after a wait in virtual time.
    template <class Clock, class Duration>
    bool try_until(bool shared, std::chrono::time_point<Clock, Duration> end) {
        Seconds left = until(end);
        do {
            const auto start = std::chrono::steady_clock::now();
            if (try_for(shared, left)) return true;
            if (std::chrono::steady_clock::now() - start < left) return false;
            left = until(end);
        } while (left > Seconds(0));
        return false;
    }
    bool try_for(bool shared, Seconds wait);

    class State;
    std::shared_ptr<State> state_;
};

/// The re-entrant form. The thread that has locked this object may lock it again, and the last
/// unlock releases the lock. Locking it again throws `lost` if the lock was lost. A writer may also
/// lock it as a reader, but a reader cannot become a writer (`would_deadlock`).
class RecursiveMutex final : public Mutex {
  public:
    RecursiveMutex(LockService& locks, std::string name, MutexOptions options = {})
        : Mutex(locks, std::move(name), options, /*recursive=*/true) {}
};

}  // namespace quorumlock
