// Many waiters for one resource of a ServiceWorld. Another process may hold it.
#pragma once

#include <deque>
#include <string>

#include "tests/support/service_world.h"

namespace quorumlock::testing {

class Waiters {
  public:
    static constexpr Nanos kTtl = std::chrono::seconds(10);

    explicit Waiters(int nodes = 3, ServiceOptions options = {}, bool fences = false)
        : world(nodes, options, fences) {}

    /// `notifies`: whether the nodes send notifications.
    void open(bool notifies) {
        for (auto* node : world.nodes) node->notifies = notifies;
        world.open();
    }
    Operation<Lock>& wait(Nanos longest = std::chrono::minutes(10), std::stop_token stop = {}) {
        all.push_back(world.locks->acquire("r", {.ttl = kTtl, .wait = longest, .renew = false},
                                           std::move(stop)));
        world.env.run();
        return all.back();
    }
    void wait_many(int count) {
        for (int i = 0; i < count; ++i) wait();
    }
    /// Another process holds the lock on all nodes.
    void hold_elsewhere(Nanos left = std::chrono::hours(1)) {
        for (auto* node : world.nodes) node->keys["r"] = {"foreign", world.env.now() + left};
    }
    /// The number of requests to all nodes together.
    std::size_t asked(const std::string& step = "acquire") const {
        std::size_t sum = 0;
        for (const auto* node : world.nodes) sum += node->count(step);
        return sum;
    }
    void forget_log() {
        for (auto* node : world.nodes) node->log.clear();
    }
    /// Notifies the waiters of a change without a name, and runs what follows at once.
    void notify_any() {
        world.nodes[0]->notify("");
        world.env.run();
    }
    /// The index of the first node that a waiter asks now. There must be a waiter that was refused.
    std::size_t find_first() {
        forget_log();
        notify_any();
        for (std::size_t i = 0; i < world.nodes.size(); ++i) {
            if (world.nodes[i]->count("acquire") > 0) return i;
        }
        return world.nodes.size();
    }
    /// The indexes of the waiters that are done: "0 2".
    std::string done() const {
        std::string text;
        for (std::size_t i = 0; i < all.size(); ++i) {
            if (all[i].done()) text += (text.empty() ? "" : " ") + std::to_string(i);
        }
        return text;
    }

    ServiceWorld world;
    std::deque<Operation<Lock>> all;
};

}  // namespace quorumlock::testing
