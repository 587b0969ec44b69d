// Judges the nodes together: how many votes there are, whose they are, and how far their clocks
// differ.
#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include "lib/base/bounds.h"
#include "lib/base/phrases.h"
#include "lib/protocol/quarantine.h"
#include "lib/service/settings.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/output.h"
#include "tools/cli/doctor/findings.h"
#include "tools/cli/servers/clock_rule.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

using std::chrono::seconds;

constexpr Nanos kWorthAWord = seconds(1);
constexpr std::string_view kChangeList =
    "; follow \"Add or remove a server\" in the manual, or clients with different lists can hold "
    "the same lock";

bool is_ip_address(const HostAndPort& place) {
    return cut(place.host, ':').found ||
           place.host.find_first_not_of("0123456789.") == std::string::npos;
}

/// Servers announce whatever IP address they have at the moment, so such addresses are not shown.
/// They announce a name only if somebody has configured it.
std::string other_hosts_advice(const DoctorNode& node) {
    const std::string advice = "list the others too; " + std::string(phrase::kStableHosts) +
                               ", which can give a lock two holders";
    if (std::ranges::any_of(node.other_hosts, is_ip_address)) return advice;
    UriWithHosts all = node.uri;
    all.add(node.other_hosts);
    return advice + "; if the announced names are permanent, write " + all.text();
}

/// For the only node, if it has replicas or should have some.
const char* what_may_fail(const DoctorNode& node) {
    if (!node.troubled_sentinels.empty() || node.needs_every_sentinel)
        return "the primary may fail only while the Sentinels can replace it";
    if (node.members.empty() ? !has_successor(node)
                             : !std::ranges::all_of(node.members, has_successor))
        return "a primary may fail only if a replica can take its place";
    // A cluster's own failover needs the votes of most primaries.
    if (node.kind == "cluster" && node.members.size() < 3)
        return "with fewer than three primaries, one may fail only if you or a provider promote "
               "its replica";
    if (!node.other_hosts.empty()) return "a server may fail unless it is the URI's only host";
    return "one server may fail";
}

class SetJudge {
  public:
    SetJudge(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms,
             std::vector<Finding>& findings)
        : nodes_(nodes), terms_(terms), findings_(findings) {}

    void judge() {
        quorum();
        size();
        duplicates();
        single_hosts();
        kinds();
        clocks();
        drift();
    }

  private:
    void say(int node, const char* check, Severity severity, std::string means,
             std::string advice = "") {
        findings_.push_back({node, check, severity, std::move(means), std::move(advice)});
    }
    const nodes::RedisFacts* facts(std::size_t i) const {
        const auto& redis = nodes_[i].redis;
        return redis && redis->failed.kind == CauseClass::none ? &*redis : nullptr;
    }
    std::string shown(std::size_t i) const { return one_line(nodes_[i].label); }

    void quorum() {
        const std::size_t here = answered(nodes_);
        const std::size_t needed = quorum_of(nodes_.size());
        const std::string is = std::to_string(here) + " of " + std::to_string(nodes_.size()) +
                               " nodes answer, " + std::to_string(needed) + " are needed";
        if (here < needed) {
            return say(-1, "quorum", Severity::error, is + ": no lock can be taken",
                       "follow the advice for each node");
        }
        say(-1, "quorum", Severity::ok, is);
    }

    void size() {
        const std::size_t count = nodes_.size();
        const std::string_view kind = nodes_[0].kind;
        const bool has_replicas = facts(0) != nullptr && !facts(0)->replicas().empty();
        if (count == 1 && (kind == "sentinel" || kind == "cluster" || has_replicas))
            return only_primary();
        if (count == 1) {
            return say(
                -1, "size", Severity::note, "one node: when it is down, no lock can be taken",
                "three nodes survive the loss of one, five of two" + std::string(kChangeList));
        }
        if (count % 2 == 0) {
            return say(-1, "size", Severity::warning,
                       std::to_string(count) + " nodes survive the loss of " +
                           std::to_string(count - quorum_of(count)) + ", as " +
                           std::to_string(count - 1) + " do: the last one gains nothing",
                       "use an odd number" + std::string(kChangeList));
        }
        say(-1, "size", Severity::ok,
            std::to_string(count) + " nodes survive the loss of " +
                std::to_string(count - quorum_of(count)));
    }

    /// What a failover of the only node costs.
    void only_primary() {
        const auto note = [this](const std::string& follows, std::string advice) {
            say(-1, "size", Severity::note, what_may_fail(nodes_[0]) + follows, std::move(advice));
        };
        const std::string use_three = "use three independent servers" + std::string(kChangeList);
        const auto hides = [](const auto* each) {
            return each->redis->field("master_replid2").empty();
        };
        if (std::ranges::any_of(redis_servers(nodes_), hides)) {
            return note(
                "; whether it has is unknown to clients, so a lock can then have two holders for "
                "up to its TTL",
                use_three);
        }
        const auto settings = detail::check_options(terms_.service);
        if (!settings || terms_.service.restart_guard == RestartGuard::off) {
            return note("; after that, a lock can have two holders for up to its TTL",
                        "check the fencing token where you write, or use --restart-guard auto");
        }
        const std::string span =
            seconds_text(protocol::quarantine_span(terms_.service.max_ttl, settings->drift_ppm) +
                         kCutOffPrimaryGrants);
        if (terms_.service.restart_guard == RestartGuard::strict) {
            return note("; after that, no lock can be taken or renewed for " + span,
                        "to go on at once, " + use_three);
        }
        note("; after that, running jobs keep their locks, but the new primary grants none for " +
                 span,
             "after a planned failover, run quorumlock nodes --end-quarantine; to go on at once "
             "after any failure, " +
                 use_three);
    }

    void duplicates() {
        bool found = false;
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            for (std::size_t j = 0; j < i; ++j) {
                const bool same_uri =
                    !nodes_[i].identity.empty() && nodes_[i].identity == nodes_[j].identity;
                if (!same_uri && !share_a_server(i, j)) continue;
                found = true;
                say(static_cast<int>(i), "duplicate", Severity::error,
                    shown(i) + " and " + shown(j) + " are the same " +
                        (nodes_[i].kind == "cluster" ? "cluster" : "server") +
                        ", which must not have two votes",
                    duplicate_advice(i, j));
                break;
            }
        }
        if (found) return;
        for (std::size_t i = 0; i < nodes_.size() && nodes_.size() > 1; ++i) {
            if (facts(i) == nullptr || !run_id(i).empty()) continue;
            return say(-1, "duplicate", Severity::note,
                       "whether a server is named twice is unknown: " + shown(i) +
                           " does not report its run_id",
                       "make sure that the URIs name independent servers");
        }
        say(-1, "duplicate", Severity::ok, "no server is named twice");
    }
    std::string_view run_id(std::size_t i) const {
        return facts(i) != nullptr ? facts(i)->run_id()
                                   : std::string_view(nodes_[i].reported.run_id);
    }
    bool share_a_server(std::size_t i, std::size_t j) const {
        if (!run_id(i).empty() && run_id(i) == run_id(j)) return true;
        for (const DoctorNode& one : nodes_[i].members) {
            const std::string_view id = one.redis ? one.redis->run_id() : "";
            for (const DoctorNode& other : nodes_[j].members) {
                // Without INFO, the addresses that the cluster announces still show it.
                if (one.label == other.label) return true;
                if (!id.empty() && other.redis && id == other.redis->run_id()) return true;
            }
        }
        return false;
    }

    /// To leave out a cluster's member or a Sentinel would end in a URI with a single host.
    std::string duplicate_advice(std::size_t node, std::size_t twin) const {
        // Only the URIs look alike. One URI for different primaries could give two holders.
        if (!nodes_[node].uri.hosts.empty() && !share_a_server(node, twin)) {
            std::string advice = phrase::kOneUri;
            if (nodes_[node].kind == "sentinel") add_remark(advice, phrase::kNeverJoin);
            return advice;
        }
        std::optional<UriWithHosts> joined;
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            if (nodes_[i].uri.hosts.empty() || !share_a_server(node, i)) continue;
            if (!joined) joined = nodes_[i].uri;
            joined->add(nodes_[i].uri.hosts);
        }
        if (joined)
            return "these hosts belong in one URI: replace the URIs that name them with " +
                   joined->text();
        return "name another server, or leave one of the two out";
    }

    /// Only a note, because locks work, and running programs know the other hosts.
    void single_hosts() {
        // The advice for a duplicate has a URI already.
        const auto is_duplicate = [](const Finding& each) {
            return each.check == "duplicate" && each.severity == Severity::error;
        };
        if (std::ranges::any_of(findings_, is_duplicate)) return;
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            const DoctorNode& node = nodes_[i];
            if (node.other_hosts.empty()) continue;
            const bool is_address = is_ip_address(node.uri.hosts.front());
            say(static_cast<int>(i), "endpoint", Severity::note,
                "the URI's only host leads to one of " +
                    std::to_string(node.other_hosts.size() + 1) +
                    (node.kind == "cluster" ? " members" : " Sentinels") +
                    ": while that one is down, a program that starts cannot use this node" +
                    (is_address ? "" : ", unless the name moves to another"),
                other_hosts_advice(node));
        }
    }

    void kinds() {
        const DoctorNode* sidecar = nullptr;
        bool memory = false, others = false;
        for (const DoctorNode& node : nodes_) {
            (node.kind == "memory" ? memory : others) = true;
            if (node.reported.app_id.empty()) continue;
            if (sidecar == nullptr) sidecar = &node;
            if (sidecar->reported.app_id == node.reported.app_id) continue;
            say(-1, "kind", Severity::warning,
                one_line("the sidecars " + sidecar->label + " (app-id " + sidecar->reported.app_id +
                         ") and " + node.label + " (app-id " + node.reported.app_id +
                         ") do not respect each other's locks under Dapr's default keyPrefix"),
                "set keyPrefix to name or none in the lock component");
        }
        if (memory && others) {
            say(-1, "kind", Severity::error,
                "memory nodes are mixed with others: their votes count in this process only, so "
                "two processes can hold the same lock",
                "leave the memory nodes out");
        }
    }

    /// How far each clock is off ours. A server whose clock is off may not start a fencing counter,
    /// unless another server's clock agrees with it (rule F5).
    void clocks() {
        std::size_t seen = 0, off = 0;
        Nanos least = Nanos::max(), most = Nanos::min();
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            if (facts(i) == nullptr || facts(i)->refuses_all) continue;
            if (!facts(i)->last_clock) {
                report_unchecked_clock(i);
                continue;
            }
            const Nanos ahead = facts(i)->last_clock->ahead;
            ++seen;
            least = std::min(least, ahead);
            most = std::max(most, ahead);
            if (ahead <= kWorthAWord && ahead >= -kWorthAWord) continue;
            ++off;
            report_clock(i, ahead);
        }
        if (seen == 0 || off > 0) return;
        if (most - least > kWorthAWord) {
            return say(-1, "clock", Severity::warning,
                       "the servers' clocks differ by " + seconds_text(most - least), kSetClocks);
        }
        say(-1, "clock", Severity::ok,
            "within " +
                format_duration(std::chrono::milliseconds(std::max<std::int64_t>(
                    1, std::max(most.count(), -least.count()) / 1'000'000))) +
                " of this machine's" +
                (seen < nodes_.size()
                     ? "; unknown for " + std::to_string(nodes_.size() - seen) + " of the nodes"
                     : ""));
    }

    void report_unchecked_clock(std::size_t i) {
        const bool refused =
            !facts(i)->refused[static_cast<std::size_t>(nodes::Right::time)].empty();
        say(static_cast<int>(i), "clock", Severity::note,
            std::string("its clock and that clock's drift were not checked: ") +
                (refused ? "TIME is refused"
                         : "the reply to TIME has an unusual form, as when a proxy answers itself"),
            "run doctor on the server's own address, or check that NTP runs there");
    }

    void report_clock(std::size_t i, Nanos ahead) {
        const std::string is = "its clock is " + seconds_text(ahead) +
                               (ahead > Nanos{0} ? " ahead of" : " behind") + " this machine's";
        if (clocks_agree(ahead)) {
            return say(static_cast<int>(i), "clock", Severity::warning,
                       is + ": beyond 10 s it starts no fencing counters", kSetClocks);
        }
        if (is_trusted_clock(clock_offsets(), i)) {
            return say(static_cast<int>(i), "clock", Severity::warning,
                       is + (nodes_.size() == 1 ? "" : ", and another server agrees with it") +
                           ": this machine's clock is probably wrong",
                       "correct this machine's clock; " + std::string(kSetClocks));
        }
        say(static_cast<int>(i), "clock", Severity::error,
            is + ": more than 10 s, so it has no vote for resources that are new to it",
            kSetClocks);
    }

    ClockOffsets clock_offsets() const {
        ClockOffsets all(nodes_.size());
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            if (facts(i) != nullptr && facts(i)->last_clock) all[i] = facts(i)->last_clock->ahead;
        }
        return all;
    }

    /// Whether a clock ran faster or slower than this machine's during the check.
    void drift() {
        bool seen = false, found = false;
        for (std::size_t i = 0; i < nodes_.size(); ++i) {
            if (facts(i) == nullptr || !facts(i)->first_clock || !facts(i)->last_clock) continue;
            const nodes::ClockSample& first = *facts(i)->first_clock;
            const nodes::ClockSample& last = *facts(i)->last_clock;
            const double span = static_cast<double>((last.at - first.at).count());
            if (span <= 0) continue;
            seen = true;
            const double gained = static_cast<double>((last.ahead - first.ahead).count());
            const double unsure = static_cast<double>((first.off + last.off).count());
            const double least = std::max(0.0, std::abs(gained) - unsure) / span;
            if (least <= terms_.service.drift_factor) continue;
            found = true;
            char text[120];
            std::snprintf(text, sizeof text,
                          "its clock %s by at least %.1f %% within %.0f ms; --drift-factor allows "
                          "%.1f %%",
                          gained > 0 ? "gained" : "lost", least * 100, span / 1e6,
                          terms_.service.drift_factor * 100);
            say(static_cast<int>(i), "drift", Severity::error,
                std::string(text) + ": locks expire there too early or too late",
                "find out what changes this clock, then run doctor again");
        }
        if (seen && !found) {
            say(-1, "drift", Severity::ok, "no clock runs faster or slower than this machine's");
        }
    }

    static constexpr const char* kSetClocks =
        "synchronize the clocks by NTP, but don't step a server's clock while it has locks: they "
        "would expire early";

    const std::vector<DoctorNode>& nodes_;
    const DoctorTerms& terms_;
    std::vector<Finding>& findings_;
};

}  // namespace

std::string seconds_text(Nanos time) {
    char text[32];
    std::snprintf(text, sizeof text, "%.1f s",
                  std::abs(std::chrono::duration<double>(time).count()));
    return text;
}

void judge_set(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms,
               std::vector<Finding>& findings) {
    SetJudge(nodes, terms, findings).judge();
}

}  // namespace quorumlock::cli
