#include "tools/cli/doctor/findings.h"

#include <algorithm>

#include "lib/base/cause_parts.h"
#include "lib/base/text.h"
#include "tools/cli/cluster/server.h"
#include "tools/cli/servers/diagnosis.h"

namespace quorumlock::cli {
namespace {

/// A primary that cannot replicate never finishes its FAILOVER, and pauses all writes meanwhile.
bool is_in_failover(const nodes::RedisFacts& facts) {
    return facts.field("master_failover_state") == "failover-in-progress" ||
           facts.unfinished_failover;
}

void judge_unreached(int index, const DoctorNode& node, const DoctorTerms& terms,
                     std::vector<Finding>& findings) {
    const Cause& cause = node.redis->failed;
    const bool login = cause.kind == CauseClass::rejected;
    const bool for_trials = terms.for_trials || node.label.find(kClusterName) != std::string::npos;
    findings.push_back(diagnosed(index, login ? "login" : "reach", "has no vote: ", cause, terms));
    std::string& advice = findings.back().advice;
    if (node.redis->out_of_files) {
        advice = "this process may not open more files: raise its limit (ulimit -n)";
    } else if (is_in_failover(*node.redis)) {
        advice =
            "if the FAILOVER does not finish, see the old primary's log; if ROLE shows that no "
            "server is a primary, run FAILOVER ABORT on the old one";
    } else if (for_trials && cause.kind == CauseClass::unreachable) {
        advice = "start it again: quorumlock cluster up (with your --dir, if you gave one)";
    } else {
        return;
    }
    findings.back().advice_is_in_means = false;
    // This advice also explains a connection that has timed out.
    findings.back().is_late = failure_of(cause) == FailureCode::stalled;
}

void judge_other(int index, const DoctorNode& node, const DoctorTerms& terms,
                 std::vector<Finding>& findings) {
    const NodeInfo& reported = node.reported;
    if (!reported.ready && node.kind == "dapr") {
        return findings.push_back({index, "reach", Severity::error,
                                   "has no vote: " + reported.cause,
                                   "see the sidecar's log and its lock component"});
    }
    if (!reported.ready)
        return findings.push_back(
            diagnosed(index, "reach",
                      "has no vote: ", {CauseClass::none, reported.cause, reported.parts}, terms));
    if (node.members.empty()) findings.push_back({index, "reach", Severity::ok, "answers", ""});
    if (node.kind == "dapr") {
        findings.push_back({index, "kind", Severity::note,
                            "a Dapr sidecar: no fencing tokens, no extension, no quarantine after "
                            "a restart; doctor cannot check the Redis server that it uses",
                            "run doctor on that Redis server too, with its own URI"});
    }
    if (node.kind == "memory") {
        findings.push_back({index, "kind", Severity::note,
                            "memory: its locks exist only in this process, and exclude nobody else",
                            "for trying things out only"});
    }
}

void judge_redis(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                 std::vector<Finding>& findings) {
    if (node.redis->failed.kind != CauseClass::none) {
        return judge_unreached(index, node, terms, findings);
    }
    if (const nodes::RedisFacts& facts = *node.redis; facts.refuses_all) {
        return findings.push_back(
            diagnosed(index, "writes", "grants nothing: ", facts.writes_refused, terms));
    }
    judge_server(index, node, terms, alone, findings);
    if (node.kind == "cluster" || node.redis->wrong_mode(node.tls.has_value()).empty()) {
        judge_rights(index, *node.redis, terms, findings);
    }
}

/// Reports findings that are ok only once, and all others for each primary.
void judge_cluster(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                   std::vector<Finding>& findings) {
    for (const DoctorNode& member : node.members) {
        std::vector<Finding> own;
        judge_redis(index, member, terms, alone, own);
        judge_failover(index, member, terms, alone, own);
        for (Finding& finding : own) {
            if (finding.severity != Severity::ok) {
                finding.means = member.label + ": " + finding.means;
            } else if (&member != &node.members.front()) {
                continue;
            }
            findings.push_back(std::move(finding));
        }
    }
}

}  // namespace

Finding diagnosed(int node, const char* check, const std::string& lead, const Cause& cause,
                  const DoctorTerms& terms) {
    const auto [facts, advice] = facts_and_advice(cause, terms.service.connect_timeout);
    const FailureCode failure = failure_of(cause);
    // Some causes give their advice in mid-sentence.
    return {.node = node,
            .check = check,
            .severity = Severity::error,
            .means = lead + facts,
            .advice = advice.empty() ? facts : advice,
            .is_late = is_timeout(failure) || failure == FailureCode::stalled,
            .advice_is_in_means = advice.empty()};
}

const char* severity_name(Severity severity) noexcept {
    return enum_name(severity, {"ok", "note", "warning", "error"});
}

std::vector<Finding> judge(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms) {
    std::vector<Finding> findings;
    const bool alone = nodes.size() == 1;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        const int index = static_cast<int>(i);
        const DoctorNode& node = nodes[i];
        if (!node.redis) {
            judge_other(index, node, terms, findings);
            judge_cluster(index, node, terms, alone, findings);
        } else {
            judge_redis(index, node, terms, alone, findings);
            judge_certificates(index, node, terms, findings);
        }
        judge_failover(index, node, terms, alone, findings);
        judge_failover_time(index, node, terms, nodes.size(), findings);
    }
    judge_set(nodes, terms, findings);
    judge_quarantines(nodes, terms, findings);
    judge_records(nodes, terms, findings);
    return findings;
}

std::vector<const DoctorNode*> redis_servers(const std::vector<DoctorNode>& nodes) {
    std::vector<const DoctorNode*> servers;
    for (const DoctorNode& node : nodes) {
        if (node.redis && node.answered()) servers.push_back(&node);
        for (const DoctorNode& member : node.members) {
            if (member.redis && member.answered()) servers.push_back(&member);
        }
    }
    return servers;
}

Severity worst(const std::vector<Finding>& findings) noexcept {
    Severity worst = Severity::ok;
    for (const Finding& finding : findings) worst = std::max(worst, finding.severity);
    return worst;
}

std::size_t answered(const std::vector<DoctorNode>& nodes) noexcept {
    return static_cast<std::size_t>(std::count_if(
        nodes.begin(), nodes.end(), [](const DoctorNode& node) { return node.answered(); }));
}

}  // namespace quorumlock::cli
