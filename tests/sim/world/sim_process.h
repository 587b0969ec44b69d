// A client process: the Env of the production code. It has its own clock, runs one turn at a time,
// and can be stopped between any two steps.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/task_queue.h"
#include "lib/env/timer_queue.h"
#include "tests/sim/world/preemption.h"
#include "tests/sim/world/random.h"
#include "tests/sim/world/sim_link.h"
#include "tests/sim/world/sim_names.h"
#include "tests/sim/world/sim_world.h"

namespace quorumlock::sim {

class SimDapr;
class SimStream;

struct ProcessTraits {
    std::int64_t boot_reading = 0;  ///< What CLOCK_BOOTTIME shows when the run begins.
    std::int64_t ppm = 0;
    Time turn = 0;  ///< The processing time of a turn.
    /// Sometimes the process is preempted. This is the longest time.
    Time longest_theft = 0;
};

class SimProcess final : public env::Env {
  public:
    SimProcess(World& world, Network& network, Names& names, std::uint64_t seed, int index,
               const ProcessTraits& traits);
    ~SimProcess() override;

    int index() const noexcept { return index_; }
    std::string name() const { return "process " + std::to_string(index_); }
    World& world() noexcept { return world_; }
    Network& network() noexcept { return network_; }
    Names& names() noexcept { return names_; }

    // ---- Env ----
    Instant now() const noexcept override;
    Nanos wall_now() const noexcept override;
    void arm(env::Timer& timer, Instant when) override;
    void disarm(env::Timer& timer) noexcept override { timers_.disarm(timer); }
    void post(env::Task& task) override;
    void unpost(env::Task& task) noexcept override { tasks_.remove(task); }
    bool random_bytes(std::span<std::uint8_t> out) noexcept override;
    std::uint64_t random_u64() noexcept override { return jitter_.next(); }
    /// Sends a request to the sidecar. There must be one.
    std::unique_ptr<env::HttpCall> request(const env::HttpRequest& request,
                                           env::HttpEvents& events) override;
    std::unique_ptr<env::Lookup> look_up(const std::string& host,
                                         env::LookupEvents& events) override;
    std::unique_ptr<env::Stream> connect(const env::Endpoint& to,
                                         env::StreamEvents& events) override;
    env::FileContent variable(const std::string& name) override;
    env::FileContent file(const std::string& path) override;
    void warn(std::string_view text) override;

    // ---- time, from the world's point of view ----
    /// The instant that this process has reached. It is later than the world's time in a turn that
    /// was preempted.
    Time time() const noexcept { return world_.now() > busy_until_ ? world_.now() : busy_until_; }
    /// The process's clock, read without being preempted.
    std::int64_t reading() const noexcept { return clock_.at(time()); }
    LocalClock& clock() noexcept { return clock_; }
    /// The speed of the clock has changed, so timers are due at other instants.
    void clock_changed() { schedule(); }
    /// The time since the start of the run for which the process could have run but did not.
    Time stolen() const noexcept { return stolen_; }
    Time asleep_until() const noexcept { return asleep_until_; }
    /// Until when the process cannot run. May be in the past.
    Time stopped_until() const noexcept {
        return asleep_until_ > busy_until_ ? asleep_until_ : busy_until_;
    }

    // ---- faults ----
    void pause(Time until);
    /// Suspends the whole machine, so nothing is sent or received either.
    void suspend(Time until);
    bool is_suspended() const noexcept { return world_.now() < suspended_until_; }
    /// The kernel closes all connections, and the process does not run until bury().
    void die();
    bool dead() const noexcept { return dead_; }
    /// Whether it has no network any more.
    bool cut_off() const noexcept { return dead_ || buried_; }
    /// For the end of the run: a dead process runs again, without a network, so that it can be
    /// destroyed.
    void bury();
    bool entropy_fails = false;
    SimDapr* dapr = nullptr;  ///< The sidecar that gets its HTTP requests.
    int service = 0;          ///< The number of the service that makes connections now.
    std::int64_t wall_shift = 0;
    std::map<std::string, std::string> variables, files;

    // ---- for links, look-ups and runners ----
    void input(Input& input);
    void forget(Input& input) noexcept;
    void add(SimStream& stream) { streams_.push_back(&stream); }
    void remove(SimStream& stream) noexcept;
    void add_dirty(SimStream& stream) { dirty_.push_back(&stream); }
    bool in_loop() const noexcept { return in_loop_; }
    /// Called before each write.
    void maybe_preempt() noexcept;
    /// Use it instead of new_event().
    void begin_event() noexcept;
    bool empty() const noexcept {
        return timers_.empty() && tasks_.empty() && streams_.empty() && inputs_.empty();
    }
    /// Runs `body` on the loop, like a thread that has just become the loop owner, and then sends.
    void lead(const std::function<void()>& body);
    /// Called whenever code has run in this process.
    std::function<void()> after_turn;
    /// Called when the loop has handled a reply, its due timers or its tasks.
    std::function<void()> after_event;
    Random& luck() noexcept { return luck_; }

    /// The longest time for which a node had not replied when it was sent another request.
    Time asked_in_silence() const noexcept { return asked_in_silence_; }
    void note_silence(Time lasted) noexcept {
        if (lasted > asked_in_silence_) asked_in_silence_ = lasted;
    }
    /// The most asks that waited at one time because a server had not read them.
    std::size_t longest_backlog() const noexcept { return longest_backlog_; }
    void note_backlog(std::size_t asks) noexcept {
        if (asks > longest_backlog_) longest_backlog_ = asks;
    }

    void trace_sent(Link& link, std::string_view bytes);
    void trace_received(Link& link, std::string_view bytes);
    void trace_event(Link& link, Mark mark, const char* what);

  private:
    void steal(Time theft) const noexcept;
    void end_event();
    void turn();
    void fire_timers();
    void deliver_inputs();
    void flush();
    void schedule();
    void sleep_until(Time until);

    World& world_;
    Network& network_;
    Names& names_;
    const int index_;
    const ProcessTraits traits_;
    LocalClock clock_;
    Random luck_;
    mutable Preemption preemption_;
    mutable Instant event_time_{};  ///< What event_now() has read last.
    mutable bool has_event_time_ = false;
    Random entropy_;
    Random jitter_;
    env::TimerQueue timers_;
    env::TaskQueue tasks_;
    std::vector<Input*> inputs_, delivering_;
    std::vector<SimStream*> streams_, dirty_;
    bool in_loop_ = false;
    bool dead_ = false;
    bool buried_ = false;
    mutable Time busy_until_ = 0;
    Time asleep_until_ = 0;
    Time suspended_until_ = 0;
    mutable Time stolen_ = 0;
    Time asked_in_silence_ = 0;
    std::size_t longest_backlog_ = 0;
    MemberEvent<SimProcess, &SimProcess::turn> turn_{*this};
};

}  // namespace quorumlock::sim
