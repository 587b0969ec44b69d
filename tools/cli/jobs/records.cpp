#include "tools/cli/jobs/records.h"

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/jobs.h>

#include "lib/service/errors.h"
#include "lib/service/handles/service_state.h"
#include "tools/cli/common/output.h"
#include "tools/cli/servers/job_records.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

/// Starts an operation for each name, a few at a time, and passes the results to `take` in order,
/// until that returns false.
template <class Start, class Take>
void for_each_name(const std::set<std::string>& names, const Start& start, const Take& take) {
    constexpr std::size_t kInFlight = 16;
    std::deque<decltype(start(std::string()))> open;
    auto next = names.begin();
    for (const std::string& name : names) {
        while (next != names.end() && open.size() < kInFlight) open.push_back(start(*next++));
        if (!take(name, open.front().get())) return;
        open.pop_front();
    }
}

/// Adds the nodes that have failed, unless they are listed with such a cause.
void add_obstacles(const Error& error, std::vector<NodeReport>& obstacles) {
    for (NodeReport node : error.nodes()) {
        if (node.vote != NodeVote::failed && node.vote != NodeVote::unknown) continue;
        if (error.code() == Errc::rejected_by_server) node.kind = CauseClass::rejected;
        const auto same = [&node](const NodeReport& each) {
            return each.node == node.node && each.kind == node.kind;
        };
        if (std::ranges::none_of(obstacles, same)) obstacles.push_back(std::move(node));
    }
}

bool any_refused(const std::vector<NodeReport>& nodes) {
    return std::ranges::any_of(
        nodes, [](const NodeReport& node) { return node.kind == CauseClass::rejected; });
}

/// Returns what has kept it from restoring these records.
std::vector<NodeReport> restore_each(LockService& service, const std::set<std::string>& names) {
    std::vector<NodeReport> obstacles;
    for_each_name(
        names,
        [&service](const std::string& name) { return detail::restore_record(service, name); },
        [&obstacles](const std::string&, const Result<void>& restored) {
            if (!restored) add_obstacles(restored.error(), obstacles);
            // This user may be allowed to restore the other records.
            return std::ranges::all_of(obstacles, needs_a_person, &NodeReport::kind);
        });
    return obstacles;
}

std::vector<NodeReport> restore_in_scope(Settings settings, const RecordScope& scope,
                                         const std::set<std::string>& names) {
    settings.service.prefix = scope.prefix;
    // This service takes no lock, and must leave that application's restart record alone.
    settings.service.restart_guard = RestartGuard::off;
    settings.service.on_warning = [](std::string_view) {};
    auto service = detail::open_watched(settings.nodes, settings.service, nullptr, scope.database);
    std::vector<NodeReport> obstacles;
    if (service) {
        obstacles = restore_each(*service, names);
    } else {
        obstacles.push_back(
            {"all servers", NodeVote::failed, service.error().message(), CauseClass::rejected});
    }
    std::string where = "with the prefix \"" + one_line(scope.prefix) + "\"";
    if (scope.database) where += " in database " + std::to_string(*scope.database);
    for (NodeReport& node : obstacles) node.cause = where + ": " + node.cause;
    return obstacles;
}

}  // namespace

Result<std::set<std::string>> find_jobs(const Settings& settings) {
    std::set<std::string> jobs;
    auto failed = search_records(settings, [&jobs](std::string_view name) {
        jobs.emplace(detail::job_of_record(name));
        return AfterRecord::go_on;
    });
    if (!failed) return std::move(failed).error();
    const std::size_t all = settings.nodes.size(), answered = all - failed->size();
    if (answered >= quorum_of(all)) return jobs;
    const bool refused = any_refused(*failed);
    const Error error = too_few(answered, all, "were searched", *std::move(failed));
    return refused ? with_advice(error, "finding jobs needs +scan; without it, name them") : error;
}

bool has_job_records(const Settings& settings) {
    bool found = false;
    const auto failed = search_records(settings, [&found](std::string_view) {
        found = true;
        return AfterRecord::stop;
    });
    return failed && found;
}

Result<std::vector<NamedJob>> read_jobs(LockService& service, const std::set<std::string>& names) {
    std::vector<NamedJob> jobs;
    std::optional<Error> error;
    for_each_name(
        names, [&service](const std::string& name) { return job_history(service, name); },
        [&](const std::string& name, Result<JobHistory> history) {
            if (history) {
                jobs.push_back({name, *std::move(history)});
                return true;
            }
            error = detail::with_name(name, history.error());
            return false;
        });
    if (error) return *std::move(error);
    return jobs;
}

std::vector<NodeReport> restore_records(const Settings& settings, LockService& service,
                                        std::string& notice) {
    notice.clear();
    std::map<RecordScope, std::set<std::string>> by_scope;
    auto searched =
        search_all_records(settings, [&](const RecordScope& scope, std::string_view name) {
            by_scope[scope].emplace(name);
            return AfterRecord::go_on;
        });
    if (!searched) return {};  // Nodes of this kind have no records.
    std::vector<NodeReport> obstacles = std::move(searched->failed);
    if (!searched->proxy.empty() && searched->has_other_databases) {
        notice = one_line(searched->proxy) +
                 " seems to be behind a proxy, so records of jobs (--once-per) were restored only "
                 "in the database that the URIs name";
    }
    for (const auto& [scope, names] : by_scope) {
        // Its service would select that database on all servers.
        if (scope.database && searched->may_share_database > 0) continue;
        const bool is_own = !scope.database && scope.prefix == settings.service.prefix;
        const auto more =
            is_own ? restore_each(service, names) : restore_in_scope(settings, scope, names);
        obstacles.insert(obstacles.end(), more.begin(), more.end());
        if (!std::ranges::all_of(obstacles, needs_a_person, &NodeReport::kind)) break;
    }
    return obstacles;
}

Result<std::set<std::string>> forget_jobs(const Settings& settings,
                                          const std::set<std::string>& names) {
    std::set<std::string> found;
    auto failed = search_records(settings, [&](std::string_view name) {
        const std::string job(detail::job_of_record(name));
        if (!names.contains(job)) return AfterRecord::go_on;
        found.insert(job);
        return AfterRecord::remove;
    });
    if (!failed) return std::move(failed).error();
    if (failed->empty()) return found;
    const std::string advice =
        any_refused(*failed) ? "deleting them needs +scan and +del" : "try again when all reply";
    return Error(Errc::no_quorum, "some servers still have the records; " + advice,
                 *std::move(failed));
}

}  // namespace quorumlock::cli
