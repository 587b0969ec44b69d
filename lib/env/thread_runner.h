// The Runner with two threads of its own. One runs the loop, and after each turn the callbacks
// that came up in it. If these take long, the other thread takes over the loop. So a callback needs
// no thread switch, and user code cannot stop the loop. A blocking call needs none either: the loop
// is lent to a caller that is alone, and taken back when its calls stop.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "lib/env/loan.h"
#include "lib/env/loop_runner.h"
#include "lib/env/urgent_callbacks.h"

namespace quorumlock::env {

class ThreadRunner final : public LoopRunner {
  public:
    ~ThreadRunner() override;

    bool in_callers_loop() const noexcept override { return false; }
    void start(std::function<void()> out_of_memory) override;
    void lend_loop_when(std::function<bool()> idle, Nanos period) override {
        lends_when_ = std::move(idle);
        loan_period_ = period;
    }
    void stop(std::shared_ptr<void> owner) override;

    void run_in_loop(Task& task) override;
    bool wait(Signal& signal) override;
    void call_back_urgently(Task& task) override;
    void after_turn(Task& task) override;
    void take_turns(const std::function<bool()>& done) override;
    void take_back() override;
    void expect_callback() override;
    void let_callers_call_back() override { callers_call_back_ = true; }
    bool on_callback_thread() const noexcept override;

  private:
    void before_wait() override;
    bool about_to_wait() override;
    void on_queued(Lock& lock) override;
    void run_callbacks(Lock& lock) override;
    std::optional<Error> make_threads() override;

    void work(std::size_t self);
    void turn(Lock& lock);
    bool catch_up(Lock& lock);
    void finish_turn(Lock& lock);
    void stand_by(std::size_t self, Lock& lock);
    void consider_lending(Lock& lock);
    void watch_loan(Lock& lock);
    template <class F>
    void borrow(F use);
    LoanStep step(LoanEvent event) noexcept;
    void end_loan(Lock& lock);
    bool is_borrower() const noexcept {
        return has_borrower(loan_) && on_loop_ == std::this_thread::get_id();
    }

    std::function<bool()> lends_when_;
    Nanos loan_period_{0};
    std::atomic<bool> callers_call_back_{false};
    /// Callers that have gone to sleep since no operation was open.
    std::atomic<unsigned> sleepers_{0};
    std::atomic<Loan> loan_{Loan::ours};  ///< Changed under the mutex.
    std::array<std::thread, 2> threads_;
    const std::shared_ptr<UrgentCallbacks> urgent_ = std::make_shared<UrgentCallbacks>();

    // Used only on the loop.
    TaskQueue after_turn_;
    bool in_turn_ = false;

    // Guarded by the mutex.
    std::condition_variable changed_;
    std::condition_variable returned_;                 // the loop is neither lent nor borrowed
    std::chrono::steady_clock::time_point called_at_;  // when callbacks last started
    std::size_t turner_ = 0;    // the thread that runs the loop, as an index of threads_
    std::uint64_t served_ = 0;  // how often take_turns() has got its result
    int working_ = 0;           // threads that have not ended
    bool started_ = false;
    bool resting_ = false;        // the other thread sleeps until callbacks start
    bool stops_ = false;          // stop() was called
    std::shared_ptr<void> last_;  // the owner, released by the last thread
};

}  // namespace quorumlock::env
