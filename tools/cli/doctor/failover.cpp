// Judges what a failover would do: whether the old primary stops, and whether the new one works.
#include <algorithm>

#include "tools/cli/doctor/findings.h"

namespace quorumlock::cli {
namespace {

/// The replicas that a server needs to accept writes. Either setting turns that off with 0.
std::int64_t demanded_replicas(const nodes::RedisFacts& facts) {
    return facts.max_lag.value_or(0) > 0 ? facts.min_replicas.value_or(0) : 0;
}

bool is_replica(const nodes::RedisFacts& facts) {
    return facts.field("role") == "slave" || facts.field("role") == "replica";
}

class FailoverJudge {
  public:
    FailoverJudge(int index, const DoctorNode& node, const nodes::RedisFacts& facts,
                  const DoctorTerms& terms, bool alone, std::vector<Finding>& findings)
        : index_(index),
          node_(node),
          facts_(facts),
          terms_(terms),
          alone_(alone),
          replicas_(facts.count("connected_slaves").value_or(0)),
          findings_(findings) {}

    void judge() {
        if (is_replica(facts_) || facts_.refuses_all) return;
        judge_min_replicas(facts_, findings_);
        if (node_.kind == "redis") sentinels();
        const std::vector<Finding> known = findings_;
        for (const DoctorNode& each : node_.standbys) {
            if (each.redis) standby(each, *each.redis, known);
        }
        if (node_.is_list && replicas_ > std::ssize(node_.standbys)) {
            findings_.push_back({index_, "endpoint", Severity::note,
                                 "has more replicas than the URI lists, and clients cannot follow "
                                 "a failover to the others",
                                 "list every server that may be promoted"});
        }
    }

  private:
    /// A promoted replica has one replica less than the primary has now.
    void judge_min_replicas(const nodes::RedisFacts& server, std::vector<Finding>& to) const {
        if (replicas_ == 0) return;
        if (const std::int64_t demanded = demanded_replicas(server); demanded >= replicas_) {
            return to.push_back({index_, "failover", Severity::warning,
                                 "min-replicas-to-write is " + std::to_string(demanded) +
                                     ", and no replica is spare: after a failover or the loss of a "
                                     "replica, all writes fail, also your application's",
                                 "connect another replica"});
        }
        // A cluster's primary stops by itself if it cannot reach most of the others.
        if (node_.kind == "sentinel" || (alone_ && node_.kind != "cluster"))
            to.push_back(cut_off(server));
    }

    /// With `needed` replicas a primary is a majority, so the others cannot choose another primary
    /// while it has them.
    Finding cut_off(const nodes::RedisFacts& server) const {
        const std::int64_t needed = replicas_ - replicas_ / 2;
        const char* const how = server.config_refused ? "through the provider or an administrator"
                                                      : "and save that with CONFIG REWRITE";
        const std::string advice =
            replicas_ == 1
                ? "add a second replica, and run doctor again; with only one, "
                  "min-replicas-to-write would stop all writes after a failover"
                : "set min-replicas-to-write " + std::to_string(needed) +
                      " and min-replicas-max-lag 10 on the primary and each replica, " + how +
                      "; a primary with fewer replicas "
                      "then refuses all writes, also your application's";
        if (!server.min_replicas || !server.max_lag) {
            return {index_, "failover", Severity::note,
                    "it is not known whether a primary that is cut off from its replicas stops "
                    "granting locks, because CONFIG GET is refused",
                    "run doctor as an administrator, or ask the provider"};
        }
        const bool stops = demanded_replicas(server) >= needed;
        const std::string lag = std::to_string(*server.max_lag) + " s";
        if (stops && *server.max_lag <= 10) {
            return {index_, "failover", Severity::ok,
                    "a primary that is cut off from its replicas stops granting locks after " + lag,
                    ""};
        }
        const bool strict = terms_.service.restart_guard == RestartGuard::strict;
        return {index_, "failover", strict ? Severity::error : Severity::warning,
                "a primary that is cut off from its replicas keeps granting locks " +
                    (stops ? "for " + lag + " " : std::string()) +
                    "while another server has taken its place",
                advice};
    }

    /// Sentinel leaves the old primary writable for about 10 s, and only its own clients know that.
    void sentinels() {
        const bool certain = facts_.sentinels > 0;
        if (!certain &&
            (facts_.sentinels || !node_.is_list || facts_.count("pubsub_channels") == 0))
            return;
        findings_.push_back(
            {index_, "sentinel", certain && node_.is_list ? Severity::warning : Severity::note,
             std::string(certain ? "Sentinels manage it, so "
                                 : "PUBSUB is refused; if Sentinels manage it, ") +
                 (node_.is_list
                      ? "a failover stops locking for 10 s or more, and holders may lose their "
                        "locks"
                      : "the old primary still grants locks for 10 s or more after a failover"),
             std::string("name the Sentinels instead, with the same login and database: ") +
                 (node_.tls ? "rediss" : "redis") + "+sentinel://HOST,HOST,HOST/NAME"});
    }

    std::vector<Finding> findings_of(const DoctorNode& server, const nodes::RedisFacts& its) const {
        std::vector<Finding> all;
        if (!server.answered()) {
            // A cluster may give its clients other addresses than those that replication uses.
            const bool unsure = node_.kind == "cluster" && !its.wrong_password;
            const char* const lead =
                unsure ? "was not checked: " : "clients cannot follow a failover to it: ";
            Finding failure = diagnosed(index_, "endpoint", lead, its.failed.text, terms_);
            if (unsure) failure.severity = Severity::note;
            if (its.wrong_password)
                failure.advice += "; Redis does not replicate users and passwords";
            return {failure};
        }
        if (auto wrong = its.wrong_mode(server.label); !wrong.empty() && server.kind != "cluster")
            return {{index_, "endpoint", Severity::warning, std::move(wrong), ""}};
        const std::string_view history = facts_.field("master_replid");
        if (is_replica(its) && (its.field("master_link_status") == "down" ||
                                (!history.empty() && its.field("master_replid") != history))) {
            all.push_back({index_, "endpoint", Severity::warning,
                           "is not in sync with this primary, so it lacks the locks",
                           "don't promote it; check the node URI, and see that server's log"});
        }
        judge_settings(index_, server, terms_, alone_, all);
        judge_rights(index_, its, terms_, all);
        judge_certificates(index_, server, terms_, all);
        judge_min_replicas(its, all);
        return all;
    }

    /// Reports how it differs from the primary. Locks work for now, so nothing is an error.
    void standby(const DoctorNode& server, const nodes::RedisFacts& its,
                 const std::vector<Finding>& known) {
        for (Finding& finding : findings_of(server, its)) {
            const auto same = [&](const Finding& each) {
                return each.node == index_ && each.means == finding.means;
            };
            if (finding.severity == Severity::ok || std::ranges::any_of(known, same)) continue;
            finding.check = "endpoint";
            finding.severity = std::min(finding.severity, Severity::warning);
            finding.means = server.label + ": " + finding.means;
            findings_.push_back(std::move(finding));
        }
    }

    const int index_;
    const DoctorNode& node_;
    const nodes::RedisFacts& facts_;
    const DoctorTerms& terms_;
    const bool alone_;
    const std::int64_t replicas_;
    std::vector<Finding>& findings_;
};

void judge_sentinels(int index, const DoctorNode& node, std::vector<Finding>& findings) {
    const std::string check_access =
        "check that each Sentinel can reach the primary, and has its login (sentinel auth-pass and "
        "auth-user)";
    if (node.needs_every_sentinel && node.troubled_sentinels.empty()) {
        findings.push_back(
            {index, "sentinel", Severity::note,
             "no Sentinel is spare: if one fails together with the primary, there is no failover, "
             "and this node grants no locks",
             "run at least three Sentinels on separate machines, and more than their quorum"});
    }
    for (const SentinelView& view : node.troubled_sentinels) {
        if (!view.no_quorum.empty()) {
            // Sentinels find each other through the primary.
            findings.push_back(
                {index, "sentinel", Severity::warning,
                 "the Sentinel " + view.place + " cannot start a failover: " + view.no_quorum,
                 "run at least three Sentinels that reach each other, and no fewer than their "
                 "quorum; " +
                     check_access});
        } else if (node.answered()) {
            findings.push_back(
                {index, "sentinel", Severity::warning,
                 "the Sentinel " + view.place +
                     " reports the primary as down although it answers, so a failover may not work",
                 check_access});
        }
    }
}

}  // namespace

void judge_failover(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                    std::vector<Finding>& findings) {
    judge_sentinels(index, node, findings);
    if (!node.answered()) return;
    for (const std::string& failure : node.failed_seeds) {
        findings.push_back(diagnosed(index, "endpoint", "", failure, terms));
        findings.back().severity = Severity::warning;
    }
    if (node.redis) FailoverJudge(index, node, *node.redis, terms, alone, findings).judge();
}

}  // namespace quorumlock::cli
