#include "lib/env/loop_runner.h"

#include <system_error>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/caller_guard.h"

namespace quorumlock::env {

namespace {

/// How long wait() gives a caller's loop that nobody has run yet.
constexpr auto kPatience = std::chrono::seconds(1);
/// How long callbacks may hold up the loop before the other thread takes it over. While
/// callbacks keep coming, that thread wakes once in this time, which costs about 1 % of the rate.
constexpr auto kLongCallback = std::chrono::milliseconds(2);

}  // namespace

Result<std::unique_ptr<LoopRunner>> LoopRunner::create(uv_loop_s* callers_loop) {
    std::unique_ptr<LoopRunner> runner(new LoopRunner(callers_loop != nullptr));
    auto env = UvEnv::create(callers_loop, *runner);
    if (!env) return std::move(env).error();
    runner->env_ = std::move(*env);
    if (callers_loop == nullptr) {
        if (auto error = runner->make_threads()) return *std::move(error);
    }
    return runner;
}

std::optional<Error> LoopRunner::make_threads() {
    try {
        for (std::size_t i = 0; i < threads_.size(); ++i) {
            threads_[i] = start_thread("ql-loop", [this, i] { work(i); });
            ++working_;
        }
    } catch (const std::system_error& error) {
        return Error(Errc::no_quorum,
                     std::string("the system gives this process no more threads: ") + error.what());
    }
    return std::nullopt;
}

LoopRunner::~LoopRunner() {
    if (forked()) {  // A forked child does not have the threads: detach their handles.
        for (std::thread& thread : threads_) {
            if (thread.joinable()) thread.detach();
        }
        return;
    }
    stop(nullptr);
}

void LoopRunner::discard(std::unique_ptr<Runner> runner) {
    auto* const self = static_cast<LoopRunner*>(runner.get());
    if (!self->callers_loop_) return;
    (void)runner.release();
    self->env_->close_handles([self] { delete self; });
}

void LoopRunner::start(std::function<void()> out_of_memory) {
    const Lock lock(mutex_);
    out_of_memory_ = std::move(out_of_memory);
    started_ = true;
    changed_.notify_all();
}

void LoopRunner::stop(std::shared_ptr<void> owner) {
    if (callers_loop_) return;
    const auto self = std::this_thread::get_id();
    const bool in_callback = on_callback_thread();
    // The callback thread may be waiting for a spare thread, so that one waits for nobody.
    const bool spare = urgent_->on_spare_thread();
    {
        Lock lock(mutex_);
        if (stops_) return;
        stops_ = true;
        owner_ = owner;
        for (const std::thread& thread : threads_) {
            if (spare || thread.get_id() == self) last_ = owner;
        }
        changed_.notify_all();
        end_loan(lock);
    }
    for (std::thread& thread : threads_) {
        if (spare || thread.get_id() == self) {
            thread.detach();
        } else if (thread.joinable()) {
            thread.join();
        }
    }
    if (!in_callback) urgent_->wait();
}

bool LoopRunner::on_callback_thread() const noexcept {
    const auto self = std::this_thread::get_id();
    return in_callbacks_.load(std::memory_order_relaxed) == self ||
           on_loop_.load(std::memory_order_relaxed) == self || urgent_->on_spare_thread();
}

void LoopRunner::run_in_loop(Task& task) {
    // The caller probably waits next, so don't wake a thread of ours to send the commands.
    bool queued = false;
    borrow([&](Lock&) {
        inbox_.push(task);
        queued = true;
    });
    if (queued) return;
    Lock lock(mutex_);
    if (!ended_) return queue(task, inbox_, lock);
    inbox_.push(task);
    lock.unlock();
    drain();
}

void LoopRunner::run_later(Task& task) {
    Lock lock(mutex_);
    QL_CHECK(!ended_);
    queue(task, later_, lock);
}

/// Unlocks `lock`.
void LoopRunner::queue(Task& task, TaskQueue& where, Lock& lock) {
    where.push(task);
    if (idle_ && on_loop_ == std::this_thread::get_id()) env_->keep_alive(true);
    if (is_borrower()) return lock.unlock();
    end_loan(lock);
}

// ---- lending the loop ----

/// Makes sure that a thread of ours takes a turn soon. Unlocks `lock`.
void LoopRunner::end_loan(Lock& lock) {
    const bool returned = lent_ && lent_.exchange(false) && !borrowed_;
    const bool wake = std::exchange(polling_, false);
    lock.unlock();
    if (returned) returned_.notify_all();
    if (wake) env_->wake();
}

/// Calls use(lock) with this thread on the loop, if the loop is lent and nobody else has it.
template <class F>
void LoopRunner::borrow(F use) {
    if (!lent_ || on_callback_thread() || !CallerGuard::has_room()) return;
    const CallerGuard guard;
    Lock lock(mutex_);
    if (!lent_ || borrowed_) return;
    borrowed_ = true;
    on_loop_.store(std::this_thread::get_id(), std::memory_order_relaxed);
    use(lock);
    // An undo must not wait for the next call, because it keeps others from the lock.
    if (catch_up(lock)) lent_ = false;
    finish_turn(lock);
    if (has_work()) lent_ = false;
    on_loop_.store({}, std::memory_order_relaxed);
    borrowed_ = false;
    if (lent_) return;
    lock.unlock();
    returned_.notify_all();
}

void LoopRunner::take_turns(const std::function<bool()>& done) {
    borrow([&](Lock& lock) {
        bool turned = false;
        for (;;) {
            if (callers_call_back_) run_callbacks(lock);
            if (done() || !lent_ || (!has_work() && lends_when_())) break;
            turn(lock);
            finish_turn(lock);
            turned = true;
        }
        if (turned && done()) ++served_;  // Only a turn fires the timers.
    });
    if (done()) return;
    sleepers_.fetch_add(1, std::memory_order_relaxed);
    take_back();
}

void LoopRunner::take_back() {
    if (!lent_) return;
    Lock lock(mutex_);
    end_loan(lock);
}

void LoopRunner::expect_callback() {
    if (!callers_call_back_) take_back();
}

/// Takes the loop back unless a call ends within the period. The caller may be doing something
/// else, or it waits for long and its signals must not stay blocked.
void LoopRunner::watch_loan(Lock& lock) {
    const std::uint64_t before = served_;
    if (returned_.wait_for(lock, loan_period_, [this] { return !lent_ && !borrowed_; })) return;
    if (served_ != before) return;
    end_loan(lock);
    lock.lock();
}

// ---- waiting and callbacks ----

bool LoopRunner::wait(Signal& signal) {
    if (signal.is_set()) return true;
    if (on_callback_thread()) return false;
    if (!callers_loop_) {
        signal.wait();
        return true;
    }
    // Another thread may be about to run the caller's loop for the first time. If none does, it may
    // be this thread that should, so give up.
    while (!signal.wait_for(kPatience)) {
        if (on_loop_.load(std::memory_order_relaxed) == std::thread::id{}) return false;
    }
    return true;
}

void LoopRunner::call_back(Task& task) {
    Lock lock(mutex_);
    if (!callbacks_ended_) return queue(task, callbacks_, lock);
    callbacks_.push(task);
    lock.unlock();
    drain();
}

void LoopRunner::call_back_urgently(Task& task) {
    if (callers_loop_) return call_back(task);
    if (urgent_->add(task)) call_back(*urgent_);
    take_back();
}

// ---- turns ----

void LoopRunner::after_turn(Wakeup& task) {
    if (!in_turn_) return task.run();
    after_turn_.push(task);
}

void LoopRunner::turn(Lock& lock) {
    lock.unlock();
    in_turn_ = true;
    env_->turn(true);
    in_turn_ = false;
    lock.lock();
}

/// Returns true if the loop needs a turn at once.
bool LoopRunner::catch_up(Lock& lock) {
    bool more = true;
    lock.unlock();
    in_turn_ = true;
    env_->guarded([&] { more = env_->catch_up(); });
    in_turn_ = false;
    lock.lock();
    return more;
}

void LoopRunner::finish_turn(Lock& lock) {
    if (after_turn_.empty()) return;
    TaskQueue batch;  // A caller may be on the loop as soon as the mutex is unlocked.
    after_turn_.move_to(batch);
    lock.unlock();
    {
        Signal::Batch together;
        while (Task* const task = batch.pop()) static_cast<Wakeup*>(task)->wake(together);
    }
    lock.lock();
}

void LoopRunner::before_wait() {
    Lock lock(mutex_);
    if (callers_loop_) {
        on_loop_ = std::this_thread::get_id();
        called_back_ = !callbacks_.empty();
        run_callbacks(lock);
        env_->new_event();  // the callbacks may have taken long
    }
    if (env_->out_of_memory() && out_of_memory_) {
        const auto end = std::exchange(out_of_memory_, nullptr);
        lock.unlock();
        end();
        lock.lock();
    }
    while (!inbox_.empty()) run_all(inbox_, lock);
    // Once per turn: what these tasks queue again waits for the next turn.
    if (!later_.empty()) run_all(later_, lock);
}

/// Runs the tasks that are queued now, in order, with the mutex unlocked.
void LoopRunner::run_all(TaskQueue& queue, Lock& lock) {
    TaskQueue batch;
    queue.move_to(batch);
    lock.unlock();
    while (Task* task = batch.pop()) env_->guarded([&] { task->run(); });
    lock.lock();
}

bool LoopRunner::about_to_wait() {
    const Lock lock(mutex_);
    if (idle_) env_->keep_alive(has_work() || !callbacks_.empty() || !idle_());
    if (has_work() || stops_ || !after_turn_.empty() || (borrowed_ && !lent_)) return true;
    if (!callbacks_.empty() && !calling_ && (!borrowed_ || callers_call_back_)) return true;
    // A caller may run the loop until a callback has run. So return from this turn after callbacks.
    if (std::exchange(called_back_, false)) return true;
    polling_ = true;
    return false;
}

void LoopRunner::woke() {
    const Lock lock(mutex_);
    polling_ = false;
}

/// Does nothing while another thread runs callbacks: that thread goes on until none is left.
void LoopRunner::run_callbacks(Lock& lock) {
    if (callbacks_.empty() || calling_) return;
    calling_ = true;
    called_at_ = std::chrono::steady_clock::now();
    if (!is_borrower() && std::exchange(resting_, false)) changed_.notify_all();
    in_callbacks_.store(std::this_thread::get_id(), std::memory_order_relaxed);
    do {
        TaskQueue batch;
        callbacks_.move_to(batch);
        lock.unlock();
        while (Task* const task = batch.pop()) task->run();
        lock.lock();
        // One batch per turn in a caller's loop, so that callbacks don't starve its other handles.
    } while (!callers_loop_ && !callbacks_.empty());
    in_callbacks_.store({}, std::memory_order_relaxed);
    calling_ = false;
}

void LoopRunner::work(std::size_t self) {
    Lock lock(mutex_);
    changed_.wait(lock, [this] { return started_ || stops_; });
    while (!stops_) {
        if (turner_ != self) {
            stand_by(self, lock);
        } else if (lent_ || borrowed_) {
            watch_loan(lock);
            if (turner_ == self && !(borrowed_ && callers_call_back_)) run_callbacks(lock);
        } else {
            on_loop_.store(std::this_thread::get_id(), std::memory_order_relaxed);
            turn(lock);
            // Before the caller wakes, so that its next call finds the loop lent.
            consider_lending(lock);
            finish_turn(lock);
            run_callbacks(lock);
        }
    }
    if (turner_ == self) {
        returned_.wait(lock, [this] { return !borrowed_; });
        on_loop_ = std::thread::id{};
        ended_ = true;
        lock.unlock();
        drain();
        lock.lock();
    }
    run_callbacks(lock);
    if (--working_ > 0) return;  // The other thread does the rest.
    callbacks_ended_ = true;
    const std::shared_ptr<void> last = std::move(last_);
    lock.unlock();
    drain();
    // Destroying `last` may destroy this runner, so use no member from here on.
}

/// Lends the loop if exactly one caller has waited. Several share their writes through our thread.
void LoopRunner::consider_lending(Lock& lock) {
    const auto idle = [this] { return !stops_ && !has_work() && lends_when_(); };
    if (!lends_when_ || !idle() || sleepers_.exchange(0, std::memory_order_relaxed) != 1) return;
    lent_ = !catch_up(lock) && idle();
}

/// Takes over the loop if callbacks keep it waiting for too long.
void LoopRunner::stand_by(std::size_t self, Lock& lock) {
    const auto before = called_at_;
    changed_.wait_until(lock, before + kLongCallback);
    if (stops_ || called_at_ != before) return;
    if (calling_) {
        turner_ = self;
        return;
    }
    resting_ = true;
    changed_.wait(lock, [this] { return !resting_ || stops_; });
}

void LoopRunner::drain() {
    std::shared_ptr<void> owner;
    Lock lock(mutex_);
    if (draining_) return;
    owner = owner_.lock();
    draining_ = true;
    // Makes wait() return false in these tasks: only this thread could do what they would wait for.
    on_loop_ = std::this_thread::get_id();
    while (has_work() || (callbacks_ended_ && !callbacks_.empty())) {
        while (!inbox_.empty()) run_all(inbox_, lock);
        run_all(later_, lock);
        if (callbacks_ended_) run_callbacks(lock);
    }
    on_loop_ = std::thread::id{};
    draining_ = false;
    lock.unlock();
    // Destroying `owner` may destroy this runner, so use no member from here on.
}

void LoopRunner::end_in_callers_loop(std::weak_ptr<void> owner) {
    {
        const Lock lock(mutex_);
        ended_ = callbacks_ended_ = true;
        owner_ = std::move(owner);
    }
    drain();
}

}  // namespace quorumlock::env
