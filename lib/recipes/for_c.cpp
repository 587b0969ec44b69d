#include <quorumlock/detail/for_c.h>

#include "lib/recipes/campaign.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

Operation<Lock> campaign(const LockService& locks, std::string_view name, Nanos ttl,
                         const std::stop_token& stop) {
    return campaign(ServiceRef(locks), name, {.ttl = ttl, .renew = true}, stop);
}

void stop_renewing(const Lock& lock) noexcept { ServiceRef::end_renewals_by(lock, Instant{}); }

bool may_detach(const Lock& lock) noexcept { return !ServiceRef::check_detach(lock); }

}  // namespace quorumlock::detail
