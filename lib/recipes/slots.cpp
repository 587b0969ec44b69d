// Checks the arguments for a semaphore, whose slots are ordinary locks (rule S1). The wait queues
// on the loop find the free ones.
#include <algorithm>
#include <cstdint>
#include <format>
#include <functional>
#include <memory>
#include <optional>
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

std::optional<Error> check_slots(std::string_view name, int slots, int permits, bool shared) {
    using detail::wrong_argument;
    using detail::wrong_option;
    if (slots < 1 || slots > detail::kMaxSlots)
        return wrong_option("slots", std::format("is {}; 1 .. 1000 are possible", slots));
    if (permits < 1 || permits > slots) {
        return wrong_option(
            "permits", std::format("is {}; it must be from 1 to the number of slots, which is {}",
                                   permits, slots));
    }
    if (shared) return wrong_option("shared", "is on: a slot is for one client at a time");
    const std::size_t size = detail::slot_name(name, slots - 1).size();
    if (size <= limits::kMaxResourceBytes) return std::nullopt;
    return wrong_argument("name", std::format("the name is {} bytes too long for one with slots",
                                              size - limits::kMaxResourceBytes));
}

Operation<Lock> start_slots(const detail::ServiceRef& service, std::string_view name, int slots,
                            int permits, const AcquireOptions& options, const std::stop_token& stop,
                            std::shared_ptr<detail::KeySet> set) {
    if (auto wrong = check_slots(name, slots, permits, options.shared))
        return Operation<Lock>::ready(*std::move(wrong));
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
