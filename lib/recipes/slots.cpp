// Checks the arguments for a semaphore, whose slots are ordinary locks (rule S1). The wait queues
// on the loop find the free ones.
#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/detail/late_use.h>
#include <quorumlock/lock_service.h>

#include "lib/service/errors.h"
#include "lib/service/handles/service_ref.h"
#include "lib/service/slot_name.h"

namespace quorumlock {

namespace {

/// Returns what is wrong with the arguments, or an empty text.
std::string check_slots(std::string_view name, int slots, int permits, bool shared) {
    if (slots < 1 || slots > detail::kMaxSlots)
        return "slots is " + std::to_string(slots) + "; 1 .. 1000 are possible";
    if (permits < 1 || permits > slots) {
        return "permits is " + std::to_string(permits) +
               "; it must be from 1 to the number of slots, which is " + std::to_string(slots);
    }
    if (shared) return "shared is on: a slot is for one client at a time";
    const std::size_t size = detail::slot_name(name, slots - 1).size();
    if (size <= limits::kMaxResourceBytes) return {};
    return "the name is " + std::to_string(size - limits::kMaxResourceBytes) +
           " bytes too long for one with slots";
}

Operation<Lock> start_slots(const detail::ServiceRef& service, std::string_view name, int slots,
                            int permits, const AcquireOptions& options, const std::stop_token& stop,
                            std::shared_ptr<detail::KeySet> set) {
    if (std::string why = check_slots(name, slots, permits, options.shared); !why.empty())
        return Operation<Lock>::ready(Error(Errc::invalid_argument, std::move(why)));
    if (!service) return Operation<Lock>::ready(detail::moved_from_error());
    return service.acquire(name, options, stop,
                           {.advises_wait = options.wait == Nanos{0},
                            .slots = static_cast<std::int16_t>(slots),
                            .permits = static_cast<std::int16_t>(permits),
                            .semaphore = std::string(name),
                            .set = std::move(set)});
}

}  // namespace

Operation<Lock> LockService::acquire_slot(std::string_view name, int slots, AcquireOptions options,
                                          std::stop_token stop) {
    return start_slots(detail::ServiceRef(*this), name, slots, /*permits=*/1, options, stop,
                       /*set=*/nullptr);
}

Operation<std::vector<Lock>> LockService::acquire_slots(std::string_view name, int slots,
                                                        int permits, AcquireOptions options,
                                                        std::stop_token stop) {
    using Locks = std::vector<Lock>;
    const auto set = permits > 1 ? std::make_shared<detail::KeySet>() : nullptr;
    auto asked = start_slots(detail::ServiceRef(*this), name, slots, permits, options, stop, set);
    return detail::and_then<Locks>(std::move(asked), [set](Result<Lock> last) -> Result<Locks> {
        if (!last) return std::move(last).error();
        Locks all = set ? std::move(set->locks) : Locks();
        all.push_back(*std::move(last));
        // A slot may have expired before the caller took the result (rule T4).
        const auto ended = std::ranges::find_if_not(all, std::mem_fn(&Lock::held));
        if (ended != all.end()) return detail::ended_early_error(*ended);
        std::ranges::sort(all, {}, &Lock::slot);
        return all;
    });
}

}  // namespace quorumlock
