// Passes the events of a Candidacy to the functions of ElectionOptions, one at a time.
#include <quorumlock/election.h>

#include <atomic>
#include <memory>
#include <new>
#include <stop_token>
#include <utility>

#include <quorumlock/lock_service.h>

#include "lib/base/text.h"
#include "lib/recipes/candidacy.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock {

class Election::Candidate : public std::enable_shared_from_this<Candidate> {
  public:
    Candidate(const detail::ServiceRef& service, std::string name, ElectionOptions options)
        : service_(service), name_(std::move(name)), options_(std::move(options)) {}

    void start() {
        const auto on_event = [weak = weak_from_this()] {
            if (const auto self = weak.lock()) self->on_event();
        };
        candidacy_ =
            std::make_shared<detail::Candidacy>(service_.lock(), name_, options_.ttl, on_event);
        candidacy_->stand();
    }

    const detail::Candidacy& candidacy() const noexcept { return *candidacy_; }

    void resign() noexcept {
        if (candidacy_->forked()) {
            // The parent still leads. A mutex may stay locked forever here.
            new (std::nothrow) std::shared_ptr<Candidate>(shared_from_this());
            return;
        }
        resigned_ = true;
        candidacy_->withdraw();
        // The next leader must not begin before this one ends, so call() may have to give up.
        if (call_.wait(in_callback())) give_up();
    }

  private:
    using Event = detail::Candidacy::Event;

    void give_up() noexcept {
        // Dropping the lock releases it.
        (void)candidacy_->give_up();
    }

    bool in_callback() const noexcept {
        const detail::ServiceRef service = service_.lock();
        return service && service.on_callback_thread();
    }

    void on_event() {
        // The callback thread is busy, so this warning cannot go to ServiceOptions::on_warning.
        if (in_on_elected_) {
            detail::ServiceRef::warn("this process no longer leads " + printable(name_) +
                                     ", but on_elected is still running, and on_lost waits for it; "
                                     "run the leader's loop in on_term, which gets a stop token");
        }
        deliver();
    }

    /// Does nothing while an earlier event is being handled: its thread looks again afterwards.
    void deliver() {
        if (busy_.exchange(true)) return;
        const Event event = candidacy_->next();
        switch (event.kind) {
            case Event::Kind::none:
                return look_again();
            case Event::Kind::elected:
                return begin_term(event);
            case Event::Kind::lost:
                call(options_.on_lost);
                busy_ = false;
                return candidacy_->stand();
            case Event::Kind::ended:
                return report_end(*candidacy_->end());
        }
    }

    void look_again() {
        busy_ = false;
        if (candidacy_->has_event()) deliver();
    }

    void begin_term(const Event& event) {
        in_on_elected_ = static_cast<bool>(options_.on_elected);
        call(options_.on_elected, event.term);
        in_on_elected_ = false;
        // The thread drops its reference before the service stops waiting for it.
        const auto aside = [self = shared_from_this(), event]() mutable {
            std::exchange(self, nullptr)->lead(event);
        };
        const detail::ServiceRef service = service_.lock();
        if (!options_.on_term || !service || !service.run_aside(aside)) lead(event);
    }

    void lead(const Event& event) {
        if (!event.stop.stop_requested()) call(options_.on_term, event.term, event.stop);
        look_again();
    }

    void report_end(const Error& why) {
        if (!options_.on_end && !resigned_ && candidacy_->recover()) {
            service_.lock().warn_about_service("this process cannot lead, and will try again: " +
                                               why.message());
            busy_ = false;
            return candidacy_->stand();
        }
        if (!options_.on_end && !resigned_ && why.code() != Errc::closed)
            service_.lock().warn_about_service("this process has left an election: " +
                                               why.message());
        call(options_.on_end, why);
    }

    template <class Function, class... Arguments>
    void call(const Function& function, const Arguments&... arguments) {
        if (!function) return;
        call_.begin();
        if (!resigned_) function(arguments...);
        if (call_.end()) give_up();
    }

    const detail::ServiceRef::Weak service_;
    const std::string name_;
    const ElectionOptions options_;
    std::shared_ptr<detail::Candidacy> candidacy_;
    std::atomic<bool> resigned_ = false;
    std::atomic<bool> busy_ = false;  ///< A thread is handling an event, or the last one is done.
    std::atomic<bool> in_on_elected_ = false;
    env::UserCall call_;
};

Election::Election(LockService& locks, std::string name, ElectionOptions options)
    : candidate_(std::make_shared<Candidate>(detail::ServiceRef(locks), std::move(name),
                                             std::move(options))) {
    candidate_->start();
}

Election& Election::operator=(Election&& other) noexcept {
    if (this != &other) {
        resign();
        candidate_ = std::move(other.candidate_);
    }
    return *this;
}

Election::~Election() { resign(); }

bool Election::leads() const noexcept { return candidate_ && candidate_->candidacy().leads(); }

std::uint64_t Election::term() const noexcept {
    return candidate_ ? candidate_->candidacy().term() : 0;
}

void Election::resign() noexcept {
    if (candidate_) candidate_->resign();
}

}  // namespace quorumlock
