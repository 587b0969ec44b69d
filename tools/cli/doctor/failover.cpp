// Judges what a failover would do: whether the old primary stops, and whether the new one works.
#include <algorithm>

#include "lib/base/phrases.h"
#include "lib/base/text.h"
#include "tools/cli/doctor/findings.h"

namespace quorumlock::cli {
namespace {

/// The replicas that a server needs to accept writes. Either setting turns that off with 0.
std::int64_t demanded_replicas(const nodes::RedisFacts& facts) {
    return facts.max_lag.value_or(0) > 0 ? facts.min_replicas.value_or(0) : 0;
}

bool is_out_of_sync(const nodes::RedisFacts& its, const nodes::RedisFacts& primary) {
    const std::string_view history = primary.field("master_replid");
    return its.is_replica() && (its.field("master_link_status") == "down" ||
                                (!history.empty() && its.field("master_replid") != history));
}

/// Whether its settings forbid an automatic promotion. A cluster ignores replica-priority.
bool declines_promotion(const DoctorNode& standby) {
    if (!standby.redis) return false;
    return standby.kind == "cluster" ? standby.redis->never_fails_over
                                     : standby.redis->count("slave_priority") == 0;
}

bool has_sentinels(const DoctorNode& primary) {
    return primary.kind == "sentinel" || (primary.redis && primary.redis->sentinels > 0);
}

/// Sentinel promotes a replica in a transaction with CONFIG REWRITE, and tries no other replica.
bool may_fail_sentinel(const DoctorNode& standby) {
    return standby.redis && standby.redis->config_unknown && !declines_promotion(standby);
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
          replicas_(std::ssize(facts.replicas())),
          findings_(findings) {}

    void judge() {
        if (facts_.is_replica() || facts_.refuses_all) return;
        judge_min_replicas(facts_, findings_);
        if (node_.kind == "redis") sentinels();
        const std::vector<Finding> known = findings_;
        for (const DoctorNode& each : node_.standbys) {
            if (each.redis) standby(each, *each.redis, known);
        }
        if (node_.kind == "cluster" || has_sentinels(node_)) candidates();
        if (has_sentinels(node_)) config_command();
        if (node_.is_list && replicas_ > std::ssize(node_.standbys)) {
            findings_.push_back(
                {index_, "endpoint", Severity::note,
                 "has more replicas than the URI lists, and clients cannot follow "
                 "a failover to the others",
                 "list every server that may be promoted; " + std::string(phrase::kStableHosts)});
        }
    }

  private:
    void candidates() {
        // A replica that was not asked may be a candidate.
        if (node_.standbys.empty() || replicas_ > std::ssize(node_.standbys) ||
            !std::ranges::all_of(node_.standbys, declines_promotion))
            return;
        const bool cluster = node_.kind == "cluster";
        findings_.push_back(
            {index_, "failover", Severity::warning,
             std::string("no replica can be promoted, because each has ") +
                 (cluster ? "cluster-replica-no-failover yes" : "replica-priority 0") +
                 ": if the primary fails, this node grants no locks",
             std::string("set ") +
                 (cluster ? "cluster-replica-no-failover no" : "replica-priority 100") +
                 " on a replica, and save that in its configuration"});
    }

    /// A Sentinel does not show whether it knows the new name of a command.
    void config_command() {
        for (const DoctorNode& each : node_.standbys) {
            if (!may_fail_sentinel(each) || !each.redis) continue;
            const bool removed = each.redis->config_removed;
            findings_.push_back(
                {index_, "failover", removed ? Severity::warning : Severity::note,
                 each.label + (removed
                                   ? ": has no CONFIG command, which Sentinel sends to promote it"
                                   : ": does not know CONFIG, so Sentinel can promote it only if "
                                     "it has that command's new name"),
                 std::string(removed ? ""
                                     : "check that each Sentinel has the line sentinel "
                                       "rename-command NAME CONFIG NEW; otherwise ") +
                     "restart each server without its rename-command for CONFIG, and use an ACL to "
                     "keep CONFIG from your programs"});
        }
    }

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
        // A replica in a full sync does not count for min-replicas-to-write.
        const std::string when =
            std::ranges::all_of(facts_.replicas(), &nodes::ListedReplica::online)
                ? ""
                : "wait until all replicas are in sync, and then ";
        const std::string advice =
            replicas_ == 1
                ? "add a second replica, and run doctor again; with only one, "
                  "min-replicas-to-write would stop all writes after a failover"
                : when + "set min-replicas-to-write " + std::to_string(needed) +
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
            Finding failure = diagnosed(index_, "endpoint", lead, its.failed, terms_);
            if (unsure) failure.severity = Severity::note;
            if (its.wrong_password)
                failure.advice += "; Redis does not replicate users and passwords";
            return {failure};
        }
        if (auto wrong = its.wrong_mode(node_.tls.has_value());
            !wrong.empty() && server.kind != "cluster")
            return {{index_, "endpoint", Severity::warning, std::move(wrong), ""}};
        if (is_out_of_sync(its, facts_)) {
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

/// A reset makes a Sentinel forget the replicas too, and only the primary can name them again.
std::string reset_advice(const SentinelView& view) {
    return "start the missing Sentinels, or let them reach each other; if they are gone for good, "
           "wait until the primary is up, and run SENTINEL RESET " +
           (is_name(view.primary) ? view.primary : "NAME") + " on each Sentinel, 30 s apart";
}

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
    if (const auto& view = node.misses_sentinels) {
        findings.push_back(
            {index, "sentinel", Severity::note,
             "the Sentinel " + view->place + " does not reach " + std::to_string(view->unreached) +
                 " of the Sentinels that it remembers, and a failover needs a majority of them all",
             reset_advice(*view)});
    }
    for (const SentinelView& view : node.troubled_sentinels) {
        if (!view.no_quorum.empty()) {
            // Sentinels find each other through the primary.
            findings.push_back(
                {index, "sentinel", Severity::warning,
                 "the Sentinel " + view.place + " cannot start a failover: " + view.no_quorum,
                 (view.unreached > 0 ? reset_advice(view) + "; " : "") +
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

bool has_successor(const DoctorNode& primary) {
    if (!primary.redis || !primary.answered()) return false;
    const nodes::RedisFacts& facts = *primary.redis;
    const std::int64_t online =
        std::ranges::count_if(facts.replicas(), &nodes::ListedReplica::online);
    if (demanded_replicas(facts) >= online) return false;
    // Behind a proxy, the replicas were not asked whether Sentinel can promote them.
    if (has_sentinels(primary) &&
        (primary.standbys.empty() || std::ranges::any_of(primary.standbys, may_fail_sentinel)))
        return false;
    const auto can_take_over = [&](const DoctorNode& each) {
        // A cluster may give its clients other addresses than those that replication uses.
        if (!each.redis || !each.answered())
            return each.kind == "cluster" && each.redis && !each.redis->wrong_password;
        return !each.redis->refuses_all && !declines_promotion(each) &&
               !is_out_of_sync(*each.redis, facts) && demanded_replicas(*each.redis) < online;
    };
    return primary.standbys.empty() || std::ranges::any_of(primary.standbys, can_take_over);
}

void judge_failover(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                    std::vector<Finding>& findings) {
    judge_sentinels(index, node, findings);
    if (!node.answered()) return;
    for (const Cause& failure : node.failed_seeds) {
        findings.push_back(diagnosed(index, "endpoint", "", failure, terms));
        findings.back().severity = Severity::warning;
    }
    if (node.redis) FailoverJudge(index, node, *node.redis, terms, alone, findings).judge();
}

}  // namespace quorumlock::cli
