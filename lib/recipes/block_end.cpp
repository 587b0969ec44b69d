#include "lib/recipes/block_end.h"

#include <utility>

#include "lib/base/error_parts.h"
#include "lib/service/errors.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

BlockEnd::BlockEnd(const Lock& lock) noexcept
    : given_up_(ServiceRef::was_given_up(lock)),
      held_(lock.held()),
      lost_(ServiceRef::was_lost(lock)),
      met_evictions_(ServiceRef::met_evictions(lock)) {}

Result<void> BlockEnd::verdict(const Result<void>& released) const {
    if (given_up_) return {};
    if (released && held_) return {};
    if (released) return noting_evictions(lost_in_block_error(), met_evictions_);
    const Error& why = released.error();
    // The lock was valid until the work ended. Servers that don't answer the release cannot change
    // that (rule R7).
    if (held_ && why.code() != Errc::not_held) return {};
    if (why.code() == Errc::closed && !lost_) return why;
    return noting_evictions(lost_in_block_error(why.nodes()),
                            met_evictions_ || ErrorParts::of(why).met_evictions);
}

Error lost_in_block_error(std::vector<NodeReport> nodes) {
    return {Errc::lost,
            "the lock was lost before the block ended: another client may have held it at the same "
            "time",
            std::move(nodes)};
}

Result<void> begin_block(const Lock& lock) {
    if (ServiceRef::set_use(lock, Use::work)) return {};
    return closed_error();
}

Operation<void> end_block(Lock& lock, const std::stop_token& stop) {
    const BlockEnd end(lock);
    if (end.given_up()) return Operation<void>::ready({});
    return and_then<void>(ServiceRef::release_for_block(lock, stop),
                          [end](const Result<void>& released) { return end.verdict(released); });
}

/// Every failure becomes `lost`, because with_lock() reserves `closed` for a function that was not
/// called.
Result<void> end_with_lock(Lock& lock, const std::stop_token& stop) {
    const BlockEnd end(lock);
    if (end.given_up()) return {};
    const Result<void> verdict = end.verdict(ServiceRef::release_for_block(lock, stop).get());
    if (verdict) return {};
    return noting_evictions(lost_in_function_error(lock.resource()),
                            ErrorParts::of(verdict.error()).met_evictions);
}

}  // namespace quorumlock::detail
