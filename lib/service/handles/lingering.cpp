#include "lib/service/handles/lingering.h"

#include <mutex>
#include <new>
#include <vector>

#include "lib/env/per_process.h"
#include "lib/service/handles/service_state.h"

namespace quorumlock::detail {

namespace {

struct Lingering {
    std::mutex mutex;
    std::vector<std::weak_ptr<ServiceState>> services;
};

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

void end_lingering(const Closing& how) noexcept try {
    Lingering* const all = env::PerProcess<Lingering>::find();
    if (all == nullptr) return;
    std::unique_lock guard(all->mutex);
    const std::vector<std::weak_ptr<ServiceState>> services = all->services;
    guard.unlock();
    std::vector<Operation<void>> closing;
    for (const auto& each : services) {
        const std::shared_ptr<ServiceState> service = each.lock();
        if (!service) continue;
        // An open service keeps its locks, because other threads may still work under them.
        closing.push_back(service->is_closed() ? ServiceState::close(service, how)
                                               : ServiceState::start<void>(service, Verb::flush,
                                                                           [](auto&, auto&) {}));
    }
    for (Operation<void>& each : closing) handle_of(each)->wait_for_loop();
} catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the locks expire.
}

}  // namespace quorumlock::detail
