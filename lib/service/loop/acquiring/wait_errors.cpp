#include "lib/service/loop/acquiring/wait_errors.h"

#include <format>
#include <optional>
#include <utility>

#include "lib/service/errors.h"
#include "lib/service/handles/operation_state.h"
#include "lib/service/loop/acquiring/wait_queue.h"
#include "lib/service/slot_name.h"

namespace quorumlock::detail {

namespace {

/// `one`: the error for one slot, if the caller has asked for any. `kept`: free slots are reserved
/// for a waiter. `here`: this program holds a slot.
Error slots_error(const OperationState& operation, const Error* one, bool kept, bool here) {
    const std::string all = std::to_string(operation.slots) + " slots";
    std::string text = "all " + all + " are taken";
    if (operation.permits > 1) {
        text = "fewer than " + std::to_string(operation.permits) + " of the " + all + " are free";
    } else if (kept) {
        text += ", or kept for a caller that waits for several";
    }
    if (here) text += "; this program has one of them";
    if (one == nullptr) return {Errc::contended, text, {}, std::nullopt, here};
    if (one->held_here()) text += expiry_text(one->holder_remaining());
    // The facts about the one slot matter only if the message quotes them.
    ErrorParts parts = here ? ErrorParts{Errc::contended, "", one->nodes(), one->holder_remaining()}
                            : ErrorParts::of(*one);
    parts.text = here ? text : std::format("{}; one of them: {}", text, parts.text);
    parts.held_here = here;
    return std::move(parts).error();
}

Error with_doubtful_slot(const Error& error, const OperationState& operation, int slot) {
    if (slot < 0) return error;
    ErrorParts parts = ErrorParts::of(error);
    if (!parts.leftover_advice.empty()) parts.leftover_advice = parts.acl_advice = {};
    return with_ending(
        std::move(parts).error(),
        leftover_advice(std::format("slot {}", slot), slot_name(operation.semaphore, slot)));
}

}  // namespace

Error others_first_error() {
    return {Errc::contended, "the wait ended before its turn came: others were first"};
}

/// Rule A9: the caller gets the error of the last round that asked all nodes.
Error wait_error(const WaitQueue& queue, const OperationState& operation) {
    const Error* last = queue.last_error ? &*queue.last_error : nullptr;
    const protocol::KeyStates& keys = queue.plan.keys();
    const bool has_too_many = queue.slots > 0 && keys.mine() + operation.permits > keys.size();
    // This service's own slots decide such a try. The wait that ended was another call's.
    const bool lacks_slots = has_too_many && !operation.waiter.waits;
    if (lacks_slots && last != nullptr && last->code() == Errc::timed_out) last = nullptr;
    if (last != nullptr && (queue.slots == 0 || last->code() != Errc::contended))
        return with_doubtful_slot(*last, operation, queue.survey.doubtful());
    const bool met_others = queue.place.entered() || has_too_many;
    if (queue.slots > 0 && (last != nullptr || met_others || !queue.plan.blind())) {
        const bool here = keys.mine() > 0 || (last != nullptr && last->held_here());
        const Error error = slots_error(operation, last, queue.slots > 1 && keys.has_free(), here);
        return with_doubtful_slot(error, operation, queue.survey.doubtful());
    }
    if (queue.slots > 0) return {Errc::timed_out, "the wait ended before a quorum had answered"};
    if (met_others) return others_first_error();
    return {Errc::timed_out,
            "the wait ended before its turn came: other acquires of this service were first in "
            "the queue"};
}

Error only_slot_error(const OperationState& operation, const Error& error) {
    if (error.code() != Errc::contended) return error;
    return slots_error(operation, &error, /*kept=*/false, error.held_here());
}

void explain_starving(Error& error) {
    ErrorParts parts = ErrorParts::of(error);
    parts.acl_advice =
        "; the ACL does not let a waiting writer announce itself, so new readers keep it out: "
        "allow +eval and the keys quorumlock:writer:*";
    error = std::move(parts).error();
}

std::string refusal_notice(const Error& error) {
    for (const NodeReport& node : error.nodes()) {
        if (!needs_a_person(node.kind)) continue;
        return "the servers refuse this client, so it cannot get the lock that it waits for. " +
               node.node + ": " + node.cause;
    }
    return {};
}

}  // namespace quorumlock::detail
