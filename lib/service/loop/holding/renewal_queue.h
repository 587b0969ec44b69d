// The renewals that are due while too many others are open. The lock that expires first gets the
// next room. On the loop. Rule E10.
#pragma once

#include <cstdint>
#include <functional>
#include <queue>
#include <utility>
#include <vector>

#include "lib/env/env.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

class RenewalQueue {
  public:
    class Events {
      public:
        /// The lease has left the queue. It may have ended or been extended meanwhile.
        virtual void on_renewal_room(Lease& lease) = 0;

      protected:
        ~Events() = default;
    };

    RenewalQueue(env::Env& env, Rounds& rounds, Events& events)
        : env_(env), rounds_(rounds), events_(events) {}

    /// Returns true if the lease may be renewed now. Otherwise it waits in the queue.
    bool admits(Lease& lease) {
        if (due_.empty() && rounds_.can_renew()) return true;
        if (lease.renewal_queued) return false;
        due_.push({lease.validity_end(), ++order_, &lease});
        lease.renewal_queued = true;
        if (!timer_.armed()) rounds_.wake_on_renewal_room(&timer_);
        return false;
    }
    void clear() {
        due_ = {};
        env_.disarm(timer_);
        rounds_.wake_on_renewal_room(nullptr);
    }

  private:
    friend class Invariants;

    /// An entry may outlast its lock, because the pool keeps the memory of a lease.
    struct Due {
        Instant expiry;
        std::uint64_t order;
        Lease* lease;
        bool operator>(const Due& other) const noexcept {
            return std::pair(expiry, order) > std::pair(other.expiry, other.order);
        }
    };

    void drain() {
        while (!due_.empty() && rounds_.can_renew()) {
            Lease& lease = *due_.top().lease;
            due_.pop();
            if (!lease.renewal_queued) continue;
            lease.renewal_queued = false;
            events_.on_renewal_room(lease);
        }
        due_.empty() ? clear() : rounds_.wake_on_renewal_room(&timer_);
    }

    env::Env& env_;
    Rounds& rounds_;
    Events& events_;
    std::priority_queue<Due, std::vector<Due>, std::greater<>> due_;
    std::uint64_t order_ = 0;
    env::TimerOf<&RenewalQueue::drain> timer_{*this};
};

}  // namespace quorumlock::detail
