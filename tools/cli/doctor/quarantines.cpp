// Judges which servers a program would quarantine if it started now. Rules G1, G3, G4 and G10.
#include <algorithm>
#include <chrono>

#include "lib/base/bounds.h"
#include "lib/protocol/quarantine.h"
#include "lib/service/long_quarantine_text.h"
#include "lib/service/restart_advice.h"
#include "lib/service/settings.h"
#include "tools/cli/common/output.h"
#include "tools/cli/doctor/findings.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

class QuarantineJudge {
  public:
    QuarantineJudge(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms, Nanos span,
                    std::vector<Finding>& findings)
        : nodes_(nodes),
          terms_(terms),
          span_(span),
          quarantines_(terms.service.restart_guard, span, static_cast<int>(nodes.size())),
          findings_(findings) {}

    void judge() {
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            meet(static_cast<int>(i), nodes_[i]);
            for (const DoctorNode& member : nodes_[i].members) meet(static_cast<int>(i), member);
        }
        review();
        std::vector<Nanos> left(nodes_.size(), Nanos{0});
        for (const Server& server : servers_) {
            report(server);
            Nanos& of_node = left[static_cast<std::size_t>(server.node)];
            of_node = std::max(of_node, server.until - now_);
        }
        std::ranges::sort(left);
        if (left.back() == Nanos{0}) return report_none();
        if (const Nanos wait = left[quorum_of(left.size()) - 1]; wait > Nanos{0})
            report_outage(wait);
    }

  private:
    struct Server {
        int node;
        std::string lead;  ///< Names a member of a cluster.
        const nodes::RedisFacts& facts;
        std::optional<nodes::ServerLoss> loss;
        Instant until;
    };

    void say(int node, Severity severity, std::string means, std::string advice = "") {
        findings_.push_back({node, "guard", severity, std::move(means), std::move(advice)});
    }

    void meet(int node, const DoctorNode& server) {
        if (!server.redis || !server.answered()) return;
        const nodes::RedisFacts& facts = *server.redis;
        nodes::ServerIdentity identity{.run_id = facts.run_id()};
        identity.record = facts.record;
        identity.loss = facts.expected_loss(span_);
        if (const auto up = facts.uptime_s())
            identity.started = facts.asked - clamped<std::chrono::seconds>(*up);
        servers_.push_back(
            {node, server.kind == "cluster" ? one_line(server.label) + ": " : "", facts,
             identity.loss,
             quarantines_.on_handshake(node, identity, facts.asked).quarantined_until});
        now_ = std::max(now_, facts.asked);
    }

    void review() {
        (void)quarantines_.decide_first_start(now_);
        for (const auto& change : quarantines_.review(now_)) {
            for (Server& server : servers_) {
                if (server.node == change.node && server.facts.run_id() == change.run_id)
                    server.until = change.until;
            }
        }
    }

    void report(const Server& server) {
        if (server.until > now_) return report_quarantine(server);
        const auto mark = server.facts.expected_mark(span_);
        if (mark && mark->state == protocol::ServerMark::State::probation) {
            say(server.node, Severity::ok, server.lead + "is new, so its first lock takes 2 s");
        } else if (mark && mark->ended && mark->quarantine_end(span_) > server.facts.wall) {
            say(server.node, Severity::ok, server.lead + "an operator has ended its quarantine");
        }
    }

    void report_quarantine(const Server& server) {
        const bool in_failover = server.loss && server.loss->in_failover;
        const bool is_lengthened = quarantines_.is_lengthened(server.node, now_);
        say(server.node, Severity::warning,
            server.lead + (in_failover ? "was promoted or replaced" : "started recently") +
                ", and may have lost its locks: it grants no new ones for " +
                seconds_text(server.until - now_) + " more" +
                (is_lengthened ? detail::long_quarantine_text(terms_.service) : ""),
            nodes_.size() > 1               ? "wait, and restart no other server before that"
            : quarantines_.trusts_holders() ? "wait; running jobs keep their locks meanwhile"
                                            : "wait");
    }

    void report_outage(Nanos wait) {
        // Each of a cluster's primaries has other locks.
        const bool is_partial =
            nodes_.size() == 1 &&
            std::ranges::any_of(servers_, [&](auto& each) { return each.until <= now_; });
        const bool follows_restart = quarantines_.follows_restart(now_);
        say(-1, Severity::error,
            (is_partial ? "some locks cannot be taken for " : "no lock can be taken for ") +
                seconds_text(wait) + ", because " +
                (nodes_.size() > 1 ? "most servers are"
                 : is_partial      ? "their server is"
                                   : "the only node is") +
                " quarantined",
            follows_restart
                ? "wait" + detail::restart_advice_text(nodes_.size(), quarantines_.mode())
                : "wait; to grant locks at once, add --restart-guard off for this time only, if "
                  "no lock was held before");
    }

    void report_none() {
        for (const DoctorNode* server : redis_servers(nodes_)) {
            if (server->redis->uptime_s()) continue;
            return say(-1, Severity::note,
                       "whether " + one_line(server->label) +
                           " has just started is unknown: it does not report its uptime");
        }
        if (!servers_.empty()) say(-1, Severity::ok, "no server is quarantined");
    }

    const std::vector<DoctorNode>& nodes_;
    const DoctorTerms& terms_;
    const Nanos span_;
    protocol::Quarantines quarantines_;
    std::vector<Server> servers_;
    Instant now_{};  ///< When the last server was asked.
    std::vector<Finding>& findings_;
};

}  // namespace

void judge_quarantines(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms,
                       std::vector<Finding>& findings) {
    const auto settings = detail::check_options(terms.service);
    if (!settings || terms.service.restart_guard == RestartGuard::off) return;
    const Nanos span = protocol::quarantine_span(terms.service.max_ttl, settings->drift_ppm);
    QuarantineJudge(nodes, terms, span, findings).judge();
}

}  // namespace quorumlock::cli
