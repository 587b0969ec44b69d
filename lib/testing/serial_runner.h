// A Runner without threads: the test's thread runs the loop and the callbacks.
#pragma once

#include <memory>
#include <utility>

#include "lib/env/driver.h"
#include "lib/env/runner.h"
#include "lib/env/task_queue.h"
#include "lib/testing/virtual_env.h"

namespace quorumlock::testing {

class SerialRunner final : public env::Runner {
  public:
    /// A blocking call returns at once. The test itself advances the time.
    explicit SerialRunner(VirtualEnv& env) : env_(env) {}
    /// A blocking call advances the time, timer by timer, until it has its result.
    explicit SerialRunner(std::shared_ptr<VirtualEnv> env)
        : kept_(std::move(env)), env_(*kept_), blocks_(true) {}
    ~SerialRunner() override {
        drain();
        env_.unpost(turn_);
        *alive_ = false;
    }

    void run_in_loop(env::Task& task) override {
        inbox_.push(task);
        if (!inside_) drain_inbox();
    }
    void run_later(env::Task& task) override {
        later_.push(task);
        env_.post(turn_);
    }
    bool wait(env::Signal& signal) override {
        if (!signal.is_set() && !on_callback_thread()) {
            offer_time();  // A task may next await something else that needs time, such as a loss.
            env_.run();
            while (!signal.is_set() && env_.advance_to_next()) {
            }
        }
        return signal.is_set();
    }
    void expect_callback() override {
        if (!on_callback_thread()) offer_time();
    }
    void call_back(env::Task& task) override {
        callbacks_.push(task);
        env_.post(turn_);
    }
    bool on_callback_thread() const noexcept override {
        return !blocks_ || inside_ || env_.in_event();
    }

    void drain() {
        env::TaskQueue batch;
        later_.move_to(batch);
        while (env::Task* task = batch.pop()) task->run();
        drain_inbox();
        const std::shared_ptr<bool> alive = alive_;
        while (env::Task* task = callbacks_.pop()) {
            task->run();
            if (!*alive) return;  // The callback was the last owner of the service.
            drain_inbox();
        }
    }

  private:
    void offer_time() {
        env::offer_driver([time = kept_](const std::function<bool()>& done) {
            time->run();
            while (!done() && time->advance_to_next()) {
            }
        });
    }
    void drain_inbox() {
        inside_ = true;
        while (env::Task* task = inbox_.pop()) task->run();
        inside_ = false;
    }

    const std::shared_ptr<VirtualEnv> kept_;
    VirtualEnv& env_;
    env::TaskOf<&SerialRunner::drain> turn_{*this};
    env::TaskQueue inbox_;
    env::TaskQueue later_;
    env::TaskQueue callbacks_;
    const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
    const bool blocks_ = false;
    bool inside_ = false;
};

}  // namespace quorumlock::testing
