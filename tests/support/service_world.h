// A complete LockService in virtual time: all of the production code on top of scripted nodes.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/testing/scripted_node.h>

#include "lib/service/handles/service_state.h"
#include "lib/testing/serial_runner.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

class ServiceWorld {
  public:
    explicit ServiceWorld(int node_count, ServiceOptions options = {}, bool fences = false,
                          bool repeats = false)
        : scripted(node_count) {
        for (int i = 0; i < node_count; ++i) {
            nodes.push_back(&scripted[i]);
            scripted[i].fences = fences;
            scripted[i].repeats = repeats;
            scripted[i].shares = scripted[i].surveys = false;  // The least that a node can be.
        }
        auto made = std::make_unique<SerialRunner>(env);
        runner = made.get();
        auto loop = std::make_shared<detail::NodeLoop>(env, *made);
        detail::ServiceState::Nodes owned;
        (void)detail::make_own_nodes(scripted.factories(), loop, owned);
        auto settings = detail::check_options(options);
        state = std::make_shared<detail::ServiceState>(
            std::move(made), env, nullptr, std::move(*settings), std::move(owned), loop);
    }

    ~ServiceWorld() {
        locks.reset();
        env.run();
    }

    /// Opens the service. Call this after you have set up the nodes.
    LockService& open() {
        locks.emplace(detail::make_service(state));
        env.run();
        return *locks;
    }

    /// Lets `time` pass, and returns the result. The operation must be done by then.
    template <class T>
    Result<T> after(Nanos time, Operation<T> operation) {
        env.run();
        if (time > Nanos{0}) env.advance(time);
        return operation.get();
    }
    /// The lock is not renewed, so the nodes get only the requests that the test causes.
    Result<Lock> try_acquire(const std::string& resource, Nanos ttl = 1s) {
        return after(Nanos{0}, locks->try_acquire(resource, {.ttl = ttl, .renew = false}));
    }

    void set_all(ScriptedNode::Mode mode) { scripted.set_all(mode); }
    int holding(const std::string& resource) const { return scripted.holding(resource); }

    struct RecordingEnv final : VirtualEnv {
        void warn(std::string_view text) override { warnings.emplace_back(text); }
        std::vector<std::string> warnings;  ///< What a real service would print to stderr.
    };

    RecordingEnv env;
    ScriptedNodes scripted;
    std::vector<ScriptedNode*> nodes;
    SerialRunner* runner = nullptr;
    std::shared_ptr<detail::ServiceState> state;
    std::optional<LockService> locks;
};

}  // namespace quorumlock::testing
