#include "tests/sim/cluster/serving.h"

#include <algorithm>
#include <ranges>
#include <sstream>
#include <string_view>

namespace quorumlock::sim {

namespace {

/// After a trouble, the members need up to 2 s to agree, and a program must connect again. If it
/// has its quorum without the cluster, its back-off has grown to about 5 s (rule N23).
constexpr Time kRecovery = 3 * kSecond, kRecoveryAmongNodes = 8 * kSecond;
/// The grace of rule A10 counts from the beginning of an outage, which an earlier trouble may be.
constexpr Time kCalmBefore = 8 * kSecond;
/// A new program has `connect_timeout` for the map, and as long again for the primaries.
constexpr Time kFirstConnect = 2 * kSecond;

bool is_of_shard(const Trouble& trouble) { return trouble.of == Trouble::Of::shard; }

bool spares(const Trouble& trouble, const ClusterCall& call) {
    return trouble.spares_holders &&
           (call.kind == ClusterCall::Kind::of_holder || call.kind == ClusterCall::Kind::downgrade);
}

/// A refusal and a failed node decide a round before the cluster has replied. If any of its shards
/// is down, the error counts the cluster as failed too.
bool blames_two_beside_a_refusal(const Error& error) {
    const auto count = [&](NodeVote vote) {
        return std::ranges::count(error.nodes(), vote, &NodeReport::vote);
    };
    return error.code() == Errc::no_quorum && count(NodeVote::refused) == 1 &&
           count(NodeVote::failed) == 2;
}

bool lacks_quorum_by(const Error& error, std::string_view cause) {
    return error.code() == Errc::no_quorum &&
           std::ranges::any_of(error.nodes(), [&](const NodeReport& node) {
               return node.cause.starts_with(cause);
           });
}

/// The last try of a wait has only 10 ms (rule A9), and some servers are further away.
bool ends_in_last_try(const Error& error) {
    const auto had_no_time = [](const NodeReport& node) {
        std::istringstream words(node.cause.substr(node.cause.find("within ") + 7));
        double time = 0;
        std::string unit;
        return words >> time >> unit && (unit == "us" || (unit == "ms" && time <= 10));
    };
    auto silent = error.nodes() | std::views::filter([](const NodeReport& node) {
                      return node.cause.starts_with("no answer within ");
                  });
    return !silent.empty() && std::ranges::all_of(silent, had_no_time);
}

/// Returns the stated limit that has made a call's `wait` too short, or null.
const char* limit_of_wait(const ClusterCall& call, const Error& error, bool other_shard_failed) {
    if (call.wait == Nanos{0} || error.code() != Errc::timed_out) return nullptr;
    if (ends_in_last_try(error)) return "a last try is too short";
    const bool is_starting = call.began + call.wait.count() < call.service_opened + kFirstConnect;
    return is_starting && other_shard_failed ? "a start awaits all shards" : nullptr;
}

}  // namespace

bool Serving::must_outlast(const ClusterCall& call) const {
    // A connection that ends under a downgrade costs the lock (rule C6).
    if (plan_.voters() > 1 || call.wait > Nanos{0} || call.kind == ClusterCall::Kind::downgrade)
        return false;
    // Servers that have never replied fail a call at once (rule A12).
    const auto is_short = [&](const Trouble& each) {
        return each.is_short && each.from > call.service_opened + kSecond;
    };
    const Time since = call.began - kCalmBefore;
    return troubles_.count_since(since, [&](auto& each) { return !spares(each, call); }) == 1 &&
           troubles_.count_since(since, is_short) == 1;
}

void Serving::failed(const SimProcess& process, const ClusterCall& call, const Error& error) {
    const std::string text = std::string(call.what) + " of " + call.names.front() + " that " +
                             process.name() + " began at " + text_of(call.began) +
                             " fails: " + error.to_string();
    if (must_outlast(call)) return verdict_.report("hiccups", text);

    const Time since = call.began - (plan_.voters() > 1 ? kRecoveryAmongNodes : kRecovery);
    const auto concerns_call = [&](const Trouble& trouble) {
        return std::ranges::any_of(call.names, [&](const std::string& name) {
            return troubles_.concerns(trouble, hash_slot(plan_.key(name)));
        });
    };
    const auto stops_call = [&](auto& each) { return concerns_call(each) && !spares(each, call); };
    if (troubles_.count_since(since, stops_call) > 0) return;

    const auto is_elsewhere = [&](const Trouble& each) {
        return is_of_shard(each) && !concerns_call(each);
    };
    if (const char* limit = limit_of_wait(
            call, error, troubles_.count_since(call.service_opened, is_elsewhere) > 0)) {
        ++totals_.excuses[limit];
        return;
    }
    // Rule G1: a program that was idle learns of a failover and its failback from its next call.
    const bool finds_failback = lacks_quorum_by(error, "was a replica meanwhile") &&
                                troubles_.count_since(call.service_opened, concerns_call) > 1;
    // Rule N9: the script is not sent after a later command with the holder's token.
    const bool lacks_script = std::string_view(call.what) == "an extension" &&
                              plan_.voters() == 1 && lacks_quorum_by(error, "NOSCRIPT");
    if ((finds_failback || lacks_script) &&
        troubles_.count_since(call.began - kCalmBefore, is_elsewhere) > 0) {
        ++totals_.excuses["a retry needs all shards"];
        return;
    }
    const bool is_new =
        call.kind == ClusterCall::Kind::acquire || call.kind == ClusterCall::Kind::job;
    const int of_other_node = troubles_.count_since(since, is_of_other_node);
    if (!is_new && of_other_node > 0) {
        ++totals_.excuses["bare majority"];
        return;
    }
    const auto is_any = [](const Trouble&) { return true; };
    if (call.kind == ClusterCall::Kind::downgrade && plan_.voters() > 1 &&
        troubles_.count_since(since, is_any) > 0) {
        ++totals_.excuses["a downgrade needs all shards"];
        return;
    }
    if (of_other_node > 0 && troubles_.count_since(since, is_of_shard) > 0 &&
        blames_two_beside_a_refusal(error)) {
        ++totals_.excuses["a refusal blames another shard"];
        return;
    }
    const bool has_other_slots =
        (call.kind == ClusterCall::Kind::job || call.kind == ClusterCall::Kind::adoption) &&
        std::ranges::any_of(call.names, [](const std::string& name) { return name[0] != '{'; });
    if (has_other_slots && troubles_.count_since(since, is_any) > of_other_node) {
        ++totals_.excuses["no hash tag"];
        return;
    }
    verdict_.report("serving", text);
}

}  // namespace quorumlock::sim
