// nodes: which nodes can be reached, and what they are.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <tuple>
#include <utility>
#include <vector>

#include <quorumlock/observer.h>

#include "lib/base/bounds.h"
#include "lib/base/cause_parts.h"
#include "lib/base/text.h"
#include "lib/protocol/quarantine.h"
#include "lib/protocol/server_mark.h"
#include "lib/service/settings.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"
#include "tools/cli/jobs/records.h"
#include "tools/cli/locks/end_quarantine.h"
#include "tools/cli/locks/missing_locks.h"
#include "tools/cli/locks/node_text.h"
#include "tools/cli/locks/unfit_nodes.h"
#include "tools/cli/servers/uris.h"
#include "tools/cli/servers/write_checks.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;
using std::chrono::seconds;
using std::chrono::steady_clock;

struct NodesFlags {
    bool wait_ready = false;
    std::string timeout = "5m";
    bool end_quarantine = false;
    FormerPrimaryFlags former;
};

/// Collects notices of the service, e.g. that a server may evict locks.
class Notices final : public Observer {
  public:
    void on_notice(const NoticeEvent& event) override {
        if (std::ranges::count(omitted, event.resource) > 0) return;
        lines.push_back(one_line(event.resource));
    }

    std::vector<std::string> omitted;  // set this before the service is opened
    std::vector<std::string> lines;    // read this after the service has ended
};

/// Warns about sidecars with different app-ids, because they may not exclude each other.
std::string app_id_warning(const std::vector<NodeInfo>& nodes) {
    const NodeInfo* first = nullptr;
    for (const NodeInfo& info : nodes) {
        if (info.app_id.empty()) continue;
        if (first == nullptr) first = &info;
        if (info.app_id == first->app_id) continue;
        return one_line(
            "the sidecars " + first->node + " (app-id " + first->app_id + ") and " + info.node +
            " (app-id " + info.app_id +
            ") do not respect each other's locks under Dapr's default keyPrefix, which is the "
            "app-id; set keyPrefix to name or none in the lock component");
    }
    return "";
}

bool print_nodes(const std::vector<NodeInfo>& nodes, const std::vector<std::string>& notices,
                 std::size_t ready, bool json) {
    if (json) {
        ordered_json object{{"ready", ready}, {"quorum", quorum_of(nodes.size())}};
        for (const NodeInfo& info : nodes) object["nodes"].push_back(node_json(info));
        if (!notices.empty()) object["notices"] = notices;
        if (const auto warning = app_id_warning(nodes); !warning.empty()) {
            object["warning"] = warning;
        }
        return print_json(object);
    }
    std::vector<std::vector<std::string>> rows{node_columns()};
    for (const NodeInfo& info : nodes) rows.push_back(node_row(info));
    if (!print_text(table_text(rows))) return false;
    for (const std::string& notice : notices) {
        std::fprintf(stderr, "quorumlock: nodes: note: %s\n", notice.c_str());
    }
    return true;
}

std::size_t count_ready(const std::vector<NodeInfo>& nodes) {
    return static_cast<std::size_t>(
        std::count_if(nodes.begin(), nodes.end(), [](const NodeInfo& info) { return info.ready; }));
}

/// It has no vote, although it has answered. It may be on probation, or unable to store its mark.
bool has_only_answered(const NodeInfo& node) {
    return !is_connected(node) && !node.version.empty();
}

/// Scripts alert on `cause`, so a harmless error is only a notice.
void report_odd_errors(const WriteCheck& check, NodeInfo& node, std::vector<std::string>& notices) {
    for (const bool harmless : {false, true}) {
        const auto first =
            std::ranges::find(check.odd_errors, harmless, &WriteCheck::OddError::harmless);
        if (first == check.odd_errors.end()) continue;
        if (harmless) {
            notices.push_back(one_line(node.node + ": " + first->text));
        } else {
            add_remark(node.cause, first->text);
        }
    }
}

/// For --wait-ready: finds the nodes that the next restart has to wait for.
class RestartWait {
  public:
    /// `quarantine`: its length after a restart.
    RestartWait(Settings settings, bool fence, Nanos quarantine)
        : settings_(std::move(settings)),
          fence_(fence),
          quarantine_(quarantine),
          repair_(settings_.service.max_ttl + seconds(8)) {}

    std::vector<NodeReport> not_yet(const std::vector<NodeInfo>& nodes) {
        // A server without memory, disk space or replicas is ready, but has no new lock.
        std::vector<bool> answered;
        for (const NodeInfo& info : nodes)
            answered.push_back(is_connected(info) || has_only_answered(info));
        checks_ = WriteChecks(settings_, {.fence = fence_, .for_restart = true}, answered).wait();
        ++connections_;
        recovered_at_.resize(nodes.size(), BootClock::now());
        std::vector<NodeReport> young, broken;
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            const NodeInfo& info = nodes[i];
            if (is_connected(info)) {
                const auto left = std::chrono::ceil<seconds>(time_to_recover(i, info));
                if (left <= seconds(0)) continue;
                young.push_back({info.node, NodeVote::failed,
                                 "has started recently; ready in " + format_duration(left),
                                 CauseClass::quarantined});
            } else {
                const CauseClass kind = info.parts ? info.parts->kind : CauseClass::unreachable;
                broken.push_back({info.node, NodeVote::failed, info.cause, kind, info.parts});
                if (checks_[i].writes_stall) add_remark(broken.back().cause, checks_[i].fault);
                checks_[i] = {};  // The other servers are not compared with this one.
            }
        }
        for (NodeReport& node : unfit_nodes(nodes, checks_, fence_))
            broken.push_back(std::move(node));
        const auto now = steady_clock::now();
        if (!broken.empty()) {
            missing_locks_ = {};
            last_broken_ = broken.front().node;
            repaired_ = now + repair_;
        } else if (young.empty() && now < repaired_) {
            const auto left = std::chrono::ceil<seconds>(repaired_ - now);
            young.push_back({last_broken_, NodeVote::failed,
                             "works again; has all locks in " + format_duration(left),
                             CauseClass::busy});
        }
        if (broken.empty() && !young.empty()) missing_locks_.look_early(settings_);
        broken.insert(broken.end(), young.begin(), young.end());
        return broken;
    }

    /// A server may have been cut off until just before this command began. If the servers cannot
    /// be searched, the holders get the time to reconnect, but not beyond `last`.
    std::vector<NodeReport> lack_locks(steady_clock::time_point last) {
        if (auto lacking = missing_locks_.look(settings_)) return *std::move(lacking);
        if (steady_clock::now() >= std::min(last, began_ + seconds(8))) return {};
        return {{"a server", NodeVote::failed, "may lack locks, and cannot be searched for them"}};
    }

    /// Restores the records of jobs, which no client renews. Returns the nodes to wait for.
    std::vector<NodeReport> restore(const Context& context, LockService& service) {
        ++connections_;
        std::vector<NodeReport> obstacles = restore_records(settings_, service, left_out_);
        // Waiting does not give this user a permission.
        if (!obstacles.empty() &&
            std::ranges::all_of(obstacles, needs_a_person, &NodeReport::kind)) {
            context.notice(
                "warning: records of jobs (--once-per) may not be restored, which needs +scan and "
                "the keys quorumlock:done:*; " +
                obstacles.front().node + ": " + obstacles.front().cause);
            return {};
        }
        for (NodeReport& node : obstacles) node.cause = "may lack records of jobs: " + node.cause;
        return obstacles;
    }

    /// Shows the errors of the last not_yet() that were no reason to wait, and what restore() has
    /// left out.
    void report(std::vector<NodeInfo>& nodes, std::vector<std::string>& notices) const {
        for (std::size_t i = 0; i < nodes.size(); ++i)
            report_odd_errors(checks_[i], nodes[i], notices);
        if (!left_out_.empty()) notices.push_back(left_out_);
    }

    /// A second for each connection to a server since the last call, because TLS handshakes are
    /// expensive.
    seconds take_pause() {
        return seconds(std::exchange(connections_, 0) + missing_locks_.take_searches());
    }

  private:
    Nanos quarantine_after(const WriteCheck::Start& start) const {
        const RestartGuard guard = settings_.service.restart_guard;
        if (guard == RestartGuard::off) return Nanos{0};
        const bool is_longer = start.is_failover || guard == RestartGuard::strict;
        return quarantine_ + (is_longer ? kCutOffPrimaryGrants : Nanos{0});
    }

    /// A server must vote again, and then get the vote of every renewed lock back. One that was
    /// spared its quarantine gets that time too, because it may only have been taken for new.
    Nanos time_to_recover(std::size_t node, const NodeInfo& info) {
        const Instant now = BootClock::now();
        Instant& at = recovered_at_[node];
        if (info.quarantined > Nanos{0}) at = std::max(at, now + info.quarantined + repair_);
        for (const WriteCheck::Start& start : checks_[node].starts)
            at = std::max(at, start.at + quarantine_after(start) + repair_);
        return at - now;
    }

    const Settings settings_;
    const bool fence_;
    const Nanos quarantine_;
    /// Within this time every client reaches a node again, and renews its locks there.
    const Nanos repair_;
    const steady_clock::time_point began_ = steady_clock::now();
    std::vector<WriteCheck> checks_;
    std::vector<Instant> recovered_at_;  ///< By node.
    MissingLocks missing_locks_;
    int connections_ = 0;
    std::string last_broken_, left_out_;
    steady_clock::time_point repaired_{};
};

/// The steps of --wait-ready, in their order.
enum class Awaited : std::uint8_t { servers, locks, records };
/// The facts of a reason to wait. Its text is not among them, because it may count a time down.
using Reason = std::tuple<std::string, Awaited, CauseClass, FailureCode>;

/// Prints the reasons that are not among those `before`, and returns all reasons.
std::set<Reason> print_new_reasons(const Context& context, Awaited awaited,
                                   const std::vector<NodeReport>& missing,
                                   const std::set<Reason>& before) {
    std::set<Reason> reasons;
    for (const NodeReport& node : missing) {
        const Reason reason{node.node, awaited, node.kind,
                            node.parts ? node.parts->failure : FailureCode::none};
        if (reasons.insert(reason).second && !before.contains(reason))
            context.notice("waiting: " + node.node + " " + node.cause);
    }
    return reasons;
}

/// A server on probation has answered, but has no vote yet. It must not count as one that has
/// failed, because those get much more time to receive their locks again.
void await_probations(LockService& service, steady_clock::time_point last) {
    last = std::min(last, steady_clock::now() + protocol::kProbation + seconds(1));
    for (; steady_clock::now() < last; std::this_thread::sleep_for(std::chrono::milliseconds(50))) {
        const auto nodes = service.nodes().get();
        if (!nodes || std::ranges::none_of(*nodes, has_only_answered)) return;
    }
}

Result<std::vector<NodeInfo>> wait_ready(const Context& context, LockService& service,
                                         RestartWait restart, Nanos timeout,
                                         std::vector<std::string>& remarks) {
    const auto last = steady_clock::now() + timeout;
    await_probations(service, last);
    for (std::set<Reason> reasons;;) {
        auto nodes = service.nodes().get();
        if (!nodes) return nodes;
        Awaited awaited = Awaited::servers;
        std::vector<NodeReport> missing = restart.not_yet(*nodes);
        if (missing.empty()) {
            awaited = Awaited::locks;
            missing = restart.lack_locks(last);
        }
        if (missing.empty()) {
            awaited = Awaited::records;
            missing = restart.restore(context, service);
        }
        if (missing.empty()) {
            restart.report(*nodes, remarks);
            return nodes;
        }
        const auto now = steady_clock::now();
        if (now >= last) {
            return Error(Errc::timed_out,
                         "no server may be restarted yet; waited " + format_duration(timeout),
                         std::move(missing));
        }
        // A script reads stderr as one JSON document.
        if (!context.json || ::isatty(STDERR_FILENO) != 0)
            reasons = print_new_reasons(context, awaited, missing, reasons);
        std::this_thread::sleep_until(
            std::min<steady_clock::time_point>(last, now + restart.take_pause()));
    }
}

/// A service starts soon after a quorum is ready (rule A3), which is too early to judge a distant
/// server. The limit leaves room for a health check that allows a second.
Result<std::vector<NodeInfo>> await_distant_nodes(LockService& service, Nanos connect_timeout) {
    using namespace std::chrono_literals;
    const auto last = steady_clock::now() + std::min<Nanos>(connect_timeout, 500ms);
    for (;; std::this_thread::sleep_for(10ms)) {
        auto nodes = service.nodes().get();
        if (!nodes || !need_quorum(*nodes) || std::ranges::all_of(*nodes, is_connected) ||
            steady_clock::now() >= last)
            return nodes;
    }
}

/// The first refusal that is due to this user's permissions, or the first that is not.
std::string first_refusal(const WriteCheck& check, bool by_acl) {
    const auto found = std::ranges::find(check.refusals, by_acl, &WriteCheck::Refusal::by_acl);
    return found != check.refusals.end() ? found->text : "";
}

/// Scripts alert on `cause`, so in JSON a remark that is not about the server goes to `notices`.
void report_check(const WriteCheck& check, bool json, NodeInfo& node,
                  std::vector<std::string>& notices) {
    add_remark(node.cause,
               check.fault.empty() ? first_refusal(check, /*by_acl=*/false) : check.fault);
    report_odd_errors(check, node, notices);
    std::string remark = first_refusal(check, /*by_acl=*/true);
    if (check.unfinished)
        add_remark(remark, "whether it accepts writes is unknown: the check took too long");
    if (!json) return add_remark(node.cause, remark);
    if (!remark.empty()) notices.push_back(one_line(node.node + ": " + remark));
}

/// A ready server may still refuse every lock. That shows in `cause` only, because probes rely on
/// `ready`. The checks run while the service connects, so they seldom make the command slower.
Result<std::vector<NodeInfo>> check_nodes(const Context& context, LockService& service,
                                          const Settings& settings,
                                          std::vector<std::string>& remarks) {
    WriteChecks checks(settings, {.fence = context.fence},
                       std::vector<bool>(settings.nodes.size(), true));
    auto nodes = await_distant_nodes(service, settings.service.connect_timeout);
    if (!nodes) return nodes;
    Nanos slowest{0};
    for (std::size_t i = 0; i < nodes->size(); ++i) {
        if (!(*nodes)[i].ready && !has_only_answered((*nodes)[i])) checks.cancel(i);
        slowest = std::max(slowest, (*nodes)[i].round_trip.value_or(Nanos{0}));
    }
    const std::vector<WriteCheck> found = checks.wait(std::chrono::milliseconds(300) + 3 * slowest);
    for (std::size_t i = 0; i < nodes->size(); ++i) {
        NodeInfo& node = (*nodes)[i];
        if (node.ready) report_check(found[i], context.json, node, remarks);
        if (has_only_answered(node) && found[i].writes_stall)
            add_remark(node.cause, found[i].fault);
    }
    return nodes;
}

Result<std::vector<NodeInfo>> ask_nodes(const Context& context, const NodesFlags& flags,
                                        std::shared_ptr<Notices> notices,
                                        std::vector<std::string>& remarks) {
    const auto timeout = parse_duration("--timeout", flags.timeout, {Nanos{0}, limits::kMaxWait});
    if (!timeout) return timeout.error();
    auto settings = context.settings();
    if (!settings) return std::move(settings).error();
    const Settings given = *settings;
    notices->omitted = warnings_about(settings->nodes);  // Every subcommand prints these.
    settings->service.observer = std::move(notices);
    auto service = LockService::open(std::move(settings->nodes), std::move(settings->service));
    if (!service) return std::move(service).error();
    if (!flags.wait_ready) return check_nodes(context, *service, given, remarks);
    const auto checked = detail::check_options(given.service);
    if (!checked) return checked.error();
    const Nanos quarantine = protocol::quarantine_span(given.service.max_ttl, checked->drift_ppm);
    return wait_ready(context, *service, RestartWait(given, context.fence, quarantine), *timeout,
                      remarks);
}

int run_nodes(const Context& context, const NodesFlags& flags) {
    if (flags.end_quarantine) return end_quarantine(context, flags.former);
    const auto notices = std::make_shared<Notices>();
    std::vector<std::string> remarks;
    auto nodes = ask_nodes(context, flags, notices, remarks);
    if (!nodes) return context.fail("nodes", nodes.error());
    notices->lines.insert(notices->lines.end(), remarks.begin(), remarks.end());
    const std::size_t ready = count_ready(*nodes);
    if (!print_nodes(*nodes, notices->lines, ready, context.json)) {
        return context.not_written("nodes");
    }
    const std::string warning = app_id_warning(*nodes);
    if (!warning.empty() && !context.json) {
        std::fprintf(stderr, "quorumlock: nodes: warning: %s\n", warning.c_str());
    }
    if (auto enough = need_quorum(*nodes); !enough) {
        return context.fail("nodes", enough.error(), true);
    }
    return ready == nodes->size() ? kOk : kWarnings;
}

}  // namespace

std::size_t quorum_of(std::size_t nodes) { return nodes / 2 + 1; }

Result<void> need_quorum(const std::vector<NodeInfo>& nodes) {
    const std::size_t ready = count_ready(nodes);
    if (ready >= quorum_of(nodes.size())) return {};
    std::vector<NodeReport> missing;
    for (const NodeInfo& info : nodes) {
        const CauseClass kind =
            info.quarantined > Nanos{0} ? CauseClass::quarantined : CauseClass::none;
        if (!info.ready)
            missing.push_back({info.node, NodeVote::failed, info.cause, kind, info.parts});
    }
    return too_few(ready, nodes.size(), "are ready", std::move(missing));
}

Error too_few(std::size_t count, std::size_t all, const char* did, std::vector<NodeReport> nodes) {
    return Error(
        Errc::no_quorum,
        "no quorum: " + std::to_string(count) + " of " + std::to_string(all) + " nodes " + did,
        std::move(nodes));
}

void add_nodes(CLI::App& app, Context& context) {
    CLI::App* verb =
        app.add_subcommand("nodes", "Show which nodes are ready, and why others are not");
    auto flags = std::make_shared<NodesFlags>();
    CLI::Option* wait = verb->add_flag("--wait-ready", flags->wait_ready,
                                       "wait until the next server may be restarted: all are "
                                       "ready and have all locks, and none has started recently");
    verb->add_option("--timeout", flags->timeout, "with --wait-ready: how long to wait")
        ->capture_default_str()
        ->needs(wait);
    CLI::Option* end = verb->add_flag("--end-quarantine", flags->end_quarantine,
                                      "state that a planned restart or failover of this one node "
                                      "has lost nothing, so that it grants locks again")
                           ->excludes(wait);
    CLI::Option* former =
        verb->add_option("--former-primary", flags->former.places,
                         "with --end-quarantine: the primary before the failover; give it once for "
                         "each shard [found among the replicas]")
            ->type_name("HOST:PORT")
            ->allow_extra_args(false)
            ->needs(end);
    verb->add_flag("--skip-former-primary", flags->former.skip,
                   "with --end-quarantine: don't ask the former primary; if it still grants locks, "
                   "or had more data, a lock can get two holders")
        ->needs(end)
        ->excludes(former);
    verb->footer(
        "Prints a table, or one JSON object with --json.\n"
        "A node is ready if it is connected, is a primary and is not quarantined. If it still\n"
        "refuses locks, only CAUSE shows that. To monitor whether locks work, use doctor.\n"
        "--wait-ready also copies the records of jobs to servers that have lost them.\n"
        "It also waits while a minority has the key of a long lock that nobody holds.\n"
        "Exit codes: 0 all nodes are ready; 1 some are not; 69 no quorum is ready.\n"
        "--end-quarantine takes 2 s. It refuses with exit code 1 if no quarantine runs, if there\n"
        "is a sign of a loss, or unless the former primary now replicates the new one.");
    set_action(*verb, context, [&context, flags] { return run_nodes(context, *flags); });
}

}  // namespace quorumlock::cli
