#include "tools/cli/locks/unfit_nodes.h"

#include <algorithm>
#include <format>
#include <string>
#include <utility>

#include "lib/base/text.h"
#include "tools/cli/servers/clock_rule.h"

namespace quorumlock::cli {
namespace {

/// What all servers refuse alike does not count, so a user that may only read can still wait.
std::string uneven_refusal(const WriteCheck& check, const std::vector<WriteCheck>& all) {
    for (const WriteCheck::Refusal& refusal : check.refusals) {
        const auto accepts = [&](const WriteCheck& each) {
            return each.accepted.contains(refusal.what);
        };
        if (std::ranges::none_of(all, accepts)) continue;
        if (refusal.what != kKeySubject) return "differs from other servers: " + refusal.text;
        // Another server accepts the same key, so the advice about the prefix would not help.
        return std::format(
            "differs from other servers: {} (give this user the same key patterns on all servers; "
            "ACL GETUSER shows them)",
            refusal.without_advice);
    }
    return "";
}

/// An error that all servers give may concern only our questions, as with a provider's own ACL.
std::string uneven_error(const WriteCheck& check, const std::vector<WriteCheck>& all) {
    for (const WriteCheck::OddError& error : check.odd_errors) {
        const auto differs = [&](const WriteCheck& each) {
            const auto same =
                std::ranges::count(each.odd_errors, error.what, &WriteCheck::OddError::what);
            return std::cmp_less(same, each.servers);
        };
        if (!error.harmless && std::ranges::any_of(all, differs))
            return "differs from other servers: " + error.text;
    }
    return "";
}

std::string wrong_clock_text(Nanos ahead, const char* whose) {
    return "has a clock that is " + short_duration(std::chrono::abs(ahead)) +
           (ahead > Nanos{0} ? " ahead of " : " behind ") + whose +
           ", so new locks may lack a vote (correct a wrong clock while its server is stopped; if "
           "none of your locks has fencing tokens, add --no-fence)";
}

std::string clock_obstacle(const ClockOffsets& clocks, std::size_t node) {
    const std::optional<Nanos> own = clocks[node];
    if (!own || is_trusted_clock(clocks, node)) return "";
    if (!clocks_agree(*own)) return wrong_clock_text(*own, "this machine's");
    // This command may run on the very machine whose clock is wrong.
    for (std::size_t i = 0; i < clocks.size(); ++i) {
        const std::optional<Nanos> other = clocks[i];
        if (other && !clocks_agree(*other) && is_trusted_clock(clocks, i))
            return wrong_clock_text(*own - *other, "those of other servers");
    }
    return "";
}

/// The only server that agrees with this clock may be the next to stop. If no server disagrees, it
/// is this machine's clock that is wrong.
std::string clock_obstacle_in_restart(const ClockOffsets& clocks, std::size_t node) {
    const std::optional<Nanos> own = clocks[node];
    if (!own || clocks_agree(*own)) return "";
    int agreeing = 0;
    std::string obstacle;
    for (std::size_t i = 0; i < clocks.size(); ++i) {
        const std::optional<Nanos> other = clocks[i];
        if (i == node || !other) continue;
        if (clocks_agree(*own - *other)) {
            ++agreeing;
        } else {
            obstacle = wrong_clock_text(*own - *other, "another server's");
        }
    }
    return agreeing < 2 ? obstacle : "";
}

}  // namespace

std::vector<NodeReport> unfit_nodes(const std::vector<NodeInfo>& nodes,
                                    const std::vector<WriteCheck>& checks, bool fence) {
    // The reading of the handshake is older, but needs no permission for TIME.
    ClockOffsets clocks;
    for (std::size_t i = 0; i < nodes.size(); ++i)
        clocks.push_back(checks[i].clock_ahead ? checks[i].clock_ahead : nodes[i].clock_ahead);
    std::vector<NodeReport> unfit;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        if (!is_connected(nodes[i])) continue;
        std::string why = checks[i].fault;
        if (why.empty()) why = uneven_refusal(checks[i], checks);
        if (why.empty()) why = uneven_error(checks[i], checks);
        if (why.empty() && fence) why = clock_obstacle(clocks, i);
        if (!why.empty()) unfit.push_back({nodes[i].node, NodeVote::failed, std::move(why)});
    }
    // A single wrong clock must not get the other servers blamed too.
    if (!fence || !unfit.empty()) return unfit;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        std::string why = is_connected(nodes[i]) ? clock_obstacle_in_restart(clocks, i) : "";
        if (!why.empty()) unfit.push_back({nodes[i].node, NodeVote::failed, std::move(why)});
    }
    return unfit;
}

}  // namespace quorumlock::cli
