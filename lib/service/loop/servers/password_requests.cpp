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
/// A call that hangs keeps its thread, so the number of open calls is limited.
constexpr int kMaxOpenCalls = 4;
constexpr std::size_t kMaxFailureBytes = 300;

}  // namespace

PasswordRequests::PasswordRequests(Context& context, PasswordChanges& changes)
    : context_(context),
      changes_(changes),
      states_(context.settings().options.password_provider ? context.nodes().size() : 0) {}

std::optional<Cause> PasswordRequests::on_connecting(std::size_t node) {
    if (states_.empty() || closed_) return Cause{};
    NodeState& state = states_[node];
    const Instant now = context_.env().event_now();
    const bool has_password = changes_.has_password(node);
    if (state.give_up_at == Instant::max() && state.wait_until == Instant::max() &&
        now >= state.fresh_until && !changes_.tries_former(node)) {
        state.call_at = now;
        // Rules A10 and T6: the handshake needs time too, and a held lock cannot wait for long.
        const Nanos limit =
            std::min<Nanos>(context_.settings().options.connect_timeout, std::chrono::seconds(1));
        state.wait_until = now + (has_password ? limit / 2 : kProviderLimit);
        arm();
    }
    if (state.wait_until != Instant::max()) return std::nullopt;
    if (has_password) return Cause{};
    return Cause{CauseClass::unreachable, "the password provider has failed: " + state.failure};
}

/// After a successful handshake, the next connect calls the provider again.
void PasswordRequests::on_handshake(std::size_t node) {
    if (!states_.empty()) states_[node].fresh_until = Instant::min();
}

void PasswordRequests::call(std::size_t node) {
    NodeState& state = states_[node];
    if (state.open >= kMaxOpenCalls) return fail(node, "its calls do not return");
    state.call_at = Instant::max();
    state.give_up_at = context_.env().event_now() + kProviderLimit;
    ++state.open;
    context_.front().call_provider(node, ++state.calls);
}

void PasswordRequests::on_result(std::size_t node, std::uint64_t call,
                                 const Result<std::string>& password) {
    if (closed_) return;
    NodeState& state = states_[node];
    --state.open;
    const std::optional<Error> error = password ? check_password(*password) : password.error();
    if (!error && call > state.newest) {  // A late password is better than an older one.
        state.newest = call;
        changes_.offer(node, *password);
        end_call(node, kRefreshPause);
    } else if (error && call == state.calls && state.give_up_at != Instant::max()) {
        fail(node, printable(std::string(error->message()), kMaxFailureBytes));
    }
    arm();
}

void PasswordRequests::fail(std::size_t node, const std::string& why) {
    states_[node].failure = why;
    context_.notice("the password provider has failed for " + context_.labels()[node] + ": " + why);
    end_call(node, kRefreshPauseAfterFailure);
}

void PasswordRequests::end_call(std::size_t node, Nanos pause) {
    NodeState& state = states_[node];
    const Instant now = context_.env().event_now();
    if (!state.first_ended) state.first_ended = now;
    state.give_up_at = Instant::max();
    state.call_at = now + pause;
    state.fresh_until = now + kResultIsFresh;
    resume(node);
}

void PasswordRequests::resume(std::size_t node) {
    if (std::exchange(states_[node].wait_until, Instant::max()) != Instant::max())
        context_.nodes()[node]->reconnect();
}

void PasswordRequests::on_timer() {
    const Instant now = context_.env().event_now();
    for (std::size_t i = 0; i < states_.size(); ++i) {
        NodeState& state = states_[i];
        const bool needed = !changes_.has_password(i) && now >= state.wait_until;
        if (now >= state.give_up_at || needed) fail(i, "it has not returned within 10 s");
        if (now >= state.call_at) call(i);
        if (now >= state.wait_until) resume(i);
    }
    arm();
}

void PasswordRequests::arm() {
    Instant next = Instant::max();
    for (const NodeState& state : states_)
        next = std::min({next, state.call_at, state.give_up_at, state.wait_until});
    if (next != Instant::max()) context_.env().arm(timer_, next);
}

Instant PasswordRequests::first_logins_end() const {
    Instant end = Instant::min();
    for (std::size_t i = 0; i < states_.size(); ++i) {
        const Instant supplied = states_[i].first_ended.value_or(states_[i].wait_until);
        if (supplied == Instant::max() || context_.nodes()[i]->settled()) continue;
        end = std::max(end, supplied + context_.settings().options.connect_timeout);
    }
    return end;
}

}  // namespace quorumlock::detail
