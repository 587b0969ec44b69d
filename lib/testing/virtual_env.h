// An Env for tests, which control its clock, timers and random numbers. Nothing happens unless the
// test calls run() or advance(). Names, sockets and files are not available.
#pragma once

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
    explicit VirtualEnv(std::uint64_t seed = 1);

    Instant now() const noexcept override { return now_; }
    Nanos wall_now() const noexcept override;
    void arm(env::Timer& timer, Instant when) override { timers_.arm(timer, when); }
    void disarm(env::Timer& timer) noexcept override { timers_.disarm(timer); }
    void post(env::Task& task) override { tasks_.push(task); }
    void unpost(env::Task& task) noexcept override { tasks_.remove(task); }
    bool random_bytes(std::span<std::uint8_t> out) noexcept override;
    std::uint64_t random_u64() noexcept override;
    std::unique_ptr<env::Lookup> look_up(const std::string& host,
                                         env::LookupEvents& events) override;
    std::unique_ptr<env::Stream> connect(const env::Endpoint& to,
                                         env::StreamEvents& events) override;
    std::unique_ptr<env::HttpCall> request(const env::HttpRequest& request,
                                           env::HttpEvents& events) override;
    env::FileContent variable(const std::string& name) override;
    env::FileContent file(const std::string& path) override;

    /// Does everything that is due. The time does not change.
    void run();
    /// Calls run(), then advances the time and stops at every timer on the way.
    void advance(Nanos by);
    /// Advances the time to the next timer and does what is due. Returns false if there is no
    /// timer.
    bool advance_to_next();
    /// Advances the time without doing anything, as if the process was stopped.
    void skip(Nanos by) { now_ += by; }
    /// Returns true during run().
    bool in_event() const noexcept { return depth_ > 0; }

    /// Added to the wall clock. A test may change it, as an operator may.
    Nanos wall_offset{0};
    bool random_fails = false;
    std::size_t timers() const noexcept { return timers_.size(); }

  protected:
    bool run_tasks();
    /// Simulates the outside world. Returns false if there is nothing to do.
    virtual bool work() { return false; }

  private:
    Instant now_{std::chrono::seconds(1000)};
    std::uint64_t random_;
    env::TimerQueue timers_;
    env::TaskQueue tasks_;
    int depth_ = 0;
};

}  // namespace quorumlock::testing
