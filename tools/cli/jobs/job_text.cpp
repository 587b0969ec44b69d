#include "tools/cli/jobs/job_text.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <optional>

#include <nlohmann/json.hpp>

#include "lib/base/text.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;

bool is_running(const JobHistory& history) {
    return std::ranges::count(history.runs, RunOutcome::running, &RunRecord::outcome) > 0;
}

/// That of the newest run that has one.
std::optional<Nanos> period_of(const JobHistory& history) {
    for (const RunRecord& run : history.runs) {
        if (run.period > Nanos{0}) return run.period;
    }
    return std::nullopt;
}

std::string state_of(const JobHistory& history) {
    std::string state;
    const auto add = [&state](const char* word) { (state += state.empty() ? "" : ", ") += word; };
    if (is_running(history)) add("running");
    if (history.failing()) add("failed");
    if (history.overdue()) add("overdue");
    return state.empty() ? "ok" : state;
}

std::string overdue_text(const JobHistory& history) {
    if (!history.overdue_in) return "unknown";
    return history.overdue() ? "for " + rough_duration(-*history.overdue_in)
                             : "in " + rough_duration(*history.overdue_in);
}

std::string ago_text(const std::optional<RunRecord>& run) {
    return run ? rough_duration(run->age) + " ago" : "-";
}

std::string start_text(const RunRecord& run) {
    const std::time_t time = std::chrono::floor<std::chrono::seconds>(run.started).count();
    std::tm parts{};
    std::array<char, 48> text{};
    if (::localtime_r(&time, &parts) == nullptr) return "-";
    return {text.data(), std::strftime(text.data(), text.size(), "%F %T %Z", &parts)};
}

ordered_json run_or_null(const std::optional<RunRecord>& run) {
    return run ? run_json(*run) : ordered_json();
}

ordered_json milliseconds_or_null(const std::optional<Nanos>& time) {
    return time ? ordered_json(in_milliseconds(*time)) : ordered_json();
}

using MetricValue = std::optional<double>;

MetricValue as_seconds(const std::optional<Nanos>& time) {
    return time ? MetricValue(
                      in_milliseconds(std::chrono::floor<std::chrono::milliseconds>(*time)) / 1000)
                : std::nullopt;
}

/// By the clock of this machine, so that the clock of the one that ran it does not matter.
MetricValue start_time(const std::optional<RunRecord>& run, Nanos wall) {
    return run ? as_seconds(wall - run->age) : std::nullopt;
}

struct JobMetric {
    const char* name;
    const char* help;
    MetricValue (*value)(const JobHistory& history, Nanos wall);
};

constexpr JobMetric kJobMetrics[] = {
    {"quorumlock_job_overdue", "1 if the job has not succeeded in time, or is not known.",
     [](const JobHistory& job, Nanos) { return MetricValue(job.runs.empty() || job.overdue()); }},
    {"quorumlock_job_failing", "1 if the last run that has ended failed or was abandoned.",
     [](const JobHistory& job, Nanos) { return MetricValue(job.failing()); }},
    {"quorumlock_job_running", "1 if the job is running.",
     [](const JobHistory& job, Nanos) { return MetricValue(is_running(job)); }},
    {"quorumlock_job_period_seconds", "The period of the job.",
     [](const JobHistory& job, Nanos) { return as_seconds(period_of(job)); }},
    {"quorumlock_job_last_success_timestamp_seconds", "When the last successful run started.",
     [](const JobHistory& job, Nanos wall) { return start_time(job.last_success, wall); }},
    {"quorumlock_job_last_failure_timestamp_seconds", "When the last failed run started.",
     [](const JobHistory& job, Nanos wall) { return start_time(job.last_failure, wall); }},
    {"quorumlock_job_last_success_duration_seconds", "How long the last successful run took.",
     [](const JobHistory& job, Nanos) {
         return job.last_success ? as_seconds(job.last_success->duration) : std::nullopt;
     }},
};

std::string gauge_header(const std::string& name, const char* help) {
    return "# HELP " + name + " " + help + "\n# TYPE " + name + " gauge\n";
}

/// Prometheus sets the label "job" itself.
std::string job_label(const std::string& name) {
    std::string label = "{name=\"";
    for (const char c : printable(name)) {
        if (c == '"' || c == '\\') label += '\\';
        label += c;
    }
    return label + "\"}";
}

std::string metric_number(double value) {
    std::string text = ordered_json(value).dump();
    if (text.ends_with(".0")) text.resize(text.size() - 2);
    return " " + text + "\n";
}

}  // namespace

std::string run_text(const RunRecord& run) {
    std::string text = rough_duration(run.age) + " ago on " + one_line(run.by) + "; " +
                       run_outcome_name(run.outcome);
    if (run.exit_code.value_or(0) != 0) text += " with exit code " + std::to_string(*run.exit_code);
    if (run.duration) text += " after " + rough_duration(*run.duration);
    if (!run.key.empty()) text += "; run key " + run.key;
    if (run.counts_for > Nanos{0}) {
        text += "; it counts for " + rough_duration(run.counts_for) + " more";
    }
    return text;
}

ordered_json run_json(const RunRecord& run) {
    return {{"by", run.by},
            {"started", in_milliseconds(run.started) / 1000},
            {"counts_for_ms", in_milliseconds(run.counts_for)},
            {"outcome", run_outcome_name(run.outcome)},
            {"exit_code", run.exit_code ? ordered_json(*run.exit_code) : ordered_json()},
            {"age_ms", in_milliseconds(run.age)},
            {"duration_ms", milliseconds_or_null(run.duration)},
            {"run_key", run.key.empty() ? ordered_json() : ordered_json(run.key)}};
}

std::string jobs_table(const std::vector<NamedJob>& jobs) {
    if (jobs.empty()) return "no jobs found\n";
    std::vector<std::vector<std::string>> rows{
        {"JOB", "STATE", "PERIOD", "LAST SUCCESS", "LAST FAILURE", "OVERDUE"}};
    for (const auto& [name, history] : jobs) {
        const auto period = period_of(history);
        rows.push_back({one_line(name), state_of(history), period ? format_duration(*period) : "-",
                        ago_text(history.last_success), ago_text(history.last_failure),
                        overdue_text(history)});
    }
    return table_text(rows);
}

std::string history_text(const NamedJob& job) {
    if (!job.known()) return "no run of " + one_line(job.name) + " is known\n";
    std::vector<std::vector<std::string>> rows{
        {"STARTED", "BY", "OUTCOME", "EXIT CODE", "TOOK", "RUN KEY"}};
    for (const RunRecord& run : job.history.runs) {
        rows.push_back({start_text(run), one_line(run.by), run_outcome_name(run.outcome),
                        run.exit_code ? std::to_string(*run.exit_code) : "-",
                        run.duration ? rough_duration(*run.duration) : "-",
                        run.key.empty() ? "-" : run.key});
    }
    return jobs_table({job}) + "\n" + table_text(rows);
}

ordered_json jobs_json(const std::vector<NamedJob>& jobs) {
    ordered_json all = ordered_json::array();
    for (const auto& [name, history] : jobs) {
        ordered_json job;
        put_bytes(job, "job", name);
        job["running"] = is_running(history);
        job["failing"] = history.failing();
        job["overdue"] = history.overdue();
        job["overdue_in_ms"] = milliseconds_or_null(history.overdue_in);
        job["period_ms"] = milliseconds_or_null(period_of(history));
        job["last_success"] = run_or_null(history.last_success);
        job["last_failure"] = run_or_null(history.last_failure);
        job["runs"] = ordered_json::array();
        for (const RunRecord& run : history.runs) job["runs"].push_back(run_json(run));
        all.push_back(std::move(job));
    }
    ordered_json object;
    object["jobs"] = std::move(all);
    return object;
}

std::string jobs_metrics(const std::vector<NamedJob>& jobs, Nanos wall) {
    std::string text;
    for (const JobMetric& metric : kJobMetrics) {
        text += gauge_header(metric.name, metric.help);
        for (const auto& [name, history] : jobs) {
            const MetricValue value = metric.value(history, wall);
            if (value) text += metric.name + job_label(name) + metric_number(*value);
        }
    }
    const std::string read = "quorumlock_jobs_read_timestamp_seconds";
    return text + gauge_header(read, "When these metrics were read from the servers.") + read +
           metric_number(as_seconds(wall).value_or(0));
}

}  // namespace quorumlock::cli
