#include "lib/c/options.h"

#include <algorithm>
#include <cstring>
#include <string>

#include "lib/base/bounds.h"

namespace quorumlock::c {

namespace {

Nanos ms(std::int64_t count) { return clamped<std::chrono::milliseconds>(count); }

void set(Nanos& option, std::int64_t given) {
    if (given != 0) option = ms(given);
}

/// Copies the caller's struct, whose size depends on the caller's header. If that header is older,
/// the missing options are zero. If it is newer, the options that this library does not know must
/// be zero, because they would have no effect.
template <class T>
Result<T> whole(const T* given, const char* name) {
    T all{};
    if (given == nullptr) return all;
    const std::size_t size = given->size;
    if (size <= sizeof(all.size) || size > 4096) {
        return Error(Errc::invalid_argument, std::string(name) + ".size must be sizeof(" + name +
                                                 "), not " + std::to_string(size));
    }
    const auto* bytes = reinterpret_cast<const unsigned char*>(given);
    if (size > sizeof all && std::any_of(bytes + sizeof all, bytes + size,
                                         [](unsigned char byte) { return byte != 0; })) {
        return Error(Errc::unsupported, std::string(name) +
                                            " has an option that this version of the library does "
                                            "not know; it is older than your header");
    }
    std::memcpy(&all, given, std::min(size, sizeof all));
    return all;
}

}  // namespace

Result<ServiceOptions> service_options(const ql_service_options* given) {
    const auto all = whole(given, "ql_service_options");
    if (!all) return all.error();
    ServiceOptions options;
    set(options.max_ttl, all->max_ttl);
    set(options.node_timeout, all->node_timeout);
    set(options.connect_timeout, all->connect_timeout);
    set(options.min_validity, all->min_validity);
    set(options.drain_timeout, all->drain_timeout);
    set(options.fence_retention, all->fence_retention);
    set(options.retry_delay, all->retry_delay);
    set(options.retry_delay_max, all->retry_delay_max);
    if (all->drift_factor != 0) options.drift_factor = all->drift_factor;
    if (all->max_backlog != 0) options.max_backlog = all->max_backlog;
    switch (all->restart_guard) {
        case QL_GUARD_AUTOMATIC:
            break;
        case QL_GUARD_STRICT:
            options.restart_guard = RestartGuard::strict;
            break;
        case QL_GUARD_OFF:
            options.restart_guard = RestartGuard::off;
            break;
        default:
            return Error(Errc::invalid_argument, "restart_guard must be one of ql_restart_guard");
    }
    if (all->client_name != nullptr) options.client_name = all->client_name;
    if (all->label != nullptr) options.label = all->label;
    return options;
}

Result<AcquireOptions> acquire_options(const ql_acquire_options* given,
                                       const AcquireOptions& defaults, int* slots) {
    const auto all = whole(given, "ql_acquire_options");
    if (!all) return all.error();
    AcquireOptions options = defaults;
    set(options.ttl, all->ttl);
    set(options.wait, all->wait);
    if (all->renew != 0 || options.renew.on) {
        options.renew = Renewal(ms(all->renew_every), ms(all->max_hold));
    }
    options.fence = all->no_fence == 0;
    options.shared = all->shared != 0;
    if (slots != nullptr) *slots = all->slots;
    return options;
}

}  // namespace quorumlock::c
