#include "lib/c/events.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "lib/base/text.h"

namespace quorumlock::c {

namespace {

/// Further events are dropped, except warnings, of which there are few.
constexpr std::size_t kMaxQueuedEvents = 1024;
/// In an outage, each lock tries to renew up to a hundred times. Each loss is still reported.
constexpr Nanos kRenewalReportPause = std::chrono::seconds(10);

LogOptions log_options(ql_event_mode mode) {
    if (mode == QL_EVENTS_DEBUG) return {.least = LogLevel::debug, .lines_per_second = 1000};
    return {};
}

const char* cause_of_loss(const detail::HoldReport& loss) {
    if (loss.by_downgrade) return "no majority has confirmed its downgrade";
    return loss.removed ? "somebody broke it or the servers lost their data" : "it expired";
}

Result<void> no_more_events() { return Error(Errc::closed, "the service is closed"); }

}  // namespace

Events::Events(std::shared_ptr<Desk> desk, ql_event_mode mode)
    : desk_(std::move(desk)),
      mode_(mode),
      calls_(
          [this](LogLevel level, std::string_view line) {
              add(QL_EVENT_LOG, std::min(level, LogLevel::info), "", line);
          },
          log_options(mode)),
      background_(
          [this](LogLevel level, std::string_view line) { add(QL_EVENT_LOG, level, "", line); },
          log_options(mode)) {}

bool Events::next(ql_event* event) {
    if (desk_->forked()) return false;
    const std::lock_guard guard(mutex_);
    if (queue_.empty()) return false;
    if (event == nullptr) return true;
    *event = queue_.front();
    queue_.pop_front();
    return true;
}

void Events::await(ql_ticket& ticket) {
    if (desk_->forked()) return ticket.leave();
    const std::lock_guard guard(mutex_);
    if (!queue_.empty()) return ticket.end(Result<void>());
    if (ended_) return ticket.end(no_more_events());
    waiting_.add(ticket);
}

void Events::end() noexcept {
    if (desk_->forked()) return;
    const std::lock_guard guard(mutex_);
    ended_ = true;
    waiting_.end(no_more_events());
}

void Events::add(ql_event_kind kind, LogLevel level, std::string_view name,
                 std::string_view message) {
    if (mode_ == QL_EVENTS_PRINT) {
        if (kind == QL_EVENT_WARNING || kind == QL_EVENT_LOST)
            print_warning(printable(std::string(message)));
        return;
    }
    ql_event event{};
    event.kind = kind;
    event.level = static_cast<ql_log_level>(level);
    name.copy(event.name, sizeof event.name - 1);
    printable(std::string(message)).copy(event.message, sizeof event.message - 1);
    const std::lock_guard guard(mutex_);
    if (queue_.size() >= kMaxQueuedEvents && kind != QL_EVENT_WARNING) return;
    queue_.push_back(event);
    waiting_.end({});
}

void Events::on_acquire(const AcquireEvent& event) { calls_.on_acquire(event); }
void Events::on_release(const ReleaseEvent& event) { calls_.on_release(event); }
void Events::on_break(const BreakEvent& event) { background_.on_break(event); }
void Events::on_extend(const ExtendEvent& event) {
    if (event.renewal && event.error && mode_ != QL_EVENTS_DEBUG) {
        if (renewal_reported_ && event.at - *renewal_reported_ < kRenewalReportPause) return;
        renewal_reported_ = event.at;
    }
    (event.renewal ? background_ : calls_).on_extend(event);
}

void Events::on_hold_end(const HoldEvent& event) {
    if (event.end != HoldEnd::lost) return calls_.on_hold_end(event);
    const auto& loss = static_cast<const detail::HoldReport&>(event);
    if (mode_ == QL_EVENTS_PRINT && !printed_losses_.is_first(loss.kind)) return;
    add(QL_EVENT_LOST, LogLevel::warning, event.resource,
        "the lock \"" + std::string(event.resource) + "\" was lost after " +
            short_duration(event.duration) + ": " + cause_of_loss(loss) +
            ", and another client may hold it now");
}

void Events::on_node_answer(const NodeAnswerEvent& event) { calls_.on_node_answer(event); }

void Events::on_node_state(const NodeStateEvent& event) {
    LoggingObserver([&](LogLevel level, std::string_view line) {
        add(event.ready ? QL_EVENT_SERVER_UP : QL_EVENT_SERVER_DOWN, level, event.node, line);
    }).on_node_state(event);
}

void Events::on_notice(const NoticeEvent& event) {
    if (!warnings_.emplace(event.resource).second) return;
    // Tests use memory: on purpose.
    if (event.provider == "memory") return add(QL_EVENT_LOG, LogLevel::info, "", event.resource);
    add(QL_EVENT_WARNING, LogLevel::warning, "", event.resource);
}

}  // namespace quorumlock::c
