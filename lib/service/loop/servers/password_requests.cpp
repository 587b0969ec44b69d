#include "lib/service/loop/servers/password_requests.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/text.h"

namespace quorumlock::detail {

namespace {

/// Token libraries renew a token about five minutes before it expires.
constexpr Nanos kRefreshPause = std::chrono::minutes(1);
constexpr Nanos kRefreshPauseAfterFailure = std::chrono::seconds(10);
/// Attempts to reach a server that is down share a result for this long.
constexpr Nanos kResultIsFresh = std::chrono::seconds(1);
/// A call that hangs keeps its thread.
constexpr int kMaxOpenCalls = 4;
constexpr std::size_t kMaxFailureBytes = 300;

}  // namespace

PasswordRequests::PasswordRequests(Context& context, PasswordChanges& changes)
    : context_(context),
      changes_(changes),
      supplies_(context.settings().options.password_provider ? context.nodes().size() : 0) {}

std::optional<Cause> PasswordRequests::on_connecting(std::size_t node) {
    if (supplies_.empty() || context_.phase >= ServicePhase::closing) return Cause{};
    Supply& supply = supplies_[node];
    const Instant now = context_.env().event_now();
    const bool has_password = changes_.has_password(node);
    if (supply.give_up_at == Instant::max() && supply.wait_until == Instant::max() &&
        now >= supply.fresh_until && !changes_.tries_former(node)) {
        supply.call_at = now;
        // Rules A10 and T6: the handshake needs time too, and a held lock cannot wait for long.
        const Nanos limit =
            std::min<Nanos>(context_.settings().options.connect_timeout, std::chrono::seconds(1));
        supply.wait_until = now + (has_password ? limit / 2 : kProviderLimit);
        arm();
    }
    if (supply.wait_until != Instant::max()) return std::nullopt;
    if (has_password) return Cause{};
    return Cause{CauseClass::unreachable, "the password provider has failed: " + supply.failure};
}

/// The next connection gets a password of its own.
void PasswordRequests::on_handshake(std::size_t node) {
    if (!supplies_.empty()) supplies_[node].fresh_until = Instant::min();
}

void PasswordRequests::call(std::size_t node) {
    Supply& supply = supplies_[node];
    if (supply.open >= kMaxOpenCalls) return fail(node, "its calls do not return");
    supply.call_at = Instant::max();
    supply.give_up_at = context_.env().event_now() + kProviderLimit;
    ++supply.open;
    context_.front().call_provider(node, ++supply.calls);
}

void PasswordRequests::on_result(std::size_t node, std::uint64_t call,
                                 const Result<std::string>& password) {
    if (context_.phase >= ServicePhase::closing) return;
    Supply& supply = supplies_[node];
    --supply.open;
    const std::optional<Error> error = password ? check_password(*password) : password.error();
    if (!error && call > supply.newest) {  // A late password is better than an older one.
        supply.newest = call;
        changes_.offer(node, *password);
        end_call(node, kRefreshPause);
    } else if (error && call == supply.calls && supply.give_up_at != Instant::max()) {
        fail(node, printable(std::string(error->message()), kMaxFailureBytes));
    }
    arm();
}

void PasswordRequests::fail(std::size_t node, const std::string& why) {
    supplies_[node].failure = why;
    context_.notice("the password provider has failed for " + context_.labels()[node] + ": " + why);
    end_call(node, kRefreshPauseAfterFailure);
}

void PasswordRequests::end_call(std::size_t node, Nanos pause) {
    Supply& supply = supplies_[node];
    const Instant now = context_.env().event_now();
    if (!supply.first_ended) supply.first_ended = now;
    supply.give_up_at = Instant::max();
    supply.call_at = now + pause;
    supply.fresh_until = now + kResultIsFresh;
    resume(node);
}

void PasswordRequests::resume(std::size_t node) {
    if (std::exchange(supplies_[node].wait_until, Instant::max()) != Instant::max())
        context_.nodes()[node]->reconnect();
}

void PasswordRequests::on_timer() {
    const Instant now = context_.env().event_now();
    for (std::size_t i = 0; i < supplies_.size(); ++i) {
        Supply& supply = supplies_[i];
        const bool needed = !changes_.has_password(i) && now >= supply.wait_until;
        if (now >= supply.give_up_at || needed) fail(i, "it has not returned within 10 s");
        if (now >= supply.call_at) call(i);
        if (now >= supply.wait_until) resume(i);
    }
    arm();
}

void PasswordRequests::arm() {
    Instant next = Instant::max();
    for (const Supply& supply : supplies_)
        next = std::min({next, supply.call_at, supply.give_up_at, supply.wait_until});
    if (next != Instant::max()) context_.env().arm(timer_, next);
}

Instant PasswordRequests::first_logins_end() const {
    Instant end = Instant::min();
    for (std::size_t i = 0; i < supplies_.size(); ++i) {
        const Instant supplied = supplies_[i].first_ended.value_or(supplies_[i].wait_until);
        if (supplied == Instant::max() || context_.nodes()[i]->settled()) continue;
        end = std::max(end, supplied + context_.settings().options.connect_timeout);
    }
    return end;
}

}  // namespace quorumlock::detail
