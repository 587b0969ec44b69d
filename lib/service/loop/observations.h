// Makes the events on the loop, and passes them to the observer on the callback thread. Exists only
// if there is an observer.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <quorumlock/node.h>
#include <quorumlock/observer.h>
#include <quorumlock/result.h>

#include "lib/base/small_bytes.h"
#include "lib/env/env.h"
#include "lib/env/runner.h"
#include "lib/service/loss_kind.h"

namespace quorumlock::detail {

class Lease;
class OperationState;

class Observations final {
  public:
    /// Further events are dropped, so that an observer that blocks does not fill the memory.
    /// Losses, the steps of elections and the states of servers are kept.
    static constexpr std::size_t kMaxPending = 16'384;

    using Nodes = std::span<const std::unique_ptr<nodes::Node>>;
    Observations(std::shared_ptr<Observer> observer, env::Env& env, env::Runner& runner,
                 Nodes nodes, std::size_t prefix_size);

    // These make the events, on the loop. They return true if the gauges may have changed.
    bool on_start(OperationState& operation);
    bool on_end(const OperationState& operation, const Error* error);
    void on_renewal(const Lease& lease, const Result<void>& result);
    void on_term_end(const Lease& lease, HoldEnd end);
    void add_hold(std::string_view resource, const HoldReport& event);

    // These only count the held locks, because the event of a hold may follow later.
    void on_hold() noexcept { ++held_; }
    void on_hold_end() noexcept { --held_; }

    /// The gauges that follow from the events.
    Gauges counted() const noexcept { return {.held = held_, .waiting = open_acquires_}; }

    /// Queues an event that has just ended. Of its times, only `duration` must be set. Any thread.
    template <class E>
    void add(std::string_view resource, E event) {
        if (!is_silent()) add_even_if_silent(resource, std::move(event));
    }
    /// Reports the gauges after all events that were added before.
    void set(const Gauges& gauges);
    /// Drops further events and gauges, except those of the locks that a close ends. A close
    /// reports these without an outage too, and a gauge of held locks must return to zero.
    void fall_silent() noexcept { silent_.store(true, std::memory_order_relaxed); }
    /// The observer is not called after this instant. Any thread.
    void end_by(Instant end) noexcept {
        end_.store(end.time_since_epoch().count(), std::memory_order_relaxed);
    }

  private:
    using Event = std::variant<AcquireEvent, ExtendEvent, ReleaseEvent, BreakEvent, HoldReport,
                               NodeAnswerEvent, ExecuteEvent, NoticeEvent, LateReplyEvent,
                               ElectionEvent, NodeStateEvent>;
    using Locked = std::unique_lock<std::mutex>;
    struct Kept {
        SmallBytes resource;
        Event event;
    };

    bool is_silent() const noexcept { return silent_.load(std::memory_order_relaxed); }
    template <class E>
    void add_even_if_silent(std::string_view resource, E event) {
        event.at = env_.now();
        event.wall = env_.wall_now();
        keep(resource, Event(std::move(event)));
    }
    void report_closed_lock(std::string_view resource, const HoldReport& event);
    template <class E>
    bool report(const OperationState& operation, const Error* error, E event);
    bool on_acquire_end(const OperationState& operation, const Error* error);
    void add_election(std::string_view resource, ElectionStep step, std::optional<Errc> error);
    void keep(std::string_view resource, Event event);
    void queue_delivery(Locked& lock);
    void deliver();
    void call_observer(Kept& kept);
    bool ended() const noexcept;

    const std::shared_ptr<Observer> observer_;
    env::Env& env_;
    env::Runner& runner_;
    std::string provider_;
    const std::size_t prefix_size_;  ///< Events are made with keys, and delivered with names.
    std::size_t held_ = 0, open_acquires_ = 0;  // used only on the loop
    env::TaskOf<&Observations::deliver> delivery_{*this};
    std::atomic<Instant::rep> end_{Instant::max().time_since_epoch().count()};
    std::atomic<bool> silent_{false};
    std::vector<Kept> delivering_;  // used only by deliver(); keeps its memory

    std::mutex mutex_;  // guards all below; not held while the observer or the runner is called
    std::vector<Kept> pending_;
    std::size_t dropped_ = 0;
    Gauges gauges_;
    bool gauges_changed_ = false;
    bool on_its_way_ = false;
};

}  // namespace quorumlock::detail
