// A TCP proxy with the defaults of HAProxy. It accepts connections while its server is down, and
// tries the server again for each of them, once a second and three times.
#pragma once

#include <deque>
#include <functional>
#include <utility>

#include "tests/sim/world/sim_link.h"
#include "tests/sim/world/sim_world.h"

namespace quorumlock::sim {

class RetryingProxy {
  public:
    /// `pass_on` returns false if the server is still down.
    RetryingProxy(World& world, std::function<bool(Link&)> pass_on)
        : world_(world), pass_on_(std::move(pass_on)) {}

    void hold(Link& link, int retries = 3) {
        link.awaits_handshake = true;
        held_.push_back({&link, world_.now() + kSecond, retries});
        schedule();
    }

  private:
    struct Held {
        Link* link;
        Time retry_at;
        int retries;
    };

    void schedule() {
        if (!held_.empty() && !retry_.armed()) world_.arm(retry_, held_.front().retry_at);
    }
    void retry() {
        const Held held = held_.front();
        held_.pop_front();
        schedule();
        if (pass_on_(*held.link)) return;
        if (held.retries > 1) return hold(*held.link, held.retries - 1);
        held.link->server_closes(Ending::fin);
    }

    World& world_;
    const std::function<bool(Link&)> pass_on_;
    std::deque<Held> held_;
    MemberEvent<RetryingProxy, &RetryingProxy::retry> retry_{*this};
};

}  // namespace quorumlock::sim
