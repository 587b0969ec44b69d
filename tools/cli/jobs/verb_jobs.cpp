// jobs: whether the jobs of --once-per have run.
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/cli/common/output.h"
#include "tools/cli/jobs/job_text.h"
#include "tools/cli/jobs/records.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

struct JobsFlags {
    std::set<std::string> names;  ///< Empty: all jobs.
    bool check = false, prometheus = false, forget = false;
};

int run_forget(const Context& context, const Settings& settings,
               const std::set<std::string>& names) {
    const auto forgotten = forget_jobs(settings, names);
    if (!forgotten) return context.fail("jobs", forgotten.error());
    std::string text;
    for (const std::string& name : names) {
        text += forgotten->contains(name) ? "deleted the records of " + one_line(name) + "\n"
                                          : history_text({name, {}});
    }
    const bool printed = context.json ? print_json({{"forgotten", *forgotten}}) : print_text(text);
    if (!printed) return context.not_written("jobs");
    return forgotten->size() == names.size() ? kOk : kWarnings;
}

bool print_jobs(const Context& context, const JobsFlags& flags, const std::vector<NamedJob>& jobs) {
    if (context.json) return print_json(jobs_json(jobs));
    if (flags.prometheus) {
        return print_text(jobs_metrics(jobs, std::chrono::system_clock::now().time_since_epoch()));
    }
    if (flags.names.empty()) return print_text(jobs_table(jobs));
    std::string text;
    for (const NamedJob& job : jobs) text += (text.empty() ? "" : "\n") + history_text(job);
    return print_text(text);
}

bool has_quarantine(LockService& service) {
    const auto nodes = service.nodes().get();
    return nodes && std::ranges::any_of(
                        *nodes, [](const NodeInfo& node) { return node.quarantined > Nanos{0}; });
}

/// Like `list`, this shows what the servers have. The end of a quarantine brings no record back.
Result<std::vector<NamedJob>> read_despite_quarantine(const Context& context, Settings settings,
                                                      const std::set<std::string>& names) {
    settings.service.restart_guard = RestartGuard::off;
    settings.service.on_warning = [](std::string_view) {};  // The first service has warned.
    auto service = LockService::open(settings.nodes, settings.service);
    if (!service) return std::move(service).error();
    auto jobs = read_jobs(*service, names);
    if (jobs) {
        context.notice(
            "warning: runs may be missing, because a server that has restarted or failed over is "
            "in quarantine; see quorumlock nodes");
    }
    return jobs;
}

int run_jobs(const Context& context, const JobsFlags& flags) {
    if (flags.prometheus && context.json) {
        return context.usage("jobs", "--prometheus and --json exclude each other");
    }
    // An unquoted name with a space must not delete the records of two other jobs.
    if (flags.forget && flags.names.size() > 1)
        return context.usage("jobs", "--forget takes one NAME");
    for (const std::string& name : flags.names) {
        if (auto good = check_resource(name, "NAME"); !good)
            return context.fail("jobs", good.error());
    }
    const auto settings = context.settings();
    if (!settings) return context.fail("jobs", settings.error());
    Result<std::set<std::string>> names = flags.names;
    if (flags.forget) return run_forget(context, *settings, *names);
    auto service = LockService::open(settings->nodes, settings->service);
    if (!service) return context.fail("jobs", service.error());
    if (flags.names.empty()) names = find_jobs(*settings);
    if (!names) return context.fail("jobs", names.error());
    auto jobs = read_jobs(*service, *names);
    if (!jobs && jobs.error().code() == Errc::no_quorum && has_quarantine(*service))
        jobs = read_despite_quarantine(context, *settings, *names);
    if (!jobs) return context.fail("jobs", jobs.error());
    // A record may have expired since it was found.
    if (flags.names.empty()) std::erase_if(*jobs, [](const NamedJob& job) { return !job.known(); });
    if (!print_jobs(context, flags, *jobs)) return context.not_written("jobs");
    if (flags.check)
        return std::ranges::any_of(*jobs, &NamedJob::needs_attention) ? kWarnings : kOk;
    return flags.prometheus || std::ranges::all_of(*jobs, &NamedJob::known) ? kOk : kWarnings;
}

}  // namespace

void add_jobs(CLI::App& app, Context& context) {
    auto flags = std::make_shared<JobsFlags>();
    CLI::App* verb = app.add_subcommand("jobs", "Show whether the jobs of --once-per have run");
    CLI::Option* names = verb->add_option_function<std::vector<std::string>>(
        "NAME",
        [flags](const std::vector<std::string>& all) {
            flags->names.insert(all.begin(), all.end());
        },
        "show the last runs of these jobs; without a name, all jobs");
    CLI::Option* check = verb->add_flag(
        "--check", flags->check, "exit with 1 if a job is overdue, has failed or has no records");
    CLI::Option* metrics =
        verb->add_flag("--prometheus", flags->prometheus, "print metrics for a textfile collector");
    verb->add_flag("--forget", flags->forget,
                   "delete all records of NAME, when it is retired; its next call runs it")
        ->needs(names)
        ->excludes(check, metrics);
    verb->footer(
        "A job is overdue seven sixths of a period after its last successful run started, plus\n"
        "the time that this run took.\n"
        "A run is abandoned if it lost its lock without a result: it was killed, for example.\n"
        "The servers keep the last 12 runs for ten periods, and for at least a week.\n"
        "Prints a table, or one JSON object with --json: {\"jobs\"}. A job has \"job\", "
        "\"running\",\n"
        "\"failing\", \"overdue\", \"overdue_in_ms\", \"period_ms\", \"last_success\", "
        "\"last_failure\" and\n"
        "\"runs\".\n"
        "Exit codes: 1 no run of NAME is known, or --check has found something; 69 no quorum.");
    set_action(*verb, context, [&context, flags] { return run_jobs(context, *flags); });
}

}  // namespace quorumlock::cli
