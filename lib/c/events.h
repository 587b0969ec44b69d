// The events of the C interface: what a service has to report besides the results of calls.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include <quorumlock/c.h>
#include <quorumlock/observer.h>
#include <quorumlock/telemetry/logging.h>

#include "lib/c/awaiters.h"
#include "lib/c/ticket.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock::c {

/// Prints the events or queues them for ql_next_event(), as ql_service_options::events says.
class Events final : public Observer {
  public:
    Events(std::shared_ptr<Desk> desk, ql_event_mode mode);

    /// Takes the oldest event, or only checks for one if `event` is null. Returns false if there is
    /// none.
    bool next(ql_event* event);
    /// Ends `ticket` when there is an event, or with `closed` when none can follow.
    void await(ql_ticket& ticket);
    /// The service is closed.
    void end() noexcept;

    void on_acquire(const AcquireEvent& event) override;
    void on_extend(const ExtendEvent& event) override;
    void on_release(const ReleaseEvent& event) override;
    void on_break(const BreakEvent& event) override;
    void on_hold_end(const HoldEvent& event) override;
    void on_node_answer(const NodeAnswerEvent& event) override;
    void on_node_state(const NodeStateEvent& event) override;
    void on_notice(const NoticeEvent& event) override;

  private:
    void add(ql_event_kind kind, LogLevel level, std::string_view name, std::string_view message);

    const std::shared_ptr<Desk> desk_;
    const ql_event_mode mode_;

    // Used only on the callback thread.
    LoggingObserver calls_;       ///< The caller gets these errors, so they are at most `info`.
    LoggingObserver background_;  ///< Renewals and breaks.
    std::set<std::string, std::less<>> warnings_;
    std::optional<Instant> renewal_reported_;  ///< When a failed renewal was last reported.
    detail::FirstLosses printed_losses_;

    std::mutex mutex_;  // guards all below
    std::deque<ql_event> queue_;
    Awaiters waiting_;
    bool ended_ = false;
};

}  // namespace quorumlock::c
