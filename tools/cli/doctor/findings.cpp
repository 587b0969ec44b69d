#include "tools/cli/doctor/findings.h"

#include <algorithm>

#include "tools/cli/cluster/server.h"

namespace quorumlock::cli {
namespace {

/// Names the part of the URI that the cause is about. Null if it is about none.
const char* uri_advice(std::string_view cause) {
    const auto has = [cause](std::string_view part) { return cause.find(part) != cause.npos; };
    if (has("neither has the vote"))
        return "unless a failover is under way, leave only one primary in the list";
    if (has("map="))
        return "start it, make it announce a reachable address, or use map= in the node URI";
    if (has("sentinel_password"))
        return "fix sentinel_password_file, sentinel_password_env or sentinel_user in the node URI";
    if (has("SENTINEL MASTERS")) return "fix the name of the primary in the node URI";
    if (has("sni=")) return "fix the host or sni= in the node URI";
    if (has("ca=")) return "fix ca= or ca_env= in the node URI";
    if (has("cert=")) return "fix cert= and key= in the node URI";
    if (has("server's certificate")) return "renew the certificate, or set this machine's clock";
    if (has("forwarded port"))
        return "use rediss://, or check the forwarding and the server's bind setting";
    if (has("rediss://") || has("redis://")) return "fix the scheme or the port in the node URI";
    if (has("DENIED"))
        return "give the server and all its clients a password, and put that into the node URI";
    if (has(" password") || has("password_") || has("database number"))
        return "fix the user, the password or the database in the node URI";
    return nullptr;
}

std::string advice_for(const Cause& cause) {
    if (const char* const advice = uri_advice(cause.text)) return advice;
    switch (cause.kind) {
        case CauseClass::unreachable:
            return "start it, or fix the network or the node URI";
        case CauseClass::unresponsive:
            return "the server is frozen or blocked, or the network drops its replies: see the "
                   "server's log";
        case CauseClass::rejected:
            return "fix the node URI or the server's configuration";
        case CauseClass::broken:
            return "check that this is the port of a Redis server";
        case CauseClass::busy:
            return "wait";
        default:
            return "see the server's log";
    }
}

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
    std::string advice = advice_for(cause);
    if (node.redis->out_of_files) {
        advice = "this process may not open more files: raise its limit (ulimit -n)";
    } else if (is_in_failover(*node.redis)) {
        advice =
            "if the FAILOVER does not finish, see the old primary's log; if ROLE shows that no "
            "server is a primary, run FAILOVER ABORT on the old one";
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
        judge_failover(index, node, terms, alone, findings);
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
