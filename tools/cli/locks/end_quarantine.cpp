#include "tools/cli/locks/end_quarantine.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <format>
#include <iterator>
#include <optional>
#include <thread>
#include <utility>

#include "lib/base/text.h"
#include "lib/protocol/quarantine.h"
#include "lib/service/settings.h"
#include "tools/cli/common/output.h"
#include "tools/cli/locks/unfit_nodes.h"
#include "tools/cli/servers/server_marks.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

/// A script runs this command while the server may still load its data.
constexpr Nanos kServerMayTake = std::chrono::seconds(10);
/// Each client changes a mark at most a few times.
constexpr int kMaxEndAttempts = 5;

struct EndTerms {
    Settings settings;
    Nanos span{0};  ///< Of a quarantine after a restart.
    std::vector<HostAndPort> named;
    bool skips_former = false;
};

struct RunningQuarantine {
    MarkedPrimary primary;
    protocol::ServerMark mark;
    Nanos now{0};  ///< By the server's clock.
    Nanos left{0};
};

Result<EndTerms> terms_of(const Context& context, const FormerPrimaryFlags& flags) {
    auto settings = context.settings();
    if (!settings) return std::move(settings).error();
    if (settings->nodes.size() != 1) {
        return Error(Errc::invalid_argument,
                     std::format("--end-quarantine takes one node, but {} are given; name the one "
                                 "that has lost nothing with --nodes URI",
                                 settings->nodes.size()));
    }
    if (settings->service.restart_guard != RestartGuard::automatic) {
        return Error(Errc::invalid_argument,
                     "--end-quarantine needs --restart-guard auto: strict ends no quarantine "
                     "early, and off has none");
    }
    const auto checked = detail::check_options(settings->service);
    if (!checked) return checked.error();
    EndTerms terms{*settings,
                   protocol::quarantine_span(settings->service.max_ttl, checked->drift_ppm),
                   {},
                   flags.skip};
    for (const std::string& text : flags.places) {
        HostAndPort& place = terms.named.emplace_back("", 6379);
        if (!parse_host_and_port(text, place).empty() || !is_name(place.host, "-_.:")) {
            return Error(Errc::invalid_argument,
                         "--former-primary: write HOST:PORT; the login is that of the node");
        }
    }
    return terms;
}

/// Connects as any program does, so that the server has its mark. Returns the longest quarantine
/// that is left after the holders have had their time to report a missing key.
Result<Nanos> meet_node(const Settings& settings) {
    auto service = LockService::open(settings.nodes, settings.service);
    if (!service) return std::move(service).error();
    const Instant give_up = BootClock::now() + kServerMayTake;
    for (;; std::this_thread::sleep_for(std::chrono::milliseconds(50))) {
        const auto nodes = service->nodes().get();
        if (!nodes) return nodes.error();
        if (is_connected(nodes->front())) break;
        if (BootClock::now() >= give_up) return need_quorum(*nodes).error();
    }
    std::this_thread::sleep_for(protocol::kProbation);
    const auto nodes = service->nodes().get();
    if (!nodes) return nodes.error();
    return nodes->front().quarantined;
}

/// `seen_left`: what meet_node() has returned.
Result<std::vector<RunningQuarantine>> find_quarantines(const EndTerms& terms, Nanos seen_left) {
    const ServiceOptions& options = terms.settings.service;
    auto primaries = MarkedPrimary::read_all(terms.settings.nodes.front(), options.prefix,
                                             options.connect_timeout);
    if (!primaries) return std::move(primaries).error();
    std::vector<RunningQuarantine> all;
    for (MarkedPrimary& primary : *primaries) {
        const auto mark = primary.facts().own_mark();
        const auto now = primary.facts().wall;
        if (!mark || !now || !mark->shows_loss() || mark->ended) continue;
        all.push_back({std::move(primary), *mark, *now, mark->quarantine_end(terms.span) - *now});
    }
    if (all.empty()) return all;
    // A client with a larger max_ttl lengthens the quarantines of all servers alike (rule G4).
    const Nanos longest = std::ranges::max(all, {}, &RunningQuarantine::left).left;
    for (RunningQuarantine& each : all) each.left += std::max(seen_left - longest, Nanos{0});
    std::erase_if(all, [](const RunningQuarantine& each) { return each.left <= Nanos{0}; });
    return all;
}

bool replicates(const nodes::RedisFacts& peer, const nodes::RedisFacts& primary) {
    return peer.is_replica() && peer.field("master_link_status") == "up" &&
           peer.field("master_replid") == primary.field("master_replid");
}

/// A server that had more writes than its successor must copy all data again, and then forgets its
/// own history.
bool has_kept_history(const nodes::RedisFacts& former, const nodes::RedisFacts& primary) {
    return std::ranges::all_of(std::array{"master_replid2", "second_repl_offset"},
                               [&](auto* key) { return former.field(key) == primary.field(key); });
}

constexpr const char* kSkipIfStopped =
    "if it is stopped for good, and nothing was lost, add --skip-former-primary";

/// Empty if the former primary is no reason to refuse. `is_same_process`: it has not restarted.
std::string judge_former(const HostAndPort& place, const nodes::RedisFacts& former,
                         const nodes::RedisFacts& primary, bool is_same_process) {
    const std::string lead = "its former primary " + place.text();
    if (former.failed.kind != CauseClass::none) {
        return std::format("{} cannot be asked, so it may still grant locks ({}); {}", lead,
                           former.failed.text, kSkipIfStopped);
    }
    if (!former.is_replica()) {
        return lead +
               " is still a primary, so it may grant locks; make it a replica of this server, and "
               "try again";
    }
    if (!replicates(former, primary)) {
        return lead +
               " does not replicate this server; try again when its INFO shows "
               "master_link_status:up for this one";
    }
    if (!is_same_process || has_kept_history(former, primary)) return "";
    return lead +
           " has needed a full resynchronization, so it may have had writes that this server "
           "lacks; only if writes were paused throughout, add --skip-former-primary";
}

/// `run_id`: that of the former primary. Empty if it is not known.
std::string check_former(const MarkedPrimary& primary, const std::string& run_id,
                         const std::vector<HostAndPort>& named) {
    std::vector<std::pair<HostAndPort, nodes::RedisFacts>> asked;
    std::vector<HostAndPort> places = named;
    if (!run_id.empty()) std::ranges::copy(primary.peers(), std::back_inserter(places));
    for (const HostAndPort& place : places) {
        nodes::RedisFacts peer = primary.ask_peer(place);
        // After a failback, the mark may name this very process.
        if (!run_id.empty() && peer.run_id() == run_id && run_id != primary.facts().run_id())
            return judge_former(place, peer, primary.facts(), /*is_same_process=*/true);
        if (asked.size() < named.size()) asked.emplace_back(place, std::move(peer));
    }
    if (asked.empty()) {
        return std::format(
            "it looks like a promoted replica, and its former primary was not found among its "
            "replicas. If it has only restarted, add --skip-former-primary. After a failover, the "
            "former primary may still grant locks, so make it a replica of this server, and try "
            "again; if it is one, name it with --former-primary HOST:PORT; {}",
            kSkipIfStopped);
    }
    // In a cluster, the others belong to other shards.
    auto its = std::ranges::find_if(
        asked, [&](const auto& each) { return replicates(each.second, primary.facts()); });
    if (its == asked.end()) its = asked.begin();
    return judge_former(its->first, its->second, primary.facts(), run_id.empty());
}

/// Empty if nothing disproves the operator's statement.
std::string why_refused(const RunningQuarantine& running, const EndTerms& terms) {
    const protocol::ServerMark& mark = running.mark;
    if (mark.lossy) {
        return "it may have lost locks: its data is missing or old, a holder has not found its "
               "key, or an earlier quarantine was still running";
    }
    if (mark.state != protocol::ServerMark::State::failover) return "";
    const auto former = running.primary.read_former_mark();
    if (former && former->shows_loss() && !former->ended &&
        former->quarantine_end(terms.span) > mark.since)
        return "it may lack locks, because its former primary was still quarantined";
    if (terms.skips_former) return "";
    return check_former(running.primary, former ? former->server.run_id : mark.former, terms.named);
}

/// Each prefix has a quarantine of its own, and an operator may have forgotten --prefix.
std::string which_locks(const EndTerms& terms) {
    const std::string& prefix = terms.settings.service.prefix;
    return prefix.empty() ? "locks without a prefix" : "the prefix " + one_line(prefix);
}

Result<void> check_all(const std::vector<RunningQuarantine>& all, const EndTerms& terms) {
    for (const RunningQuarantine& running : all) {
        const std::string why = why_refused(running, terms);
        if (why.empty()) continue;
        return Error(
            Errc::not_held,
            std::format("for {}, the quarantine of {} was not ended: {}. It ends by itself in {}",
                        which_locks(terms), one_line(running.primary.label()), why,
                        short_duration(running.left)));
    }
    return {};
}

/// Adds the quarantines that it has ended to `ended`, also if it fails.
Result<void> end_all(const EndTerms& terms, std::vector<RunningQuarantine>& ended) {
    const auto seen_left = meet_node(terms.settings);
    if (!seen_left) return seen_left.error();
    for (int attempt = 0; attempt < kMaxEndAttempts; ++attempt) {
        auto all = find_quarantines(terms, ended.empty() ? *seen_left : Nanos{0});
        if (!all) return std::move(all).error();
        if (all->empty() && ended.empty()) {
            return Error(Errc::not_held,
                         "the node has no quarantine to end; if you expect one, check --prefix and "
                         "the database, and that its address no longer leads to a former primary");
        }
        if (auto allowed = check_all(*all, terms); !allowed) return allowed;
        const std::size_t expected = ended.size() + all->size();
        for (RunningQuarantine& each : *all) {
            const auto replaced =
                each.primary.end_quarantine(protocol::ended_at(each.mark, each.now));
            if (!replaced.has_value()) return replaced.error();
            if (*replaced) ended.push_back(std::move(each));
        }
        if (ended.size() == expected) return {};
    }
    return Error(Errc::no_quorum, "other clients keep changing the quarantine; try again");
}

bool print_ended(const std::vector<RunningQuarantine>& ended, const EndTerms& terms, bool json) {
    nlohmann::ordered_json object;
    std::string text;
    for (const RunningQuarantine& each : ended) {
        const std::string node = one_line(each.primary.label());
        object["ended"].push_back({{"node", node}, {"left_ms", in_milliseconds(each.left)}});
        text += std::format("ended the quarantine of {} for {}, which had {} left\n", node,
                            which_locks(terms), short_duration(each.left));
    }
    return json ? print_json(object) : print_text(text);
}

}  // namespace

int end_quarantine(const Context& context, const FormerPrimaryFlags& flags) {
    const auto terms = terms_of(context, flags);
    if (!terms) return context.fail("nodes", terms.error());
    std::vector<RunningQuarantine> ended;
    const Result<void> result = end_all(*terms, ended);
    const bool printed = ended.empty() || print_ended(ended, *terms, context.json);
    if (!result) return context.fail("nodes", result.error());
    return printed ? kOk : context.not_written("nodes", "done, but stdout cannot be written");
}

}  // namespace quorumlock::cli
