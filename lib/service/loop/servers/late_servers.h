// A new service waits for servers that start after it, such as a sidecar. Rule A3.
#pragma once

#include <chrono>

#include "lib/env/env.h"
#include "lib/protocol/quorum.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

class LateServers {
  public:
    explicit LateServers(Context& context) : context_(context) {}

    /// Returns true if the quorum depends on servers that may still come up. Their nodes then try
    /// again at short intervals, until stop() is called.
    bool await() {
        // With the default, a program reports a server that is down at once.
        if (context_.settings().options.connect_timeout <= std::chrono::seconds(1)) return false;
        int ready = 0, late = 0, quarantined = 0;
        for (const auto& node : context_.nodes()) {
            const CauseClass kind = node->status().cause.kind;
            if (node->ready()) {
                ++ready;
            } else if (kind == CauseClass::quarantined) {
                ++quarantined;  // The last server may show that this is a first start.
            } else if (!needs_a_person(kind)) {
                ++late;
            }
        }
        const int quorum = protocol::quorum(context_.node_count());
        if (ready >= quorum || late == 0 || ready + late + quarantined < quorum) return false;
        if (!timer_.armed()) pause();
        return true;
    }
    void stop() { context_.env().disarm(timer_); }

  private:
    void pause() {
        context_.env().arm(timer_, context_.env().event_now() + std::chrono::milliseconds(250));
    }
    void try_again() {
        pause();
        for (const auto& node : context_.nodes()) node->reconnect();
    }

    Context& context_;
    env::TimerOf<&LateServers::try_again> timer_{*this};
};

}  // namespace quorumlock::detail
