#include <quorumlock/testing/virtual_time.h>

#include <utility>

#include "lib/service/handles/service_state.h"
#include "lib/testing/serial_runner.h"
#include "lib/testing/virtual_env.h"

namespace quorumlock::testing {

namespace {

void delete_service(detail::ServiceState* state) {
    // A close that did not have to wait has left the observer's last events in the queue.
    static_cast<SerialRunner&>(state->runner()).drain();
    delete state;
}

}  // namespace

VirtualTime::VirtualTime(std::uint64_t seed) : env_(std::make_shared<VirtualEnv>(seed)) {}

VirtualTime::~VirtualTime() { env_->run(); }

Result<LockService> VirtualTime::open(ServiceOptions options) {
    if (options.loop != nullptr) {
        return Error(Errc::invalid_argument, "loop is set: virtual time has no libuv loop");
    }
    auto runner = std::make_unique<SerialRunner>(env_);
    // A callback may destroy its own service. Free the service only after the callback returns.
    const auto destroy = [](detail::ServiceState* state) {
        auto& env = static_cast<VirtualEnv&>(state->env());
        if (!env.in_event()) return delete_service(state);
        env.after_events.push(env::new_task([state] { delete_service(state); }));
    };
    return detail::open_service(options, {}, std::move(runner), *env_, nullptr, env_, destroy);
}

Instant VirtualTime::now() const noexcept { return env_->now(); }

void VirtualTime::run() { env_->run(); }

void VirtualTime::advance(Nanos by) { env_->advance(by); }

void VirtualTime::skip(Nanos by) { env_->skip(by); }

}  // namespace quorumlock::testing
