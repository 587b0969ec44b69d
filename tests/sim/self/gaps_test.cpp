// Clients outside the line get a lock that waiters keep busy. Rule W5.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include <quorumlock/election.h>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {
namespace {

/// Each process holds the lock for a while, and calls again at once. One more is the outsider.
class BusyLock {
  public:
    BusyLock(std::uint64_t seed, int processes, Time hold)
        : plan_(draw_plan(seed, processes + 1)), drill_(plan_, false), hold_(hold) {
        for (const auto& service : drill_.stage.services) service->open();
        locks_.resize(drill_.stage.services.size());
        for (std::size_t process = 1; process < locks_.size(); ++process) call(process);
        drill_.pass(kSecond, 2 * kSecond);
    }
    ~BusyLock() {
        over_ = true;
        candidate_.reset();
        locks_.clear();
        drill_.finish();
    }

    /// Returns how long the outsider takes. A candidate waits like a client without the line.
    Time admit(bool polls) {
        const Time start = drill_.now();
        if (polls) {
            poll();
        } else {
            ElectionOptions options;
            options.on_elected = [this](std::uint64_t) { admitted_ = true; };
            candidate_.emplace(service(0), "r", options);
        }
        while (!admitted_ && drill_.stage.world.step(start + kMinute)) {
        }
        return drill_.now() - start;
    }

  private:
    static Plan draw_plan(std::uint64_t seed, int processes) {
        Plan plan = Drill::draw_plan(seed, 3, processes);
        for (NodePlan& node : plan.nodes) {
            node.base = 200 * kMicro;
            node.jitter = node.base / 2;
        }
        for (ProcessPlan& process : plan.processes) process.longest_lag = 0;
        return plan;
    }
    LockService& service(std::size_t process) { return drill_.stage.services[process]->locks(); }

    void call(std::size_t process) {
        service(process).acquire("r", {.wait = Nanos(kMinute)}).then([=, this](Result<Lock> lock) {
            if (!lock || over_) return;
            locks_[process] = *std::move(lock);
            drill_.stage.at(drill_.now() + hold_, [=, this] {
                locks_[process].release().then([=, this](const Result<void>& released) {
                    if (released && !over_) call(process);
                });
            });
        });
    }

    void poll() {
        service(0).try_acquire("r").then([this](const Result<Lock>& lock) {
            admitted_ = lock.has_value();
            const Time pause = drill_.luck.between(50 * kMilli, 150 * kMilli);
            if (!over_) drill_.stage.at(drill_.now() + pause, [this] { poll(); });
        });
    }

    const Plan plan_;
    Drill drill_;
    const Time hold_;
    std::vector<Lock> locks_;
    std::optional<Election> candidate_;
    bool admitted_ = false, over_ = false;
};

Time median_wait(int processes, Time hold, bool polls) {
    std::vector<Time> waits;
    for (std::uint64_t seed = 1; seed <= 5; ++seed)
        waits.push_back(BusyLock(seed, processes, hold).admit(polls));
    std::ranges::sort(waits);
    return waits[waits.size() / 2];
}

TEST(Outsiders, one_that_waits_gets_a_busy_lock_within_seconds) {
    for (const int processes : {1, 4}) {
        for (const Time hold : {10 * kMilli, 300 * kMilli})
            EXPECT_LT(median_wait(processes, hold, false), 4 * kSecond) << processes << " " << hold;
    }
}

TEST(Outsiders, so_does_one_that_polls_if_the_holds_are_short) {
    for (const int processes : {1, 4})
        EXPECT_LT(median_wait(processes, 10 * kMilli, true), 4 * kSecond) << processes;
}

}  // namespace
}  // namespace quorumlock::sim
