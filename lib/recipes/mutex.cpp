#include <quorumlock/mutex.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <mutex>
#include <shared_mutex>
#include <thread>
#include <utility>

#include "lib/base/text.h"
#include "lib/service/service_ref.h"

namespace quorumlock {

class Mutex::State {
  public:
    /// What one thread has locked. Only that thread uses it.
    struct Hold {
        Lock lock;
        bool shared = false;
        std::size_t depth = 1;
    };

    State(LockService& locks, std::string name, MutexOptions options, bool recursive)
        : locks_(locks), name_(std::move(name)), options_(options), recursive_(recursive) {}

    ~State() {
        static std::atomic<bool> warned{false};
        if (holds_.empty() || warned.exchange(true)) return;
        detail::ServiceRef::warn(
            "the Mutex " + printable(name_) +
            " was destroyed while it was locked, which releases the lock; keep "
            "it until you have unlocked it");
    }

    Hold* own_hold() {
        const std::lock_guard guard(mutex_);
        const auto found = holds_.find(std::this_thread::get_id());
        return found == holds_.end() ? nullptr : &found->second;
    }

    /// False if the lock is taken.
    bool lock(bool shared, Nanos wait) {
        if (Hold* hold = own_hold()) return lock_again(*hold, shared, wait);
        const Instant start = BootClock::now();
        const AcquireOptions options{.ttl = options_.ttl,
                                     .wait = wait,
                                     .renew = {Nanos{0}, options_.max_hold},
                                     .shared = shared};
        Result<Lock> lock = locks_.acquire(name_, options).get();
        if (!lock) {
            const Errc code = lock.error().code();
            if (code == Errc::contended || code == Errc::timed_out || code == Errc::expired)
                return false;
            throw LockException(std::move(lock).error());
        }
        const Nanos left = wait - (BootClock::now() - start);
        if (!(shared ? gate_.try_lock_shared_for(left) : gate_.try_lock_for(left))) return false;
        if (!lock->held()) {
            open_gate(shared);
            return false;
        }
        try {
            const std::lock_guard guard(mutex_);
            holds_.emplace(std::this_thread::get_id(), Hold{*std::move(lock), shared});
        } catch (...) {
            open_gate(shared);
            throw;
        }
        return true;
    }

    void unlock() noexcept {
        Hold* hold = own_hold();
        if (hold == nullptr)
            detail::stop("the Mutex " + name_ + " was unlocked by a thread that has not locked it");
        if (--hold->depth > 0) return;
        Lock lock = std::move(hold->lock);
        const bool shared = hold->shared;
        {
            const std::lock_guard guard(mutex_);
            holds_.erase(std::this_thread::get_id());
        }
        open_gate(shared);
        (void)lock.release().get();
    }

  private:
    bool lock_again(Hold& hold, bool shared, Nanos wait) {
        if (!recursive_ || (hold.shared && !shared)) {
            if (wait == Nanos{0}) return false;
            throw LockException(
                Error(Errc::would_deadlock,
                      "this thread has locked " + name_ +
                          (recursive_ ? " as a reader, and cannot become a writer"
                                      : " already; use a RecursiveMutex to lock it again")));
        }
        if (!hold.lock.held())
            throw LockException(Error(Errc::lost, "the lock on " + name_ + " was lost"));
        ++hold.depth;
        return true;
    }

    void open_gate(bool shared) noexcept { shared ? gate_.unlock_shared() : gate_.unlock(); }

    LockService& locks_;
    const std::string name_;
    const MutexOptions options_;
    const bool recursive_;
    /// Keeps threads out while one that has lost its lock is still inside. It is taken after the
    /// distributed lock, so the servers decide whose turn it is.
    std::shared_timed_mutex gate_;
    std::mutex mutex_;  // guards holds_
    std::map<std::thread::id, Hold> holds_;
};

Mutex::Mutex(LockService& locks, std::string name, MutexOptions options)
    : Mutex(locks, std::move(name), options, false) {}

Mutex::Mutex(LockService& locks, std::string name, MutexOptions options, bool recursive)
    : state_(std::make_unique<State>(locks, std::move(name), options, recursive)) {}

Mutex::~Mutex() = default;

void Mutex::lock() {
    while (!state_->lock(false, limits::kMaxWait)) {
    }
}

void Mutex::lock_shared() {
    while (!state_->lock(true, limits::kMaxWait)) {
    }
}

bool Mutex::try_for(bool shared, Seconds wait) {
    const Seconds bounded =
        wait > Seconds(0) ? std::min<Seconds>(wait, limits::kMaxWait) : Seconds(0);
    return state_->lock(shared, std::min(std::chrono::ceil<Nanos>(bounded), limits::kMaxWait));
}

void Mutex::unlock() noexcept { state_->unlock(); }

bool Mutex::held() const {
    const State::Hold* hold = state_->own_hold();
    return hold != nullptr && hold->lock.held();
}

std::uint64_t Mutex::fence() const {
    const State::Hold* hold = state_->own_hold();
    return hold != nullptr ? hold->lock.fence() : 0;
}

std::stop_token Mutex::lost() const {
    if (const State::Hold* hold = state_->own_hold()) return hold->lock.lost();
    std::stop_source none;
    none.request_stop();
    return none.get_token();
}

}  // namespace quorumlock
