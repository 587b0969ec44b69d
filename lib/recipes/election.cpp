#include <quorumlock/election.h>

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <new>
#include <stop_token>
#include <utility>

#include <quorumlock/lock_service.h>

#include "lib/service/errors.h"
#include "lib/service/service_ref.h"

namespace quorumlock {

class Election::Candidate : public std::enable_shared_from_this<Candidate> {
  public:
    Candidate(const LockService& locks, std::string name, ElectionOptions options)
        : service_(detail::ServiceRef(locks)),
          name_(std::move(name)),
          options_(std::move(options)) {}

    void stand() {
        const AcquireOptions options{.ttl = options_.ttl, .wait = limits::kMaxWait, .renew = true};
        const auto service = service_.lock();
        if (service) until_ = service.now() + options.wait;
        auto lock = service ? service.acquire(name_, options, resigned_.get_token())
                            : Operation<Lock>::ready(detail::closed_error());
        lock.then([self = shared_from_this()](Result<Lock> result) {
            self->on_result(std::move(result));
        });
    }

    bool leads() const noexcept {
        if (forked()) return false;
        const std::lock_guard guard(mutex_);
        return lock_.held();
    }
    std::uint64_t term() const noexcept {
        if (forked()) return 0;
        const std::lock_guard guard(mutex_);
        return lock_.held() ? lock_.fence() : 0;
    }

    void resign() noexcept {
        if (forked()) {  // The parent still leads. A mutex may stay locked for ever here.
            new (std::nothrow) std::shared_ptr<Candidate>(shared_from_this());
            return;
        }
        resigned_.request_stop();
        std::unique_ptr<Loss> loss;
        {
            const std::lock_guard call(calls_);
            loss = std::move(loss_);
            set_lock(Lock());
        }
        // `loss` is destroyed without calls_: it waits for on_lost() on another thread, which needs
        // calls_.
    }

  private:
    static constexpr Nanos kAlmost = std::chrono::seconds(1);
    using Loss = std::stop_callback<std::function<void()>>;

    bool forked() const noexcept {
        const auto service = service_.lock();
        return service && service.forked();
    }

    void on_result(Result<Lock> lock) {
        const std::lock_guard call(calls_);
        const bool won = lock.has_value();  // Also after resign(), or it would count as ignored.
        if (resigned_.stop_requested()) return;
        if (!won) {
            // An error that ends the wait early would also end the next one, unless the lock ended
            // before this thread had time for it.
            const auto service = service_.lock();
            if (lock.error().code() == Errc::expired ||
                (service && service.now() >= until_ - kAlmost)) {
                stand();
            } else if (options_.on_end) {
                options_.on_end(lock.error());
            } else if (lock.error().code() != Errc::closed) {
                detail::ServiceRef::warn("this process has left an election: " +
                                         lock.error().message());
            }
            return;
        }
        const std::uint64_t term = lock->fence();
        const std::stop_token lost = lock->lost();
        set_lock(std::move(*lock));
        if (options_.on_elected) options_.on_elected(term);
        if (resigned_.stop_requested()) return;
        // Kept even after a resign(): destroying it here could wait for on_lost(), which needs
        // calls_.
        loss_ = std::make_unique<Loss>(lost, [this] { on_lost(); });
    }

    void on_lost() {
        const auto self = shared_from_this();  // on_lost may destroy the Election
        const std::lock_guard call(calls_);
        if (resigned_.stop_requested()) return;
        set_lock(Lock());
        if (options_.on_lost) options_.on_lost();
        if (!resigned_.stop_requested()) stand();
    }

    void set_lock(Lock lock) noexcept {
        const std::lock_guard guard(mutex_);
        std::swap(lock_, lock);
    }

    const detail::ServiceRef::Weak service_;
    const std::string name_;
    const ElectionOptions options_;
    std::stop_source resigned_;
    Instant until_{};  ///< When the current acquire gives up.
    /// Held while the functions of the options run. Recursive, because these may call resign().
    std::recursive_mutex calls_;
    std::unique_ptr<Loss> loss_;
    mutable std::mutex mutex_;  // guards lock_
    Lock lock_;
};

Election::Election(LockService& locks, std::string name, ElectionOptions options)
    : candidate_(std::make_shared<Candidate>(locks, std::move(name), std::move(options))) {
    candidate_->stand();
}

Election& Election::operator=(Election&& other) noexcept {
    if (this != &other) {
        resign();
        candidate_ = std::move(other.candidate_);
    }
    return *this;
}

Election::~Election() { resign(); }

bool Election::leads() const noexcept { return candidate_ && candidate_->leads(); }
std::uint64_t Election::term() const noexcept { return candidate_ ? candidate_->term() : 0; }

void Election::resign() noexcept {
    if (candidate_) candidate_->resign();
}

}  // namespace quorumlock
