#include "lib/service/handles/lingering.h"

#include <mutex>
#include <new>
#include <vector>

#include "lib/env/os/exit.h"
#include "lib/env/per_process.h"
#include "lib/service/handles/service_state.h"

namespace quorumlock::detail {

namespace {

struct Lingering {
    std::mutex mutex;
    std::vector<std::weak_ptr<ServiceState>> services;
};

/// Starts an operation on each service, and waits for all of them.
template <class Start>
void await_each(Start start) noexcept try {
    Lingering* const all = env::PerProcess<Lingering>::find();
    if (all == nullptr) return;
    std::unique_lock guard(all->mutex);
    const std::vector<std::weak_ptr<ServiceState>> services = all->services;
    guard.unlock();
    std::vector<Operation<void>> started;
    for (const auto& each : services) {
        if (const auto service = each.lock()) started.push_back(start(service));
    }
    for (Operation<void>& each : started) handle_of(each)->wait_for_loop();
} catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the locks expire.
}

Operation<void> flush(const std::shared_ptr<ServiceState>& service) {
    return ServiceState::start<void>(service, Verb::flush, [](auto&, auto&) {});
}

/// Runs after the program's exit handlers and static destructors, which may wait for its work.
[[gnu::destructor(102)]] void end_lingering_at_exit() {
    end_lingering({Closing::Kind::at_exit, env::thread_tag()});
}

}  // namespace

void add_lingering(const std::shared_ptr<ServiceState>& service) {
    Lingering& all = env::PerProcess<Lingering>::get();
    const std::lock_guard guard(all.mutex);
    std::erase_if(all.services, [](const auto& each) { return each.expired(); });
    all.services.push_back(service);
}

/// Exit handlers and static destructors run in reverse order, so this one precedes those that exist
/// by now. A reconnect may need OpenSSL, and the objects of an observer or a password provider.
void await_background_releases_at_exit() noexcept {
    (void)quorumlock_at_exit([] { await_background_releases(); });
}

void await_background_releases() noexcept { await_each(flush); }

void end_lingering(const Closing& how) noexcept {
    await_each([&how](const std::shared_ptr<ServiceState>& service) {
        if (service->is_closed()) return ServiceState::close(service, how);
        // The objects that its callbacks use may have been destroyed.
        if (how.kind == Closing::Kind::at_exit)
            service->post([&core = service->core()] { core.mute(); });
        // An open service keeps its locks, because other threads may still work under them.
        return flush(service);
    });
}

}  // namespace quorumlock::detail
