#include "tools/cli/doctor/findings.h"

#include <algorithm>

#include "tools/cli/cluster/server.h"

namespace quorumlock::cli {
namespace {

std::string advice_for(CauseClass kind) {
    switch (kind) {
        case CauseClass::unreachable:
            return "start it, or fix the network or the node URI";
        case CauseClass::unresponsive:
            return "the server is frozen or blocked, or the network drops its replies: see the "
                   "server's log";
        case CauseClass::rejected:
            return "fix the user, the password or the database in the node URI";
        case CauseClass::broken:
            return "check that this is the port of a Redis server";
        case CauseClass::busy:
            return "wait";
        default:
            return "see the server's log";
    }
}

void judge_unreached(int index, const DoctorNode& node, const DoctorTerms& terms,
                     std::vector<Finding>& findings) {
    const Cause& cause = node.redis->failed;
    const bool login = cause.kind == CauseClass::rejected;
    const bool for_trials = terms.for_trials || node.label.find(kClusterName) != std::string::npos;
    std::string advice = advice_for(cause.kind);
    if (node.redis->out_of_files) {
        advice = "this process may not open more files: raise its limit (ulimit -n)";
    } else if (for_trials) {
        advice = "start it again: quorumlock cluster up (with your --dir, if you gave one)";
    }
    findings.push_back({index, login ? "login" : "reach", Severity::error,
                        "has no vote: " + cause.text, std::move(advice)});
}

void judge_other(int index, const DoctorNode& node, std::vector<Finding>& findings) {
    const NodeInfo& reported = node.reported;
    if (!reported.ready) {
        findings.push_back(
            {index, "reach", Severity::error, "has no vote: " + reported.cause,
             node.kind == "dapr" ? "see the sidecar's log and its lock component" : ""});
        return;
    }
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
    judge_server(index, node, terms, alone, findings);
    if (node.kind == "cluster" || node.redis->wrong_mode(node.label).empty()) {
        judge_rights(index, *node.redis, terms, findings);
    }
}

/// Reports findings that are ok only once, and all others for each primary.
void judge_cluster(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                   std::vector<Finding>& findings) {
    for (const DoctorNode& member : node.members) {
        std::vector<Finding> own;
        judge_redis(index, member, terms, alone, own);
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

const char* severity_name(Severity severity) noexcept {
    switch (severity) {
        case Severity::ok:
            return "ok";
        case Severity::note:
            return "note";
        case Severity::warning:
            return "warning";
        case Severity::error:
            break;
    }
    return "error";
}

std::vector<Finding> judge(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms) {
    std::vector<Finding> findings;
    const bool alone = nodes.size() == 1;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        const int index = static_cast<int>(i);
        const DoctorNode& node = nodes[i];
        if (!node.redis) {
            judge_other(index, node, findings);
            judge_cluster(index, node, terms, alone, findings);
        } else {
            judge_redis(index, node, terms, alone, findings);
            judge_certificates(index, node, terms, findings);
        }
    }
    judge_set(nodes, terms, findings);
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
