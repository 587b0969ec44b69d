// Compares the time that a failover takes with the outage that jobs and locks survive.
#include <algorithm>
#include <chrono>
#include <optional>

#include "lib/base/text.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/doctor/findings.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

/// The guarantees: a job survives an outage of a third of its TTL, and a renewed lock of half.
constexpr int kTtlPerJobOutage = 3, kTtlPerLockOutage = 2;
/// From the moment that the primary counts as failed until clients use the new one.
constexpr Nanos kElectionTime = std::chrono::seconds(2);

/// The setting that decides when a silent primary counts as failed.
struct FailureTimeout {
    const char* name;
    Nanos value;
    Nanos failover;  ///< How long the failover after a crash takes with that value.
    std::string before_value, after_value;  ///< The advice to change it.
};

/// The timeout after which `needed` servers have noticed a failure, as far as they were asked.
std::optional<Nanos> agreed_timeout(std::vector<Nanos> timeouts, std::size_t needed) {
    if (timeouts.empty()) return std::nullopt;
    std::ranges::sort(timeouts);
    return timeouts[std::clamp<std::size_t>(needed, 1, timeouts.size()) - 1];
}

/// A server that refuses INFO does not show its replicas.
bool may_have_replicas(const DoctorNode& primary) {
    return primary.redis && primary.answered() &&
           (primary.redis->info.empty() || !primary.redis->replicas().empty());
}

std::optional<FailureTimeout> sentinels_timeout(const DoctorNode& node) {
    if (!may_have_replicas(node)) return std::nullopt;
    std::vector<Nanos> timeouts;
    int quorum = 1;
    for (const SentinelView& view : node.sentinels) {
        if (view.down_after) timeouts.push_back(*view.down_after);
        quorum = std::max(quorum, view.quorum);
    }
    const auto value = agreed_timeout(std::move(timeouts), static_cast<std::size_t>(quorum));
    if (!value) return std::nullopt;
    const std::string& primary = node.sentinels.front().primary;
    return FailureTimeout{
        "down-after-milliseconds", *value, *value + kElectionTime,
        "run SENTINEL SET " + (is_name(primary) ? primary : "NAME") + " down-after-milliseconds ",
        " on each Sentinel"};
}

std::optional<FailureTimeout> cluster_timeout(const DoctorNode& node) {
    if (std::ranges::none_of(node.members, may_have_replicas)) return std::nullopt;
    std::vector<Nanos> timeouts;
    bool refused = false;
    for (const DoctorNode& member : node.members) {
        if (!member.redis || !member.redis->node_timeout) continue;
        timeouts.push_back(*member.redis->node_timeout);
        refused = refused || member.redis->config_refused;
    }
    const auto value = agreed_timeout(std::move(timeouts), quorum_of(node.members.size()));
    if (!value) return std::nullopt;
    // The members tell each other of a failure in their pings, which are half a timeout apart.
    return FailureTimeout{
        "cluster-node-timeout", *value, *value * 3 / 2 + kElectionTime,
        refused ? "ask the provider or an administrator to set cluster-node-timeout "
                : "run CONFIG SET cluster-node-timeout ",
        std::string(refused ? "" : " and CONFIG REWRITE") + " on each primary and replica"};
}

std::string milliseconds_text(Nanos time) {
    return std::to_string(time / std::chrono::milliseconds(1));
}

/// Empty if no timeout of at least a second is short enough.
std::string quicker_failover_advice(const FailureTimeout& timeout, Nanos survived) {
    // This is short enough for a cluster, and so also for Sentinels.
    const Nanos value =
        std::chrono::floor<std::chrono::seconds>((survived - kElectionTime) * 2 / 3);
    if (value <= Nanos{0}) return "";
    return timeout.before_value + milliseconds_text(value) + timeout.after_value +
           " (a primary that stalls for " + short_duration(value) + " is then replaced)";
}

/// Empty if no TTL is long enough.
std::string longer_ttl_advice(Nanos failover, Nanos max_ttl) {
    const Nanos least = failover * kTtlPerJobOutage;
    const Nanos ttl = least > std::chrono::minutes(1)
                          ? Nanos(std::chrono::ceil<std::chrono::minutes>(least))
                          : Nanos(std::chrono::ceil<std::chrono::seconds>(least));
    if (ttl > limits::kMaxTtl) return "";
    const std::string text = format_duration(ttl);
    return "give your jobs and locks --ttl " + text +
           (ttl > max_ttl ? ", and all programs --max-ttl " + text : "") +
           " (a holder that dies then blocks its lock for that long" +
           (ttl > max_ttl ? ", and each quarantine lasts longer)" : ")");
}

}  // namespace

void judge_failover_time(int index, const DoctorNode& node, const DoctorTerms& terms,
                         std::size_t count, std::vector<Finding>& findings) {
    if (count - 1 >= quorum_of(count)) return;  // The other nodes renew the locks meanwhile.
    const auto timeout = node.kind == "cluster" ? cluster_timeout(node) : sentinels_timeout(node);
    // A holder relies on a longer TTL only for max_ttl.
    const Nanos ttl = std::min(AcquireOptions{}.ttl, terms.service.max_ttl);
    const Nanos survived = ttl / kTtlPerJobOutage;
    if (!timeout || timeout->failover <= survived) return;

    std::string advice = quicker_failover_advice(*timeout, survived);
    const std::string longer = longer_ttl_advice(timeout->failover, terms.service.max_ttl);
    advice += (advice.empty() || longer.empty() ? "" : "; or ") + longer;
    // Only on the only node do holders continue during a quarantine (rule G7).
    const RestartGuard guard = terms.service.restart_guard;
    if (guard == RestartGuard::strict || (guard == RestartGuard::automatic && count > 1)) {
        advice =
            "use three independent servers; neither a quicker failover nor a longer TTL helps "
            "here, because the new primary renews no locks during its quarantine";
    }
    findings.push_back(
        {index, "failover", Severity::note,
         "a crash of a primary can stop running jobs: the failover takes about " +
             short_duration(timeout->failover) + " (" + timeout->name + " is " +
             milliseconds_text(timeout->value) + "), but with " +
             (ttl < AcquireOptions{}.ttl ? "a --max-ttl of " : "the default TTL of ") +
             short_duration(ttl) + ", a job is sure to survive an outage of only " +
             short_duration(survived) + ", and a renewed lock one of " +
             short_duration(ttl / kTtlPerLockOutage),
         std::move(advice)});
}

}  // namespace quorumlock::cli
