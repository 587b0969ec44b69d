#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <type_traits>
#include <utility>
#include <vector>

#include <quorumlock/telemetry/otlp.h>
#include <quorumlock/telemetry/tracing.h>

#include "lib/base/observer_check.h"
#include "lib/base/text.h"
#include "lib/env/caller_guard.h"
#include "lib/env/loop_runner.h"
#include "lib/telemetry/otlp_sender.h"
#include "lib/telemetry/otlp_text.h"

namespace quorumlock::telemetry {

/// The spans that wait to be sent. Any thread. The mutex is held only to move one span, or a batch.
class OtlpQueue {
  public:
    OtlpQueue(std::size_t most, std::size_t batch, std::uint64_t seed)
        : most_(most), batch_(batch), draws_(seed) {}

    /// Returns true for this share of the calls, at random.
    bool draw(double share) {
        if (share >= 1) return true;
        const std::lock_guard lock(mutex_);
        draws_ = draws_ * 6364136223846793005U + 1442695040888963407U;  // Knuth's generator
        return static_cast<double>(draws_ >> 11) < share * 0x1p53;
    }

    /// Returns true if the caller must make the loop look at the queue: there is a first span, a
    /// full batch, or a first drop that was not reported, and the loop is not about to look.
    bool push(FinishedSpan span) {
        const std::lock_guard lock(mutex_);
        if (spans_.size() >= most_) {
            ++counts_.dropped;
            return ++unreported_drops_ == 1 && !std::exchange(about_to_look_, true);
        }
        spans_.push_back(std::move(span));
        ++accepted_;
        const bool worth_it = spans_.size() == 1 || spans_.size() == batch_;
        return worth_it && !std::exchange(about_to_look_, true);
    }
    /// The loop is looking at the queue now.
    void looks() {
        const std::lock_guard lock(mutex_);
        about_to_look_ = false;
    }
    std::vector<FinishedSpan> take(std::size_t most) {
        std::vector<FinishedSpan> taken;
        const std::lock_guard lock(mutex_);
        for (; taken.size() < most && !spans_.empty(); spans_.pop_front()) {
            taken.push_back(std::move(spans_.front()));
        }
        return taken;
    }
    std::size_t waiting() const {
        const std::lock_guard lock(mutex_);
        return spans_.size();
    }
    void settled(std::size_t exported, std::size_t lost) {
        const std::lock_guard lock(mutex_);
        counts_.exported += exported;
        counts_.lost += lost;
    }
    std::uint64_t accepted() const {
        const std::lock_guard lock(mutex_);
        return accepted_;
    }
    std::size_t take_unreported_drops() {
        const std::lock_guard lock(mutex_);
        return std::exchange(unreported_drops_, 0);
    }
    OtlpCounts counts() const {
        const std::lock_guard lock(mutex_);
        OtlpCounts counts = counts_;
        counts.waiting = static_cast<std::size_t>(accepted_ - counts.exported - counts.lost);
        return counts;
    }

  private:
    const std::size_t most_, batch_;
    mutable std::mutex mutex_;  // guards all below
    std::uint64_t draws_;
    std::deque<FinishedSpan> spans_;
    OtlpCounts counts_;
    std::uint64_t accepted_ = 0;
    std::size_t unreported_drops_ = 0;
    bool about_to_look_ = false;
};

}  // namespace quorumlock::telemetry

namespace quorumlock {

namespace {

using telemetry::FinishedSpan;
using telemetry::OtlpRoute;
using telemetry::OtlpSender;
using telemetry::OtlpSettings;

constexpr Nanos kReportPause = std::chrono::seconds(10);
constexpr Nanos kMostFlush = std::chrono::hours(24);

/// "2 spans were lost: connection refused (collector:4318/v1/traces)"; empty if there is nothing to
/// say.
std::string line_of(const OtlpSender::Outcome& outcome, const std::string& what,
                    const OtlpRoute& route) {
    if (outcome.why.empty()) return {};
    return (outcome.lost > 0 ? what + " were lost: " : "the receiver says: ") + outcome.why + " (" +
           route.to.authority + route.to.target + ")";
}

}  // namespace

class OtlpExporter::State final : private Tracer {
  public:
    State(std::unique_ptr<env::LoopRunner> runner, OtlpSettings settings)
        : settings_(std::move(settings)),
          queue_(settings_.options.max_queue, settings_.options.max_batch,
                 runner->env().random_u64()),
          counted_(settings_.options.metric_options),
          runner_(std::move(runner)),
          opened_(runner_->env().wall_now()) {}
    ~State() override { write(report()); }

    void start() {
        runner_->start();
        runner_->run_in_loop(first_metrics_);
    }
    env::LoopRunner& runner() noexcept { return *runner_; }
    const OtlpOptions& options() const noexcept { return settings_.options; }
    const telemetry::OtlpQueue& queue() const noexcept { return queue_; }

    /// Passes an event to the span and metric observers.
    template <class Event>
    void observe(void (Observer::*method)(Event), std::type_identity_t<Event> event) {
        if (runner_->forked()) return;
        is_observer_ = true;
        if (settings_.spans.on) (tracing_.*method)(event);
        if (settings_.metrics.on) (counted_.*method)(event);
    }
    void add(const Span& span) {
        is_tracer_ = true;
        if (!runner_->forked() && settings_.spans.on) on_span(span);
    }
    /// Inside a TracingObserver the exporter sees no events, so it has no metrics to send.
    bool has_metrics() const noexcept {
        return settings_.metrics.on && (is_observer_ || !is_tracer_);
    }
    Result<void> flush(Nanos limit);
    /// Counts everything that was not sent as lost.
    void lose_the_rest();

  private:
    /// The spans in the queue.
    struct Spans final : OtlpSender::Source {
        explicit Spans(State& s) : state(s) {}
        std::optional<Nanos> patience() override;
        OtlpSender::Batch take() override;
        void on_batch(const OtlpSender::Outcome& outcome) override;
        State& state;
        OtlpSender::Outcome unreported;
    };
    /// All metrics, with their values at the time of sending.
    struct Metrics final : OtlpSender::Source {
        explicit Metrics(State& s) : state(s) {}
        std::optional<Nanos> patience() override;
        OtlpSender::Batch take() override;
        void on_batch(const OtlpSender::Outcome& outcome) override;
        State& state;
        OtlpSender::Outcome unreported;
        std::uint64_t taken = 0, settled = 0;  ///< Batches.
        std::uint64_t wanted = 0;              ///< The last batch that a flush() waits for.
    };
    /// One call of flush(). The loop and the waiting thread share it.
    struct Flush final : env::Timer {
        Flush(State& s, Nanos l) : state(s), limit(l) {}
        void fire() override { state.end(*this); }
        State& state;
        const Nanos limit;
        std::uint64_t spans = 0, metrics = 0;  ///< It ends when this many are settled.
        bool done = false;
        std::string trouble;
        env::Signal ended;
    };

    void on_span(const Span& span) override {
        if (!queue_.draw(settings_.sampled_share)) return;
        if (queue_.push(telemetry::finished(span))) runner_->run_in_loop(look_);
    }
    void look() {
        queue_.looks();
        span_sender_.consider();
        consider_report();
    }
    void on_settled(OtlpSender::Outcome& unreported, const OtlpSender::Outcome& outcome) {
        unreported.lost += outcome.lost;
        if (!outcome.why.empty()) unreported.why = outcome.why;
        consider_report();
        end_flushes();
    }
    void start(std::shared_ptr<Flush> flush);
    void end(Flush& flush);
    void end_flushes();
    void consider_report();
    std::string report();
    void write(const std::string& line) {
        if (!line.empty() && settings_.options.log) settings_.options.log(line);
    }

    const OtlpSettings settings_;
    telemetry::OtlpQueue queue_;
    std::atomic<bool> is_observer_{false}, is_tracer_{false};
    PrometheusMetrics counted_;
    TracingObserver tracing_{std::shared_ptr<Tracer>(std::shared_ptr<Tracer>(), this)};
    std::unique_ptr<env::LoopRunner> runner_;
    const Nanos opened_;
    env::TaskOf<&State::look> look_{*this};
    env::TimerOf<&State::consider_report> report_timer_{*this};
    // On the loop:
    Spans spans_{*this};
    Metrics metrics_{*this};
    OtlpSender span_sender_{settings_, settings_.spans, runner_->env(), spans_};
    OtlpSender metric_sender_{settings_, settings_.metrics, runner_->env(), metrics_};
    env::TaskOf<&OtlpSender::consider> first_metrics_{metric_sender_};
    std::vector<std::shared_ptr<Flush>> flushes_;
    Instant report_not_before_{};
};

// ---- what is sent ----

std::optional<Nanos> OtlpExporter::State::Spans::patience() {
    const std::size_t waiting = state.queue_.waiting();
    if (waiting == 0) return std::nullopt;
    const bool enough = waiting >= state.options().max_batch || !state.flushes_.empty();
    return enough ? Nanos{0} : state.options().schedule_delay;
}

OtlpSender::Batch OtlpExporter::State::Spans::take() {
    std::vector<FinishedSpan> spans = state.queue_.take(state.options().max_batch);
    env::Env& env = state.runner_->env();
    for (FinishedSpan& span : spans) {
        span.trace_high = env.random_u64();
        span.trace_low = env.random_u64() | 1;
        span.id = env.random_u64() | 1;
    }
    return {telemetry::otlp_request(spans, state.settings_.resource), spans.size()};
}

void OtlpExporter::State::Spans::on_batch(const OtlpSender::Outcome& outcome) {
    state.queue_.settled(outcome.exported, outcome.lost);
    state.on_settled(unreported, outcome);
}

std::optional<Nanos> OtlpExporter::State::Metrics::patience() {
    if (!state.settings_.metrics.on) return std::nullopt;
    return taken < wanted ? Nanos{0} : state.settings_.metric_interval;
}

OtlpSender::Batch OtlpExporter::State::Metrics::take() {
    ++taken;
    return {telemetry::otlp_request(state.counted_.figures(), state.opened_,
                                    state.runner_->env().wall_now(), state.settings_.resource),
            1};
}

void OtlpExporter::State::Metrics::on_batch(const OtlpSender::Outcome& outcome) {
    ++settled;
    state.on_settled(unreported, outcome);
}

void OtlpExporter::State::lose_the_rest() {
    const auto lose = [](OtlpSender::Outcome& unreported, std::size_t count,
                         const OtlpSender& sender) {
        unreported.lost += count;
        if (unreported.why.empty()) unreported.why = sender.trouble();
        if (unreported.why.empty()) unreported.why = "the exporter was closed";
    };
    if (metrics_.settled < metrics_.wanted) lose(metrics_.unreported, 1, metric_sender_);
    const std::size_t left = queue_.counts().waiting;
    if (left == 0) return;
    lose(spans_.unreported, left, span_sender_);
    queue_.settled(0, left);
}

// ---- logging ----

void OtlpExporter::State::consider_report() {
    if (report_timer_.armed()) return;
    env::Env& env = runner_->env();
    if (env.event_now() < report_not_before_) {
        env.arm(report_timer_, report_not_before_);
        return;
    }
    std::string line = report();
    if (line.empty()) return;
    report_not_before_ = env.event_now() + kReportPause;
    runner_->call_back(env::new_task([this, line] { write(line); }));
}

/// What has happened since the last report; empty if nothing.
std::string OtlpExporter::State::report() {
    std::string line;
    const OtlpSender::Outcome spans = std::exchange(spans_.unreported, {});
    add_remark(line, line_of(spans, std::to_string(spans.lost) + " spans", settings_.spans));
    const std::size_t dropped = queue_.take_unreported_drops();
    if (dropped > 0) {
        add_remark(line, std::to_string(dropped) +
                             " spans were dropped: the queue was full (max_queue is " +
                             std::to_string(settings_.options.max_queue) + ")");
    }
    add_remark(line, line_of(std::exchange(metrics_.unreported, {}), "metrics", settings_.metrics));
    return line;
}

// ---- flushing ----

Result<void> OtlpExporter::State::flush(Nanos limit) {
    if (runner_->on_callback_thread()) {
        return Error(Errc::would_deadlock, "flush() was called by the exporter's own thread");
    }
    const auto flush = std::make_shared<Flush>(*this, std::clamp(limit, Nanos{0}, kMostFlush));
    flush->spans = queue_.accepted();
    runner_->run_in_loop(env::new_task([this, flush] { start(flush); }));
    (void)runner_->wait(flush->ended);
    if (flush->done) return {};
    const std::size_t waiting = queue_.counts().waiting;
    std::string text =
        (waiting > 0 ? std::to_string(waiting) + " spans" : "the metrics") + " are not sent yet";
    if (!flush->trouble.empty()) text += ": " + flush->trouble;
    return Error(Errc::timed_out, text);
}

void OtlpExporter::State::start(std::shared_ptr<Flush> flush) {
    env::Env& env = runner_->env();
    env.arm(*flush, env.event_now() + flush->limit);
    if (has_metrics()) flush->metrics = metrics_.wanted = metrics_.taken + 1;
    flushes_.push_back(std::move(flush));
    span_sender_.consider();
    metric_sender_.consider();
    end_flushes();
}

void OtlpExporter::State::end(Flush& flush) {
    const auto found = std::find_if(flushes_.begin(), flushes_.end(),
                                    [&](const auto& one) { return one.get() == &flush; });
    const std::shared_ptr<Flush> keep = std::move(*found);
    flushes_.erase(found);
    runner_->env().disarm(*keep);
    keep->trouble = (queue_.counts().waiting > 0 ? span_sender_ : metric_sender_).trouble();
    keep->ended.set();
}

void OtlpExporter::State::end_flushes() {
    const OtlpCounts counts = queue_.counts();
    for (std::size_t i = flushes_.size(); i-- > 0;) {
        Flush* const flush = flushes_[i].get();
        flush->done =
            counts.exported + counts.lost >= flush->spans && metrics_.settled >= flush->metrics;
        if (flush->done) end(*flush);
    }
}

// ---- public interface ----

Result<std::shared_ptr<OtlpExporter>> OtlpExporter::open(OtlpOptions options) {
    const env::CancellationDeferred deferred;
    auto runner = env::LoopRunner::create(nullptr);
    if (!runner) return std::move(runner).error();
    auto settings = telemetry::read_otlp_settings(std::move(options), (*runner)->env());
    if (!settings) return std::move(settings).error();
    for (const std::string& warning : settings->warnings) {
        if (settings->options.log) {
            settings->options.log(warning);
        } else {
            (*runner)->env().warn(warning);
        }
    }
    auto state = std::make_shared<State>(*std::move(runner), *std::move(settings));
    state->start();
    return std::shared_ptr<OtlpExporter>(new OtlpExporter(std::move(state)));
}

OtlpExporter::OtlpExporter(std::shared_ptr<State> state) : state_(std::move(state)) {
    detail::observer_check = detail::takes_warnings;
}

OtlpExporter::~OtlpExporter() {
    if (state_->runner().forked()) {
        // The loop and its thread belong to the parent, so leak the state.
        new std::shared_ptr<State>(std::move(state_));
        return;
    }
    const env::CancellationDeferred deferred;
    (void)flush(state_->options().drain_timeout);
    state_->runner().stop(state_);
    state_->lose_the_rest();
    state_.reset();  // It closes descriptors and logs, so the cancellation must still be deferred.
}

Result<void> OtlpExporter::flush(Nanos limit) {
    if (state_->runner().forked()) {
        return Error(Errc::closed,
                     "this process is a forked child: open an exporter of its own after fork()");
    }
    return state_->flush(limit);
}

OtlpCounts OtlpExporter::counts() const {
    // In a forked child the queue's mutex may be held by a thread that does not exist there.
    return state_->runner().forked() ? OtlpCounts{} : state_->queue().counts();
}

void OtlpExporter::on_acquire(const AcquireEvent& event) {
    state_->observe(&Observer::on_acquire, event);
}
void OtlpExporter::on_extend(const ExtendEvent& event) {
    state_->observe(&Observer::on_extend, event);
}
void OtlpExporter::on_release(const ReleaseEvent& event) {
    state_->observe(&Observer::on_release, event);
}
void OtlpExporter::on_break(const BreakEvent& event) {
    state_->observe(&Observer::on_break, event);
}
void OtlpExporter::on_hold_end(const HoldEvent& event) {
    state_->observe(&Observer::on_hold_end, event);
}
void OtlpExporter::on_node_answer(const NodeAnswerEvent& event) {
    state_->observe(&Observer::on_node_answer, event);
}
void OtlpExporter::on_execute(const ExecuteEvent& event) {
    state_->observe(&Observer::on_execute, event);
}
void OtlpExporter::on_gauges(const Gauges& gauges) {
    state_->observe(&Observer::on_gauges, gauges);
}
void OtlpExporter::on_dropped(std::size_t count) { state_->observe(&Observer::on_dropped, count); }
void OtlpExporter::on_late_reply(const LateReplyEvent& event) {
    state_->observe(&Observer::on_late_reply, event);
}
void OtlpExporter::on_election(const ElectionEvent& event) {
    state_->observe(&Observer::on_election, event);
}
void OtlpExporter::on_span(const Span& span) { state_->add(span); }

}  // namespace quorumlock
