#include <quorumlock/telemetry/logging.h>

#include <algorithm>
#include <utility>

#include <quorumlock/result.h>

#include "lib/base/text.h"

namespace quorumlock {

namespace {

constexpr Nanos kSecond = std::chrono::seconds(1);

/// ": ok after 412 us", and the cause if there is one.
std::string ending(const std::string& result, const ObservedEvent& event,
                   const std::string& cause = {}) {
    return ": " + result + " after " + short_duration(event.duration) +
           (cause.empty() ? "" : ": " + cause);
}

const char* result_of(const ObservedEvent& event) {
    return event.error ? errc_name(*event.error) : "ok";
}

/// The names of the votes fit only an acquire.
const char* outcome_of(NodeVote vote) {
    return enum_name(vote, {"ok", "refused", "not found", "failed", "outcome unknown"});
}

LogLevel level_of(const std::optional<Errc>& error) {
    if (!error) return LogLevel::debug;
    switch (*error) {
        case Errc::contended:
        case Errc::cancelled:
        case Errc::closed:
        case Errc::would_deadlock:
            return LogLevel::debug;
        case Errc::no_quorum:
        case Errc::timed_out:
        case Errc::not_held:
        case Errc::expired:
        case Errc::lost:
            return LogLevel::warning;
        case Errc::invalid_argument:
        case Errc::unsupported:
        case Errc::rejected_by_server:
        case Errc::duplicate_node:
            break;
    }
    return LogLevel::error;
}

}  // namespace

const char* log_level_name(LogLevel level) noexcept {
    return enum_name(level, {"debug", "info", "warning", "error"});
}

LoggingObserver::LoggingObserver(Write write, LogOptions options)
    : write_(std::move(write)), options_(options) {
    if (!write_) detail::stop("a LoggingObserver was made without a function that writes");
    options_.lines_per_second = std::clamp<std::size_t>(options_.lines_per_second, 1, 1'000'000);
}

bool LoggingObserver::admits(LogLevel level, Instant at) {
    if (level < options_.least) return false;
    Rate& rate = rates_[static_cast<std::size_t>(level)];
    if (at - rate.second >= kSecond) {
        rate.second = at;
        rate.lines = 0;
    }
    if (rate.lines >= options_.lines_per_second) {
        ++rate.held_back;
        return false;
    }
    ++rate.lines;
    return true;
}

void LoggingObserver::write(LogLevel level, std::string line) {
    Rate& rate = rates_[static_cast<std::size_t>(level)];
    if (const std::size_t count = std::exchange(rate.held_back, 0); count > 0) {
        line += " (" + std::to_string(count) + " lines before this one were suppressed)";
    }
    write_(level, printable(std::move(line)));
}

void LoggingObserver::log_end(std::string_view verb, const ObservedEvent& event,
                              const std::string& cause) {
    const LogLevel level = level_of(event.error);
    if (!admits(level, event.at)) return;
    write(level, std::string(verb) + " " + std::string(event.resource) +
                     ending(result_of(event), event, cause));
}

void LoggingObserver::on_acquire(const AcquireEvent& event) {
    log_end("acquire", event, event.cause);
}

void LoggingObserver::on_extend(const ExtendEvent& event) {
    log_end(event.renewal ? "renewal" : "extend", event);
}

void LoggingObserver::on_release(const ReleaseEvent& event) { log_end("release", event); }

void LoggingObserver::on_break(const BreakEvent& event) {
    const LogLevel level = std::max(LogLevel::warning, level_of(event.error));
    if (!admits(level, event.at)) return;
    write(level, "break " + std::string(event.resource) + " by " + event.by +
                     ending(result_of(event), event));
}

void LoggingObserver::on_hold_end(const HoldEvent& event) {
    const bool lost = event.end == HoldEnd::lost;
    const LogLevel level = lost ? LogLevel::warning : LogLevel::debug;
    // A lost lock is always logged, whatever the limit on lines per second.
    if (lost ? level < options_.least : !admits(level, event.at)) return;
    write(level, "hold " + std::string(event.resource) + ending(hold_end_name(event.end), event) +
                     (event.removed ? "; somebody broke it, or the servers lost their data" : ""));
}

void LoggingObserver::on_node_answer(const NodeAnswerEvent& event) {
    if (!admits(LogLevel::debug, event.at)) return;
    const std::string vote = std::string(node_step_name(event.step)) + " " +
                             std::string(event.resource) + ": " + outcome_of(event.vote);
    write(LogLevel::debug, "node " + std::string(event.node) + ending(vote, event, event.cause));
}

/// The service limits these events. Failed calls must not crowd out the line that explains them.
void LoggingObserver::on_node_state(const NodeStateEvent& event) {
    const LogLevel level = event.ready ? LogLevel::info : LogLevel::warning;
    if (level < options_.least) return;
    const std::string state =
        event.ready ? " votes again after " + short_duration(event.duration) : " cannot vote";
    write(level, std::string(event.node) + state + (event.cause.empty() ? "" : ": " + event.cause));
}

void LoggingObserver::on_execute(const ExecuteEvent& event) {
    const bool outlived = event.ran && !event.held;
    const LogLevel level = outlived ? LogLevel::warning : level_of(event.error);
    if (!admits(level, event.at)) return;
    const char* what = event.error  ? errc_name(*event.error)
                       : !event.ran ? "contended"
                       : outlived   ? "ran, and outlived its lock"
                                    : "ran";
    write(level, "execute " + std::string(event.resource) + ending(what, event));
}

void LoggingObserver::on_notice(const NoticeEvent& event) {
    if (admits(LogLevel::warning, event.at)) write(LogLevel::warning, std::string(event.resource));
}

void LoggingObserver::on_dropped(std::size_t count) {
    if (options_.least > LogLevel::warning) return;
    write(LogLevel::warning,
          std::to_string(count) + " events were dropped: the observer is too slow");
}

}  // namespace quorumlock
