#include "lib/env/stderr_writer.h"

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <list>
#include <mutex>
#include <system_error>
#include <utility>

#include "lib/env/caller_guard.h"
#include "lib/env/os/plug_in.h"
#include "lib/env/per_process.h"
#include "lib/env/system.h"

namespace quorumlock::env {

namespace {

constexpr const char* kWarningLead = "quorumlock: warning: ";

class StderrWriter {
  public:
    void print(std::string line, bool may_wait) {
        if (os::threads_are_gone()) return;
        line += '\n';
        Guard guard(mutex_);
        if (lines_.size() >= kMaxUnwrittenLines) return;
        lines_.push_back(std::move(line));
        // If no thread can be started, the next line tries again.
        if (state_ != State::idle || !run_detached([this] { write_all(); })) return;
        state_ = State::starting;
        write_began_ = Clock::now();
        if (may_wait) await_usual_write(guard);
        // A static service of a plug-in is destroyed too late to keep the writer's code loaded.
        if (state_ != State::idle && plug_in::is_this())
            (void)run_detached([] { plug_in::stay_if_stderr_stalls(/*may_wait=*/true); });
    }

    void await_usual_write() {
        Guard guard(mutex_);
        if (state_ != State::idle) await_usual_write(guard);
    }

    bool await(Nanos stall) {
        const CancellationDeferred deferred;
        Guard guard(mutex_);
        const Clock::time_point end = Clock::now() + 3 * stall;
        while (state_ != State::idle) {
            const Clock::time_point limit = std::min(end, write_began_ + stall);
            if (Clock::now() >= limit) return false;
            changed_.wait_until(guard, limit);
        }
        return true;
    }

    /// Writes the lines for which no thread could be started.
    void write_leftovers() {
        Guard guard(mutex_);
        if (state_ != State::idle) return;
        state_ = State::starting;
        guard.unlock();
        write_all();
    }

  private:
    using Clock = std::chrono::steady_clock;
    using Guard = std::unique_lock<std::mutex>;
    enum class State { idle, starting, writing };

    static constexpr auto kLongestStart = std::chrono::milliseconds(100);
    static constexpr auto kUsualWrite = std::chrono::milliseconds(10);

    /// Call it under the mutex, which `work` needs. So the thread cannot end before it is detached.
    static bool run_detached(std::function<void()> work) try {
        start_thread("ql-warning", std::move(work)).detach();
        return true;
    } catch (const std::system_error&) {
        return false;
    }

    void await_usual_write(Guard& guard) {
        const CancellationDeferred deferred;
        // A busy machine is slow to run a new thread, and that must not use up the write's time.
        const Clock::time_point end = Clock::now() + kLongestStart;
        while (state_ == State::starting && Clock::now() < end)
            changed_.wait_for(guard, kUsualWrite);
        changed_.wait_until(guard, write_began_ + kUsualWrite,
                            [this] { return state_ == State::idle; });
    }

    void write_all() {
        Guard guard(mutex_);
        state_ = State::writing;
        while (!lines_.empty()) {
            std::string& line = lines_.front();
            write_began_ = Clock::now();
            guard.unlock();
            const bool is_written = os::write_to_stderr(line);
            guard.lock();
            lines_.pop_front();
            if (!is_written) lines_.clear();
        }
        state_ = State::idle;
        changed_.notify_all();
    }

    std::mutex mutex_;  // guards all below; not held during a write
    std::condition_variable changed_;
    std::list<std::string> lines_;  ///< An empty list holds no memory, as PerProcess asks.
    State state_ = State::idle;
    Clock::time_point write_began_;
};

/// Runs after the services have ended at the exit, which may warn too.
[[gnu::destructor(101)]] void await_stderr_at_exit() {
    const CancellationDeferred deferred;
    if (StderrWriter* const writer = PerProcess<StderrWriter>::find()) writer->write_leftovers();
    await_stderr();
}

}  // namespace

void print_on_stderr(std::string line) {
    PerProcess<StderrWriter>::get().print(std::move(line), /*may_wait=*/true);
}

void warn_on_stderr(std::string_view text) { print_on_stderr(kWarningLead + std::string(text)); }

void warn_from_loop(std::string_view text) {
    PerProcess<StderrWriter>::get().print(kWarningLead + std::string(text), /*may_wait=*/false);
}

void await_usual_write() noexcept {
    if (StderrWriter* const writer = PerProcess<StderrWriter>::find()) writer->await_usual_write();
}

bool await_stderr(Nanos stall) noexcept {
    StderrWriter* const writer = PerProcess<StderrWriter>::find();
    return writer == nullptr || writer->await(stall);
}

}  // namespace quorumlock::env
