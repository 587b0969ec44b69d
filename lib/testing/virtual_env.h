// An Env for tests, which control its clock, timers and random numbers. Nothing happens unless the
// test calls run() or advance(). Names, sockets and files are not available.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

#include "lib/env/env.h"
#include "lib/env/task_queue.h"
#include "lib/env/timer_queue.h"

namespace quorumlock::testing {

class VirtualEnv : public env::Env {
  public:
    /// Same seed, same random numbers. The clock starts at 1000 s.
    explicit VirtualEnv(std::uint64_t seed = 1) : random_(seed * 0x9e3779b97f4a7c15ULL + 1) {}

    Instant now() const noexcept override { return now_; }
    Nanos wall_now() const noexcept override {
        return now_.time_since_epoch() + std::chrono::seconds(1'700'000'000) + wall_offset;
    }

    void arm(env::Timer& timer, Instant when) override { timers_.arm(timer, when); }
    void disarm(env::Timer& timer) noexcept override { timers_.disarm(timer); }
    void post(env::Task& task) override { tasks_.push(task); }
    void unpost(env::Task& task) noexcept override { tasks_.remove(task); }
    bool random_bytes(std::span<std::uint8_t> out) noexcept override {
        if (random_fails) return false;
        for (auto& byte : out) byte = static_cast<std::uint8_t>(random_u64() >> 56);
        return true;
    }

    std::uint64_t random_u64() noexcept override {
        // splitmix64
        random_ += 0x9e3779b97f4a7c15ULL;
        std::uint64_t z = random_;
        z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ULL;
        z = (z ^ (z >> 27)) * 0x94d049bb133111ebULL;
        return z ^ (z >> 31);
    }

    std::unique_ptr<env::Lookup> look_up(const std::string&, env::LookupEvents&) override {
        QL_CHECK(!"there are no names in virtual time");
        return nullptr;
    }

    std::unique_ptr<env::Stream> connect(const env::Endpoint&, env::StreamEvents&) override {
        QL_CHECK(!"there are no sockets in virtual time");
        return nullptr;
    }

    std::unique_ptr<env::HttpCall> request(const env::HttpRequest&, env::HttpEvents&) override {
        QL_CHECK(!"there is no HTTP in virtual time");
        return nullptr;
    }

    env::FileContent variable(const std::string&) override { return {false, "", "not set"}; }
    env::FileContent file(const std::string&) override {
        return {false, "", "no such file or directory"};
    }

    /// Does everything that is due. The time does not change.
    void run() {
        ++depth_;
        timers_.fire_due(now_);
        for (int turn = 0; run_tasks() || work(); ++turn) {
            QL_CHECK(turn < kTooManyTurns);  // a task that posts itself for ever
        }
        if (--depth_ == 0) after_events.run(SIZE_MAX);
    }

    /// Calls run(), then advances the time and stops at every timer on the way.
    void advance(Nanos by) {
        const Instant target = now_ + by;
        run();
        for (int turn = 0; !timers_.empty() && timers_.next() <= target; ++turn) {
            QL_CHECK(turn < kTooManyTurns);  // a timer that always arms itself again for now
            advance_to_next();
        }
        now_ = target;
    }

    /// Advances the time to the next timer and does what is due. Returns false if there is no
    /// timer.
    bool advance_to_next() {
        if (timers_.empty()) return false;
        now_ = std::max(now_, timers_.next());
        run();
        return true;
    }

    /// Advances the time without doing anything, as if the process was stopped.
    void skip(Nanos by) { now_ += by; }
    /// Returns true during run().
    bool in_event() const noexcept { return depth_ > 0; }

    /// These tasks run when the outermost run() ends.
    env::TaskQueue after_events;
    /// Added to the wall clock. A test may change it, as an operator may.
    Nanos wall_offset{0};
    bool random_fails = false;
    std::size_t timers() const noexcept { return timers_.size(); }

  protected:
    bool run_tasks() {
        const bool any = !tasks_.empty();
        while (env::Task* const task = tasks_.pop()) task->run();
        return any;
    }

    /// Simulates the outside world. Returns false if there is nothing to do.
    virtual bool work() { return false; }

  private:
    static constexpr int kTooManyTurns = 1'000'000;
    Instant now_{std::chrono::seconds(1000)};
    std::uint64_t random_;
    env::TimerQueue timers_;
    env::TaskQueue tasks_;
    int depth_ = 0;
};

}  // namespace quorumlock::testing
