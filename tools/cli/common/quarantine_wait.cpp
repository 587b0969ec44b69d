#include "tools/cli/common/quarantine_wait.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <format>
#include <utility>

#include <quorumlock/token.h>

#include "lib/base/error_parts.h"
#include "lib/base/text.h"
#include "lib/protocol/quorum.h"
#include "lib/service/slot_name.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {
namespace {

/// The default quarantine lasts 77 s at most. An operator may end a longer one at any time.
constexpr Nanos kLongestQuarantineWait = std::chrono::minutes(2);
constexpr int kMsBetweenLooks = 50;
/// The key of a failed attempt is deleted within a round trip.
constexpr Nanos kHoldersKeyStays = std::chrono::seconds(1);

/// When a majority can vote: 0 if it can now. nullopt: it needs a node that has another problem.
std::optional<Nanos> time_to_quorum(LockService& service) {
    const auto nodes = service.nodes().get();
    if (!nodes) return std::nullopt;
    std::vector<Nanos> left;
    for (const NodeInfo& node : *nodes) {
        if (node.ready || node.quarantined > Nanos{0}) left.push_back(node.quarantined);
    }
    const int needed = protocol::quorum(static_cast<int>(nodes->size()));
    if (std::ssize(left) < needed) return std::nullopt;
    std::ranges::sort(left);
    return left[static_cast<std::size_t>(needed - 1)];
}

Error held_error(const std::string& name, const Inspection& seen) {
    const bool is_unknown = seen.held_by.empty();
    return detail::ErrorParts{.code = Errc::contended,
                              .text = is_unknown ? "another client has the lock"
                                                 : "the lock is held by " + one_line(seen.held_by),
                              .holder_remaining = seen.remaining,
                              .holder_unknown = is_unknown,
                              .name = one_line(name)}
        .error();
}

}  // namespace

QuarantineWait::QuarantineWait(const Context& context, LockService& service, WantedLocks wanted,
                               bool quiet)
    : context_(context),
      service_(service),
      wanted_(std::move(wanted)),
      // A script reads stderr as one JSON document.
      is_silent_(quiet || (context.json && ::isatty(STDERR_FILENO) == 0)) {}

bool QuarantineWait::is_worth_waiting(const Error& error) {
    if (error.code() != Errc::no_quorum ||
        !std::ranges::contains(error.nodes(), CauseClass::quarantined, &NodeReport::kind))
        return false;
    if (!give_up_at_) give_up_at_ = BootClock::now() + kLongestQuarantineWait;
    return BootClock::now() < *give_up_at_ && time_to_quorum(service_);
}

std::optional<Error> QuarantineWait::await_end(SignalSource& signals,
                                               std::optional<int>& interrupted_by,
                                               const std::function<bool(int signal)>& ends) {
    // Our own attempt may have counted for one name before it failed for the next.
    seen_.clear();
    for (bool has_paused = false;; has_paused = true) {
        // A server that has just restarted often restarts again, so its absence ends nothing.
        const std::optional<Nanos> left = time_to_quorum(service_);
        // This comes last, because another waiter may have seen the end earlier.
        if (auto held = find_holder()) return held;
        if (has_paused && (left == Nanos{0} || BootClock::now() >= *give_up_at_))
            return std::nullopt;
        if (left > Nanos{0}) announce(*left);
        pollfd watched{signals.fd(), POLLIN, 0};
        (void)::poll(&watched, 1, kMsBetweenLooks + wanted_.slots);  // Each slot costs a request.
        while (const auto signal = signals.take()) {
            if (ends(*signal)) interrupted_by = signal;
        }
        if (interrupted_by) return std::nullopt;
    }
}

std::optional<Error> QuarantineWait::find_holder() {
    if (wanted_.slots > 0) return check_slots();
    for (const std::string& name : wanted_.names) {
        const auto seen = service_.inspect(name).get();
        if (!seen) continue;
        if (is_held(name, *seen)) return held_error(name, *seen);
        // For a reader, the other holder may have been a reader too.
        if (!wanted_.shared && was_held(name, *seen)) {
            return Error(
                Errc::contended,
                one_line(name) + ": another client has had the lock while this command waited");
        }
    }
    return std::nullopt;
}

/// LockService::inspect_slots() counts no quarantined server.
std::optional<Error> QuarantineWait::check_slots() {
    const std::string& name = wanted_.names.front();
    std::vector<Operation<Inspection>> looks;
    looks.reserve(static_cast<std::size_t>(wanted_.slots));
    for (int slot = 0; slot < wanted_.slots; ++slot)
        looks.push_back(service_.inspect(detail::slot_name(name, slot)));
    int used = 0;
    for (int slot = 0; slot < wanted_.slots; ++slot) {
        const auto seen = looks[static_cast<std::size_t>(slot)].get();
        if (seen && is_held(detail::slot_name(name, slot), *seen)) ++used;
    }
    if (used + wanted_.permits <= wanted_.slots) return std::nullopt;
    return Error(Errc::contended, std::format("{}: {} of its {} slots are taken", one_line(name),
                                              used, wanted_.slots));
}

/// A minority is enough, because the others may have lost a lock that has no running holder.
bool QuarantineWait::is_held(const std::string& name, const Inspection& seen) {
    const Instant now = BootClock::now();
    bool has_stayed = false;
    for (std::size_t i = 0; i < seen.nodes.size(); ++i) {
        const NodeInspection& node = seen.nodes[i];
        if (!node.answered) continue;
        Seen& before = seen_[{name, i}];
        const std::string token = node.present && excludes_us(node.token) ? node.token : "";
        if (std::exchange(before.token, token) != token) before.token_since = now;
        has_stayed |= !token.empty() && now - before.token_since >= kHoldersKeyStays;
    }
    return has_stayed || excludes_us(seen.holder);
}

/// A holder may come and go between two looks, but it leaves a larger fencing token.
bool QuarantineWait::was_held(const std::string& name, const Inspection& seen) {
    int raised = 0;
    for (std::size_t i = 0; i < seen.nodes.size(); ++i) {
        if (!seen.nodes[i].answered) continue;
        std::optional<std::uint64_t>& first = seen_[{name, i}].first_fence;
        if (!first) first = seen.nodes[i].fence;
        if (seen.nodes[i].fence > *first) ++raised;
    }
    return raised >= protocol::quorum(static_cast<int>(seen.nodes.size()));
}

bool QuarantineWait::excludes_us(const std::string& token) const {
    if (token.empty() || !wanted_.shared) return !token.empty();
    const auto parsed = Token::parse(token);
    return token != kReaders.view() && !(parsed && parsed->shared());
}

void QuarantineWait::announce(Nanos left) {
    if (std::exchange(is_silent_, true)) return;
    const std::string when = short_duration(left);
    context_.notice(std::format(
        "waiting {}: locks may have been lost in a restart or failover; see quorumlock nodes, or "
        "add --wait 0 to fail at once",
        left <= kLongestQuarantineWait
            ? "for a quarantine to end in " + when
            : std::format("up to {} for a quarantine that has {} left",
                          format_duration(kLongestQuarantineWait), when)));
}

}  // namespace quorumlock::cli
