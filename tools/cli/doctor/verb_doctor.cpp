// doctor: checks whether these nodes are fit for locks.
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "lib/base/text.h"
#include "tools/cli/cluster/server.h"
#include "tools/cli/common/number_option.h"
#include "tools/cli/common/output.h"
#include "tools/cli/doctor/text.h"
#include "tools/cli/doctor/trial_locks.h"
#include "tools/cli/jobs/records.h"
#include "tools/cli/servers/other_hosts.h"
#include "tools/cli/servers/pause_watch.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

int exit_code_of(const std::vector<DoctorNode>& nodes, const std::vector<Finding>& findings) {
    if (answered(nodes) < quorum_of(nodes.size())) return kNoQuorum;
    switch (worst(findings)) {
        case Severity::ok:
        case Severity::note:
            return kOk;
        case Severity::warning:
            return kWarnings;
        case Severity::error:
            break;
    }
    return kErrors;
}

struct Examination {
    std::vector<DoctorNode> nodes;
    std::vector<Finding> findings;
};

Result<Examination> examine(const Settings& settings, bool fence,
                            const DoctorQuestions& questions) {
    auto nodes = ask_all(settings, questions);
    if (!nodes) return std::move(nodes).error();
    Settings reached = settings;  // Don't wait for the others again.
    reached.nodes.clear();
    for (std::size_t i = 0; i < nodes->size(); ++i) {
        DoctorNode& node = (*nodes)[i];
        if (!node.answered()) continue;
        reached.nodes.push_back(settings.nodes[i]);
        if (node.uri.hosts.size() == 1)
            node.other_hosts = other_hosts(settings.nodes[i], settings.service.connect_timeout);
    }
    const bool has_records = may_lose_records(*nodes) && has_job_records(reached);
    const DoctorTerms terms{settings.service, fence,
                            questions,        are_for_trials(settings.nodes),
                            has_records,      any_accepts_invented_keys(*nodes)};
    auto findings = judge(*nodes, terms);
    try_locks(settings, *nodes, terms, findings);
    return Examination{*std::move(nodes), std::move(findings)};
}

/// A pause of this process makes healthy servers miss their time limits, so they are asked again.
Result<Examination> examine_despite_pauses(const Settings& settings, bool fence,
                                           const DoctorQuestions& questions) {
    constexpr const char* kMoreCpu = "give this process more CPU time, and run doctor again";
    const auto may_be_late = [](const Finding& each) {
        return each.severity >= Severity::warning &&
               (each.check == "reach" || each.check == "locks" || each.check == "endpoint");
    };
    for (int tries_left = 2;; --tries_left) {
        PauseWatch watch;
        auto result = examine(settings, fence, questions);
        const Nanos paused = watch.stop();
        if (!result || paused < settings.service.connect_timeout / 2) return result;
        if (tries_left > 0 && std::ranges::any_of(result->findings, may_be_late)) continue;
        for (Finding& each : result->findings) {
            if (may_be_late(each) && each.is_late)
                each.advice =
                    std::string("this process was paused, so the server may be healthy: ") +
                    kMoreCpu;
        }
        result->findings.push_back(
            {-1, "pause", Severity::note,
             "this process was paused for " + short_duration(paused) +
                 " of the check; a holder that is paused for its TTL loses its lock",
             kMoreCpu});
        return result;
    }
}

int run_doctor(const Context& context, const DoctorQuestions& questions) {
    if (!questions.resource.empty()) {
        auto checked = check_resource(questions.resource, "--resource");
        if (!checked) return context.fail("doctor", checked.error());
    }
    auto settings = context.settings();
    if (!settings) return context.fail("doctor", settings.error());
    const auto examined = examine_despite_pauses(*settings, context.fence, questions);
    if (!examined) return context.fail("doctor", examined.error());
    const auto& [nodes, findings] = *examined;
    const int code = exit_code_of(nodes, findings);
    const bool printed = context.json ? print_json(doctor_json(nodes, findings, code))
                                      : print_text(doctor_text(nodes, findings));
    if (!printed) return context.not_written("doctor");
    return code;
}

}  // namespace

void add_doctor(CLI::App& app, Context& context) {
    auto questions = std::make_shared<DoctorQuestions>();
    questions->standbys = true;
    CLI::App* verb = app.add_subcommand("doctor", "Check whether these nodes are fit for locks");
    verb->add_option("--resource", questions->resource, "check the permissions for this lock too")
        ->type_name("NAME");
    verb->add_option("--scan-keys", questions->scan_pattern,
                     "look for matching keys that never expire, e.g. \"orders:*\"")
        ->type_name("PATTERN");
    verb->add_option("--scan-limit", questions->scan_limit,
                     "check about N keys on each server [10000]")
        ->transform(decimal_within(std::size_t{1}, std::size_t{1'000'000'000}))
        ->type_name("N");
    verb->add_option("--certificate-days", questions->certificate_days,
                     "warn of a certificate that expires within N days, 0..3650 [30]")
        ->transform(decimal_within(0, 3650))
        ->type_name("N");
    verb->footer(
        "Asks all nodes at once. On each, it takes, extends and releases a lock of each kind,\n"
        "under names of its own. Their fencing counters expire after two minutes.\n"
        "It waits at most --connect-timeout for each answer.\n"
        "Set --max-ttl, --restart-guard and --drift-factor to the values that your clients use.\n"
        "Prints a table and the findings that need attention, or every check with --json.\n"
        "Exit codes: 0 no warnings or errors; 1 warnings; 2 errors; 69 fewer nodes than a quorum\n"
        "answered.");
    set_action(*verb, context, [&context, questions] { return run_doctor(context, *questions); });
}

}  // namespace quorumlock::cli
