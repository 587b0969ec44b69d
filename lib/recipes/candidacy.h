// One process's part in an election, as a stream of events: it campaigns, leads, loses its term,
// and campaigns again. Election and the C interface only pass these events on.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>

#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

/// Any thread may call any method. In a forked child, call only forked(), leads() and term().
class Candidacy : public std::enable_shared_from_this<Candidacy> {
  public:
    /// `elected` and `lost` alternate. A term that ends before its event is taken has no events.
    struct Event {
        enum class Kind : std::uint8_t { none, elected, lost, ended };
        Kind kind = Kind::none;
        std::uint64_t term = 0;
        std::stop_token stop{};  ///< elected: it is stopped when the term ends.
    };

    /// `on_event` is called whenever next() may have an event, without any mutex held. A loss is
    /// reported as by Lock::lost(), and everything else on the callback thread.
    Candidacy(const ServiceRef& service, std::string name, Nanos ttl,
              std::function<void()> on_event);

    /// Starts a campaign. Call it first, and again once you have handled `lost` and the leader's
    /// work has stopped. The former term keeps its lock until then. At other times it does nothing.
    void stand();
    /// The leader's work has failed, or the event `ended` has come. A term is `lost`, and the next
    /// stand() begins with a pause, which grows with each failure. Returns false if standing again
    /// cannot help.
    bool recover();
    /// Takes the next event. `ended` is returned until recover() succeeds.
    Event next();
    bool has_event() const;
    /// Why it has ended: `cancelled` after withdraw().
    std::optional<Error> end() const;

    bool leads() const noexcept;
    std::uint64_t term() const noexcept;
    bool forked() const noexcept;

    /// Ends the candidacy, and stops the term's token. It keeps its lock until give_up().
    void withdraw() noexcept;
    /// Returns the lock, which may be empty.
    Lock give_up() noexcept;

  private:
    enum class Phase : std::uint8_t {
        resting,
        standing,
        won,  ///< `elected` waits to be taken.
        leading,
        lost,  ///< `lost` waits to be taken.
        ended,
    };
    using LossWatch = std::stop_callback<std::function<void()>>;

    void on_result(Result<Lock> lock);
    void on_error(Error error);
    void on_loss();
    /// Changes the phase if it is `from`.
    bool advance(Phase from, Phase to);
    bool is_in_child() const noexcept;
    bool has_term() const noexcept;

    const ServiceRef::Weak service_;
    const std::string name_;
    const Nanos ttl_;
    const std::function<void()> on_event_;
    std::stop_source withdrawn_;
    mutable std::atomic<bool> warned_of_fork_ = false;

    mutable std::mutex mutex_;  // guards all below
    Phase phase_ = Phase::resting;
    Lock lock_;
    std::stop_source term_stop_{std::nostopstate};
    std::optional<Error> error_;
    Nanos pause_{0};  ///< Before the next campaign.
    Nanos last_pause_{0};
    Instant elected_at_ = Instant::max();  ///< Of the last term since the last failure.
    std::unique_ptr<LossWatch> loss_watch_;
};

}  // namespace quorumlock::detail
