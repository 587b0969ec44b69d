#include <algorithm>
#include <map>
#include <mutex>
#include <set>
#include <utility>

#include <quorumlock/telemetry/prometheus.h>

#include "lib/base/observer_check.h"
#include "lib/base/text.h"
#include "lib/telemetry/figures.h"

namespace quorumlock::telemetry {

std::string seconds_of(Nanos time) {
    const auto ns = time.count();
    std::string text = std::to_string(ns / 1'000'000'000);
    std::string rest = std::to_string(ns % 1'000'000'000);
    rest.insert(0, 9 - rest.size(), '0');
    rest.erase(rest.find_last_not_of('0') + 1);
    return rest.empty() ? text : text + "." + rest;
}

Figures figures_of(const PrometheusMetrics& metrics) { return metrics.figures(); }

void Histogram::add(Nanos duration) {
    const Nanos counted = std::max(duration, Nanos{0});
    std::size_t bucket = 0;
    while (bucket < kEnds.size() && counted > std::chrono::microseconds(kEnds[bucket])) ++bucket;
    ++counts_[bucket];
    sum_ += counted;
}

void Histogram::append_to(std::string& text, std::string_view name, std::string_view labels) const {
    const std::string begin(name);
    const std::string more = labels.empty() ? "" : std::string(labels) + ",";
    const std::string only = labels.empty() ? "" : "{" + std::string(labels) + "}";
    std::uint64_t below = 0;
    for (std::size_t i = 0; i < counts_.size(); ++i) {
        below += counts_[i];
        const std::string end =
            i < kEnds.size() ? seconds_of(std::chrono::microseconds(kEnds[i])) : "+Inf";
        text += begin + "_bucket{" + more + "le=\"" + end + "\"} " + std::to_string(below) + "\n";
    }
    text += begin + "_sum" + only + " " + seconds_of(sum_) + "\n";
    text += begin + "_count" + only + " " + std::to_string(below) + "\n";
}

}  // namespace quorumlock::telemetry

namespace quorumlock {

using telemetry::Figures;
using telemetry::Histogram;
using telemetry::Labels;
using telemetry::Numbers;

namespace {

const char* outcome_of(const std::optional<Errc>& error) {
    return error ? errc_name(*error) : "ok";
}

/// Translates names as an OpenTelemetry collector does.
std::string prometheus_name(std::string_view name, std::string_view unit, std::string_view type) {
    std::string text(name);
    std::replace(text.begin(), text.end(), '.', '_');
    if (unit == "s") text += "_seconds";
    if (type == "counter") text += "_total";
    return text;
}

/// `outcome="ok",group="orders"`
std::string text_of(const Labels& labels) {
    std::string text;
    for (const auto& [name, value] : labels) {
        if (!text.empty()) text += ',';
        text += std::string(name) + "=\"";
        for (const char c : value) {
            if (c == '\\' || c == '"') text += '\\';
            text += c;
        }
        text += '"';
    }
    return text;
}

void append(std::string& text, const std::string& name, const std::string& labels,
            std::uint64_t value) {
    text += name + (labels.empty() ? "" : "{" + labels + "}") + " " + std::to_string(value) + "\n";
}
void append(std::string& text, const std::string& name, const std::string& labels,
            const Histogram& value) {
    value.append_to(text, name, labels);
}

}  // namespace

struct PrometheusMetrics::State {
    struct Candidates {
        int standing = 0, leading = 0;
    };

    MetricOptions options;

    std::mutex mutex;  // guards all below; not held while options.group is called
    std::set<std::string> groups;
    std::map<Labels, Candidates> elections;
    Figures figures;

    std::string group_of(std::string_view resource) const {
        return options.group ? printable(options.group(resource)) : std::string();
    }
    Labels with_outcome(std::string_view outcome, const std::string& group) const {
        Labels labels{{"outcome", std::string(outcome)}};
        if (options.group) labels.emplace_back("group", group);
        return labels;
    }
    /// Starts these series at 0. Prometheus sees no increase in a series that starts at 1, and each
    /// of these events matters.
    void begin(const std::string& group) {
        figures.holds.series.try_emplace(with_outcome(hold_end_name(HoldEnd::lost), group));
        figures.executes.series.try_emplace(with_outcome("outlived", group));
        figures.breaks.series.try_emplace(with_outcome("ok", group));
        figures.waits.series.try_emplace(with_outcome(errc_name(Errc::contended), group));
    }
    Labels labels(std::string_view outcome, std::string group) {
        if (!groups.contains(group)) {
            if (groups.size() >= options.max_groups) group = "other";
            if (groups.insert(group).second) begin(group);
        }
        return with_outcome(outcome, group);
    }
    void count(Numbers& numbers, std::string_view resource, std::string_view outcome) {
        const std::string group = group_of(resource);
        const std::lock_guard lock(mutex);
        ++numbers.series[labels(outcome, group)];
    }
};

PrometheusMetrics::PrometheusMetrics(MetricOptions options) : state_(std::make_unique<State>()) {
    detail::observer_check = detail::takes_warnings;
    options.max_groups = std::clamp<std::size_t>(options.max_groups, 1, 1000);
    state_->options = std::move(options);
    if (!state_->options.group) state_->begin({});
}

PrometheusMetrics::~PrometheusMetrics() = default;

Figures PrometheusMetrics::figures() const {
    const std::lock_guard lock(state_->mutex);
    return state_->figures;
}

std::string PrometheusMetrics::text() const {
    std::string text;
    figures().each([&](const auto& metric, std::string_view type) {
        const std::string name = prometheus_name(metric.name, metric.unit, type);
        text += "# HELP " + name + " " + metric.help + "\n";
        text += "# TYPE " + name + " " + std::string(type) + "\n";
        for (const auto& [labels, value] : metric.series) {
            append(text, name, text_of(labels), value);
        }
    });
    return text;
}

void PrometheusMetrics::on_acquire(const AcquireEvent& event) {
    const std::string group = state_->group_of(event.resource);
    const std::lock_guard lock(state_->mutex);
    const Labels labels = state_->labels(outcome_of(event.error), group);
    ++state_->figures.acquires.series[labels];
    state_->figures.acquire.series[{}].add(event.duration);
    if (event.standby) return;
    if (event.wait > Nanos{0}) ++state_->figures.waits.series[labels];
    state_->figures.wait.series[{}].add(event.waited);
}

void PrometheusMetrics::on_extend(const ExtendEvent& event) {
    const std::string group = state_->group_of(event.resource);
    const std::lock_guard lock(state_->mutex);
    Labels labels = state_->labels(outcome_of(event.error), group);
    labels.emplace_back("renewal", event.renewal ? "true" : "false");
    ++state_->figures.extends.series[std::move(labels)];
}

void PrometheusMetrics::on_release(const ReleaseEvent& event) {
    state_->count(state_->figures.releases, event.resource, outcome_of(event.error));
}

void PrometheusMetrics::on_break(const BreakEvent& event) {
    state_->count(state_->figures.breaks, event.resource, outcome_of(event.error));
}

void PrometheusMetrics::on_hold_end(const HoldEvent& event) {
    state_->count(state_->figures.holds, event.resource, hold_end_name(event.end));
    const std::lock_guard lock(state_->mutex);
    state_->figures.hold.series[{}].add(event.duration);
}

void PrometheusMetrics::on_node_answer(const NodeAnswerEvent& event) {
    Labels node{{"node", printable(std::string(event.node))}};
    Labels labels = node;
    labels.emplace_back("step", node_step_name(event.step));
    labels.emplace_back("vote", node_vote_name(event.vote));
    const std::lock_guard lock(state_->mutex);
    ++state_->figures.answers.series[std::move(labels)];
    if (event.vote == NodeVote::granted || event.vote == NodeVote::refused) {
        state_->figures.round_trip.series[std::move(node)].add(event.duration);
    }
}

void PrometheusMetrics::on_late_reply(const LateReplyEvent& event) {
    Labels node{{"node", printable(std::string(event.node))}};
    const std::lock_guard lock(state_->mutex);
    state_->figures.round_trip.series[std::move(node)].add(event.duration);
}

void PrometheusMetrics::on_election(const ElectionEvent& event) {
    using enum ElectionStep;
    const Labels name{{"name", printable(std::string(event.resource))}};
    const std::lock_guard lock(state_->mutex);
    auto& [standing, leading] = state_->elections[name];
    if (event.step == stood) ++standing;
    if (event.step == elected || event.step == withdrew) --standing;
    if (event.step == elected) ++leading;
    if (event.step == term_ended) --leading;
    state_->figures.leader.series[name] = leading > 0 ? 1 : 0;
    if (standing != 0 || leading != 0) return;
    state_->elections.erase(name);
    // Names may come and go. Only an election that has failed keeps its series, for the alert.
    if (!event.error || event.error == Errc::cancelled || event.error == Errc::closed)
        state_->figures.leader.series.erase(name);
}

void PrometheusMetrics::on_execute(const ExecuteEvent& event) {
    const char* outcome = event.error  ? errc_name(*event.error)
                          : !event.ran ? "contended"
                          : event.held ? "ran"
                                       : "outlived";
    state_->count(state_->figures.executes, event.resource, outcome);
}

void PrometheusMetrics::on_gauges(const Gauges& gauges) {
    const std::lock_guard lock(state_->mutex);
    state_->figures.held.series[{}] = gauges.held;
    state_->figures.waiting.series[{}] = gauges.waiting;
    state_->figures.undo_pending.series[{}] = gauges.undo_pending;
    state_->figures.quarantined.series[{}] = gauges.quarantined;
    state_->figures.nodes.series[{}] = gauges.nodes;
    state_->figures.ready.series[{}] = gauges.ready;
    state_->figures.quorum.series[{}] = gauges.quorum;
    state_->figures.oldest_wait.series[{}] =
        static_cast<std::uint64_t>(gauges.oldest_wait / std::chrono::seconds(1));
}

void PrometheusMetrics::on_dropped(std::size_t count) {
    const std::lock_guard lock(state_->mutex);
    state_->figures.dropped.series[{}] += count;
}

}  // namespace quorumlock
