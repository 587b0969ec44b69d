#include <quorumlock/election.h>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <new>
#include <optional>
#include <stop_token>
#include <utility>

#include <quorumlock/lock_service.h>

#include "lib/base/text.h"
#include "lib/recipes/campaign.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock {

class Election::Candidate : public std::enable_shared_from_this<Candidate> {
  public:
    Candidate(const LockService& locks, std::string name, ElectionOptions options)
        : service_(detail::ServiceRef(locks)),
          name_(std::move(name)),
          options_(std::move(options)) {}

    void stand() {
        auto lock = detail::campaign(service_.lock(), name_, {.ttl = options_.ttl, .renew = true},
                                     resigned_.get_token());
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
        end_term();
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
    using Loss = std::stop_callback<std::function<void()>>;

    bool forked() const noexcept {
        const auto service = service_.lock();
        return service && service.forked();
    }

    void on_result(Result<Lock> lock) {
        std::optional<Loss> early_loss;  // Destroyed without calls_, as in resign().
        const std::lock_guard call(calls_);
        const bool won = lock.has_value();  // Also after resign(), or it would count as ignored.
        if (resigned_.stop_requested()) return;
        if (!won) return on_error(lock.error());
        const std::uint64_t term = lock->fence();
        const std::stop_token lost = lock->lost();
        const std::stop_token stop = begin_term(std::move(*lock));
        if (resigned_.stop_requested()) return;
        early_loss.emplace(lost, [this] { on_early_loss(); });  // Rule Y1
        if (options_.on_elected) {
            in_on_elected_ = true;
            options_.on_elected(term);
            in_on_elected_ = false;
        }
        if (options_.on_term && !stop.stop_requested()) options_.on_term(term, stop);
        if (resigned_.stop_requested()) return;
        // Kept even after a resign(): destroying it here could wait for on_lost(), which needs
        // calls_.
        loss_ = std::make_unique<Loss>(lost, [this] { on_lost(); });
    }

    void on_error(const Error& error) {
        if (error.code() == Errc::expired) {  // The term ended before this thread had time for it.
            stand();
        } else if (options_.on_end) {
            options_.on_end(error);
        } else if (error.code() != Errc::closed) {
            detail::ServiceRef::warn("this process has left an election: " + error.message());
        }
    }

    /// The callback thread is busy, so the warning cannot go to ServiceOptions::on_warning.
    void on_early_loss() {
        end_term();
        if (!in_on_elected_) return;
        detail::ServiceRef::warn("this process no longer leads " + printable(name_) +
                                 ", but on_elected is still running, and on_lost waits for it; run "
                                 "the leader's loop in on_term, which gets a stop token");
    }

    void on_lost() {
        const auto self = shared_from_this();  // on_lost may destroy the Election
        end_term();
        const std::lock_guard call(calls_);
        if (resigned_.stop_requested()) return;
        set_lock(Lock());
        if (options_.on_lost) options_.on_lost();
        if (!resigned_.stop_requested()) stand();
    }

    std::stop_token begin_term(Lock lock) {
        set_lock(std::move(lock));
        const std::lock_guard guard(mutex_);
        term_ = std::stop_source();
        return term_.get_token();
    }

    void end_term() noexcept {
        std::unique_lock guard(mutex_);
        std::stop_source ended = term_;
        guard.unlock();
        ended.request_stop();
    }

    void set_lock(Lock lock) noexcept {
        const std::lock_guard guard(mutex_);
        std::swap(lock_, lock);
    }

    const detail::ServiceRef::Weak service_;
    const std::string name_;
    const ElectionOptions options_;
    std::stop_source resigned_;
    std::atomic<bool> in_on_elected_ = false;
    /// Held while the functions of the options run. Recursive, because these may call resign().
    std::recursive_mutex calls_;
    std::unique_ptr<Loss> loss_;
    mutable std::mutex mutex_;  // guards all below
    Lock lock_;
    std::stop_source term_{std::nostopstate};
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
