// The production Runner. It has two threads. One runs the loop, and after each turn the callbacks
// that came up in it. If these take long, the other thread takes over the loop. So a callback needs
// no thread switch, and user code cannot stop the loop. A blocking call needs none either: the loop
// is lent to a caller that is alone, and taken back when its calls stop. In a caller's loop
// everything happens there, and no thread is started.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include <quorumlock/result.h>

#include "lib/env/runner.h"
#include "lib/env/system.h"
#include "lib/env/task_queue.h"
#include "lib/env/urgent_callbacks.h"
#include "lib/env/uv_env.h"

namespace quorumlock::env {

class LoopRunner final : public Runner, private UvEnv::TurnEvents {
  public:
    /// `callers_loop` null: creates its own loop and threads, which wait for start().
    static Result<std::unique_ptr<LoopRunner>> create(uv_loop_s* callers_loop);
    ~LoopRunner() override;
    /// Destroys a runner that was never started. In a caller's loop that takes some turns of the
    /// loop.
    static void discard(std::unique_ptr<Runner> runner);

    UvEnv& env() noexcept { return *env_; }
    bool in_callers_loop() const noexcept { return callers_loop_; }
    /// Starts the own loop. `out_of_memory` is called on the loop, once, if something there was
    /// broken off because memory ran out.
    void start(std::function<void()> out_of_memory = {});
    /// Lets uv_run() of a caller's loop return while nothing is queued and idle() is true. Call it
    /// before start().
    void let_loop_end_when(std::function<bool()> idle) { idle_ = std::move(idle); }
    /// Lets a caller that blocks turn the own loop. It is lent while idle() is true, which means
    /// that no operation is open. It is taken back when no call has ended for `period`. Call it
    /// before start().
    void lend_loop_when(std::function<bool()> idle, Nanos period = std::chrono::milliseconds(1)) {
        lends_when_ = std::move(idle);
        loan_period_ = period;
    }
    /// Ends the loop and then both threads, after the callbacks that are queued. If called in a
    /// callback, the thread of that callback ends by itself later. Tasks that are handed in
    /// afterwards run at once in the calling thread. `owner` is kept alive while something runs,
    /// because a task may drop its last reference.
    void stop(std::shared_ptr<void> owner);
    /// Runs all queued tasks now, in this thread. The loop has ended, so nothing else will run
    /// them.
    void drain();
    /// The same for a caller's loop, which runs nothing of ours from now on.
    void end_in_callers_loop(std::weak_ptr<void> owner);

    void run_in_loop(Task& task) override;
    void run_later(Task& task) override;
    bool wait(Signal& signal) override;
    void call_back(Task& task) override;
    void call_back_urgently(Task& task) override;
    void after_turn(Wakeup& task) override;
    void take_turns(const std::function<bool()>& done) override;
    void take_back() override;
    void expect_callback() override;
    void let_callers_call_back() override { callers_call_back_ = true; }
    bool on_callback_thread() const noexcept override;

  private:
    using Lock = std::unique_lock<std::mutex>;

    explicit LoopRunner(bool callers_loop) : callers_loop_(callers_loop) {
        fork_mark_ = fork_guard_.mark();
    }

    void before_wait() override;
    bool about_to_wait() override;
    void woke() override;

    std::optional<Error> make_threads();
    void work(std::size_t self);
    void turn(Lock& lock);
    bool catch_up(Lock& lock);
    void finish_turn(Lock& lock);
    void stand_by(std::size_t self, Lock& lock);
    void consider_lending(Lock& lock);
    void watch_loan(Lock& lock);
    template <class F>
    void borrow(F use);
    void end_loan(Lock& lock);
    bool is_borrower() const noexcept {
        return borrowed_ && on_loop_ == std::this_thread::get_id();
    }
    void run_callbacks(Lock& lock);
    void run_all(TaskQueue& queue, Lock& lock);
    void queue(Task& task, TaskQueue& where, Lock& lock);
    bool has_work() const noexcept { return !inbox_.empty() || !later_.empty(); }

    const bool callers_loop_;
    std::function<bool()> idle_;
    std::function<bool()> lends_when_;
    Nanos loan_period_{0};
    std::atomic<bool> callers_call_back_{false};
    /// Callers that have gone to sleep since no operation was open.
    std::atomic<unsigned> sleepers_{0};
    /// Callers may turn the loop, and our threads don't. Changed under the mutex.
    std::atomic<bool> lent_{false};
    ForkGuard fork_guard_;
    std::unique_ptr<UvEnv> env_;
    std::array<std::thread, 2> threads_;
    const std::shared_ptr<UrgentCallbacks> urgent_ = std::make_shared<UrgentCallbacks>();
    /// The thread that runs the loop, and the one that runs callbacks. Often the same one.
    std::atomic<std::thread::id> on_loop_{};
    std::atomic<std::thread::id> in_callbacks_{};

    // Used only on the loop.
    TaskQueue after_turn_;  // Wakeups
    bool in_turn_ = false;

    std::mutex mutex_;  // guards all below; never held while a task or a callback runs
    std::condition_variable changed_;
    std::condition_variable returned_;  // the loop is neither lent nor borrowed
    TaskQueue inbox_;
    TaskQueue later_;
    TaskQueue callbacks_;
    std::chrono::steady_clock::time_point called_at_;  // when the last batch of them was started
    std::function<void()> out_of_memory_;
    std::size_t turner_ = 0;    // the thread that runs the loop, as an index of threads_
    std::uint64_t served_ = 0;  // how often take_turns() has got its result
    int working_ = 0;           // threads that have not ended
    bool started_ = false;
    bool borrowed_ = false;     // a caller is on the loop
    bool polling_ = false;      // the loop is, or is about to be, waiting for events
    bool calling_ = false;      // a thread is running callbacks
    bool resting_ = false;      // the other thread sleeps until callbacks start
    bool called_back_ = false;  // callbacks ran in this turn of a caller's loop
    bool stops_ = false;        // stop() was called
    bool ended_ = false;        // the loop has ended; see stop() and end_in_callers_loop()
    bool callbacks_ended_ = false;
    bool draining_ = false;  // a thread is in drain()
    std::weak_ptr<void> owner_;
    std::shared_ptr<void> last_;  // the owner, released by the last thread
};

}  // namespace quorumlock::env
