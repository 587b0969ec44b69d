#include "lib/service/loop/acquiring/attempts.h"

#include <algorithm>
#include <utility>

#include "lib/service/handles/operation_state.h"
#include "lib/service/line_key.h"

namespace quorumlock::detail {

namespace {

/// With more rounds at once, the last could miss its time limit on a busy server.
constexpr std::size_t kMaxOpenRounds = 128;
/// A wait may last for a year, so the list of its failed attempts needs a bound.
constexpr std::size_t kMaxRememberedKeys = 64;

}  // namespace

Attempts::Progress Attempts::begin(OperationState& operation, int first, Nanos first_limit) {
    if (!operation.set) return ask(operation, first, first_limit);
    operation.set->granted = 0;
    operation.set->leases.reserve(operation.set->names.size());
    return ask_for_more(operation);
}

Attempts::Progress Attempts::ask(OperationState& operation, int first, Nanos time_limit) {
    // Each attempt has a fresh token, so that a late undo cannot remove the next attempt's key
    // (rule A2).
    auto token = fresh_token(lines_.context.env());
    if (!token) return Progress::no_token;
    // The token itself marks a reader, so every later step and undo knows its kind (rule C1).
    if (operation.shared) token = token->for_reader();
    Lease& lease = leases_.take(operation, *token, operation.ttl);
    if (operation.set) operation.set->leases.push_back(std::exchange(operation.lease, nullptr));
    // The first try costs one command per node. Later tries also ask for the remaining time of the
    // holder's lease.
    const bool again = operation.attempts > 1;
    const bool waits = operation.wait > Nanos{0};
    rounds_.attempt(lease, events_)
        .start({.time_limit = time_limit,
                .deadline = waits ? operation.deadline : Instant::max(),
                .want_remaining = again || operation.set != nullptr,
                .fence = operation.fence,
                // Not after our own release: nobody comes between it and this acquire.
                .wake = waits && !operation.by_handoff && !operation.probes,
                .first = first,
                // Later attempts of a waiter must not keep their votes from the others.
                .seeks_holder = !waits || !again});
    leases_.publish_stats();
    return Progress::open;
}

/// Rule S2: all keys go out in one write, as far as the nodes' backlogs have room for them.
Attempts::Progress Attempts::ask_for_more(OperationState& operation) {
    KeySet& set = *operation.set;
    const std::string& prefix = lines_.context.settings().options.prefix;
    while (set.leases.size() < set.names.size()) {
        const std::size_t open = set.leases.size() - set.granted;
        if (open >= kMaxOpenRounds || (open > 0 && lines_.congested())) break;
        operation.resource.assign(prefix, set.names[set.leases.size()]);
        // Look for waiters in the same write, so that a grant can be given back to them (rule U5).
        if (operation.probes) {
            make_line_key(line_, prefix, operation.resource.view());
            lines_.peek(line_);
        }
        if (ask(operation, kAllAtOnce, rounds_.time_limit(operation.ttl)) == Progress::no_token)
            return Progress::no_token;
    }
    return Progress::open;
}

Attempts::Progress Attempts::on_granted(Lease& lease) {
    OperationState& operation = *lease.operation;
    if (!operation.set) return Progress::won;
    KeySet& set = *operation.set;
    lease.end_hold(Hold::none);  // Nothing may renew or repair it before the others are granted.
    if (++set.granted < set.names.size()) return ask_for_more(operation);
    for (Lease* const each : set.leases) each->grant(each->validity_end(), each->fence());
    return Progress::won;
}

bool Attempts::meets_line(const OperationState& operation) {
    return std::ranges::any_of(operation.set->leases, [this](const Lease* lease) {
        make_line_key(line_, lines_.context.settings().options.prefix, lease->resource());
        return lines_.is_crowded(line_);
    });
}

void Attempts::remember_keys(OperationState& operation) {
    if (!lines_.context.settings().abilities.repeats) return;
    std::vector<FailedAttempts::Key>& keys = operation.failed_attempts().keys;
    if (keys.size() >= kMaxRememberedKeys) return;
    for (const Lease* const lease :
         operation.set ? operation.set->leases : std::vector{operation.lease})
        keys.push_back({std::string(lease->resource()), lease->token()});
}

/// The keys were undone before, but a proxy may have passed an ACQUIRE on after its undo
/// (rule A10).
bool Attempts::undo_earlier_keys(OperationState& operation) {
    if (!operation.failed || operation.failed->keys.empty()) return false;
    for (const FailedAttempts::Key& key : std::exchange(operation.failed->keys, {})) {
        for (const auto& node : lines_.context.nodes())
            node->undo(key.resource, key.token, operation.ttl);
    }
    return true;
}

/// Keys that a failed attempt left behind would block other clients until their TTL (rule A6).
void Attempts::abandon(OperationState& operation) {
    if (operation.lease != nullptr) abandon(*operation.lease, operation);
    if (!operation.set) return;
    for (Lease* const lease : operation.set->leases) abandon(*lease, operation);
    operation.set->leases.clear();
}

void Attempts::abandon(Lease& lease, OperationState& operation) {
    lease.end_hold(Hold::let_go);
    detach_lease(lease, operation);
    rounds_.undo(lease);
    leases_.recycle_if_unused(lease);
}

}  // namespace quorumlock::detail
