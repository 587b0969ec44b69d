// The limited capacity of a server for new connections. Each costs it the time of a TLS handshake,
// in the order of arrival, also if the client has given up meanwhile.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

#include "tests/sim/world/sim_link.h"
#include "tests/sim/world/sim_world.h"

namespace quorumlock::sim {

struct Capacity {
    Time handshake = 0;         ///< Zero: the capacity is unlimited.
    std::size_t backlog = 511;  ///< The kernel ignores connects while this many wait.
    /// As in Redis, commands wait for all handshakes of a turn. Otherwise a proxy does these.
    bool delays_commands = true;
};

class Acceptor {
  public:
    /// `on_done` gets each connection after its handshake.
    Acceptor(World& world, const Capacity& capacity, std::function<void(Link&)> on_done)
        : world_(world), capacity_(capacity), on_done_(std::move(on_done)) {}

    bool is_full() const noexcept { return queue_.size() >= capacity_.backlog; }
    bool delays_commands() const noexcept { return capacity_.delays_commands && left_in_turn_ > 0; }

    void add(Link& link) {
        link.awaits_handshake = true;
        queue_.push_back(&link);
        schedule();
    }
    void set_frozen(bool frozen) {
        frozen_ = frozen;
        world_.disarm(done_);
        schedule();
    }
    /// The process ends. Returns the connections that were waiting.
    std::deque<Link*> crash() {
        world_.disarm(done_);
        left_in_turn_ = 0;
        return std::exchange(queue_, {});
    }

  private:
    void schedule() {
        if (frozen_ || queue_.empty() || done_.armed()) return;
        if (left_in_turn_ == 0) left_in_turn_ = queue_.size();
        constexpr int kKnocksPerHandshake = 30;
        const int share = queue_.front()->bypasses_tls ? kKnocksPerHandshake : 1;
        world_.arm(done_, world_.now() + capacity_.handshake / share);
    }
    void finish() {
        Link& link = *queue_.front();
        queue_.pop_front();
        --left_in_turn_;
        link.end_handshake();
        on_done_(link);
        schedule();
    }

    World& world_;
    const Capacity capacity_;
    const std::function<void(Link&)> on_done_;
    std::deque<Link*> queue_;
    std::size_t left_in_turn_ = 0;
    bool frozen_ = false;
    MemberEvent<Acceptor, &Acceptor::finish> done_{*this};
};

}  // namespace quorumlock::sim
