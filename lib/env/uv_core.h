// The real Env: the loop's handles, its queues, and the order of steps within a turn. Internal to
// lib/env. Everything except wake() and the clocks belongs to the loop.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <memory>
#include <new>
#include <string>
#include <vector>

#include <uv.h>

#include "lib/env/env.h"
#include "lib/env/random.h"
#include "lib/env/system.h"
#include "lib/env/task_queue.h"
#include "lib/env/timer_queue.h"
#include "lib/env/uv_env.h"

namespace quorumlock::env {

class HttpClient;
class UvStream;
struct NameQuestion;
class UvLookup;
class UvTls;

class UvCore final : public UvEnv {
  public:
    explicit UvCore(UvEnv::TurnEvents& events);
    UvCore(const UvCore&) = delete;
    UvCore& operator=(const UvCore&) = delete;
    ~UvCore() override;

    /// `loop` null: creates its own. Returns 0 or an errno value. After an error nothing is left
    /// open.
    int open(uv_loop_t* loop);
    uv_loop_t* loop() noexcept { return loop_; }

    void turn(bool wait) override;
    void flush() override;
    void wake() noexcept override { uv_async_send(&async_); }
    void close_handles(std::function<void()> done) override;
    bool closing() const noexcept { return closing_; }
    void run(Task& task) noexcept override {
        guarded([&] { task.run(); });
    }

    Instant now() const noexcept override { return BootClock::now(); }
    Nanos wall_now() const noexcept override;
    bool random_bytes(std::span<std::uint8_t> out) noexcept override;
    std::uint64_t random_u64() noexcept override { return fast_.next(); }
    std::unique_ptr<Lookup> look_up(const std::string& host, LookupEvents& events) override;
    std::unique_ptr<Stream> connect(const Endpoint& to, StreamEvents& events) override;
    std::unique_ptr<HttpCall> request(const HttpRequest& request, HttpEvents& events) override;
    FileContent variable(const std::string& name) override { return read_variable(name); }
    FileContent file(const std::string& path) override { return read_small_file(path); }
    void arm(Timer& timer, Instant when) override;
    void disarm(Timer& timer) noexcept override { timers_.disarm(timer); }
    void post(Task& task) noexcept override;
    void unpost(Task& task) noexcept override { tasks_.remove(task); }

    /// Every event from the loop calls this first: the loop has stopped waiting.
    void event();
    /// Runs a callback from the loop. Exceptions must not pass through libuv, so running out of
    /// memory is only noted here, and the loop is woken for another turn.
    template <class F>
    void guarded(F&& f) noexcept {
        try {
            f();
        } catch (const std::bad_alloc&) {
            out_of_memory_ = true;
            wake();
        }
    }
    bool out_of_memory() const noexcept override { return out_of_memory_; }
    /// Counts a handle of the loop and keeps it from keeping the loop alive. Call gone() after its
    /// close.
    void opened(uv_handle_t* handle) noexcept;
    void gone();

    // Streams and look-ups to shut when the core closes, and streams with bytes to send.
    void add(UvStream& stream) { streams_.push_back(&stream); }
    void remove(UvStream& stream) noexcept { std::erase(streams_, &stream); }
    void add(UvLookup& lookup) { lookups_.push_back(&lookup); }
    /// Starts a query, or joins the one that is in progress for the same name.
    std::shared_ptr<NameQuestion> ask(const std::string& host);
    void remove(UvLookup& lookup) noexcept { std::erase(lookups_, &lookup); }
    void add_dirty(UvStream& stream) { dirty_.push_back(&stream); }
    void remove_dirty(UvStream& stream) noexcept { std::erase(dirty_, &stream); }
    /// Made on first use: most services don't need it.
    UvTls& tls();

    /// For one read at a time. Its content is valid only during the on_data() call that gets it.
    static constexpr std::size_t kReadBytes = 64 * 1024;
    char* read_buffer() noexcept { return read_buffer_.get(); }

  private:
    void before_wait();
    void after_wait();
    std::array<uv_handle_t*, 5> own_handles() noexcept;

    UvEnv::TurnEvents& events_;
    std::unique_ptr<uv_loop_t> own_loop_;
    uv_loop_t* loop_ = nullptr;
    uv_prepare_t prepare_{};
    uv_check_t check_{};
    uv_idle_t idle_{};  ///< Runs while the loop must not wait.
    uv_async_t async_{};
    uv_poll_t timer_poll_{};
    /// On BOOTTIME, so that a deadline that passed in suspend is seen at once.
    int timer_fd_ = -1;
    Instant wakes_at_ = Instant::max();  ///< What timer_fd_ is set to.
    TimerQueue timers_;
    TaskQueue tasks_;
    std::vector<UvStream*> streams_;
    std::vector<UvStream*> dirty_;
    std::vector<UvLookup*> lookups_;
    std::vector<std::shared_ptr<NameQuestion>> questions_;  ///< Unanswered when last checked.
    std::unique_ptr<char[]> read_buffer_;
    std::function<void()> done_;
    std::size_t handles_ = 0;
    FastRandom fast_;
    std::array<std::uint8_t, 256> random_{};
    std::size_t random_left_ = 0;       ///< The first bytes of random_ are unused.
    std::unique_ptr<HttpClient> http_;  ///< Made on first use.
    bool in_turn_ = false;
    bool waiting_ = false;
    bool timers_due_ = false;
    bool closing_ = false;
    bool out_of_memory_ = false;
    std::unique_ptr<UvTls> tls_;  ///< Destroyed first, because it uses the rest.
};

}  // namespace quorumlock::env
