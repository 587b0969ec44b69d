#include "tools/cli/run/reload.h"

#include <algorithm>
#include <csignal>
#include <cstdint>
#include <map>
#include <utility>

#include "tools/cli/run/bash_traps.h"

namespace quorumlock::cli {
namespace {

enum class Reaction : std::uint8_t {
    dies,
    drops,
    handles,
    unknown,  ///< It is a script that may handle the signal, or die of it.
};

Reaction reaction_of(const RunningProcess& process, int signal) {
    // Nothing is known about it, so it gets the signal as it would without this program.
    if (process.hidden) return Reaction::handles;
    if (process.ignores(signal) || process.name == "su" || process.name == "runuser")
        return Reaction::drops;
    // These catch it only to exit, or to send it to all workers.
    if (process.name == "timeout" || process.name.starts_with("npm ")) return Reaction::dies;
    if (!is_shell(process))
        return process.catches(signal) || process.awaits(signal) ? Reaction::handles
                                                                 : Reaction::dies;
    if (!process.catches(signal)) return Reaction::dies;
    // With a trap on EXIT, bash catches every fatal signal, and then dies of it.
    const Trap trap = process.catches(SIGSYS) ? trap_of(process, signal) : Trap::set;
    if (trap == Trap::unknown) return Reaction::unknown;
    return trap == Trap::set ? Reaction::handles : Reaction::dies;
}

class ServiceSearch {
  public:
    using Found = std::vector<RunningProcess>;

    ServiceSearch(int signal, const Found& all) : signal_(signal), all_(all) {
        for (const RunningProcess& each : all) reactions_[each.pid] = reaction_of(each, signal);
    }

    bool is(const RunningProcess& process, Reaction reaction) const {
        return reactions_.at(process.pid) == reaction;
    }
    bool may_handle(const RunningProcess& process) const {
        return is(process, Reaction::handles) || is(process, Reaction::unknown);
    }

    /// `root`, and what its scripts run.
    Found programs(pid_t root) const {
        return family_of(all_, root, [this](const auto& parent, const auto&) {
            return is_shell(parent) && is(parent, Reaction::dies);
        });
    }

    /// The topmost ones. A `root` that drops the signal shields all below it.
    Found handlers(pid_t root) const {
        Found found = family_of(all_, root, [&](const auto& parent, const auto&) {
            return is(parent, Reaction::dies) ||
                   (is(parent, Reaction::drops) && parent.pid != root);
        });
        std::erase_if(found, [this](const auto& each) { return !may_handle(each); });
        return found;
    }

    Found service(const ReloadTerms& terms) const {
        Found found;
        if (terms.is_service) found = programs(terms.command);
        std::erase_if(found,
                      [this](auto& each) { return !may_handle(each) || !each.catches(signal_); });
        if (found.empty()) found = handlers(terms.command);
        if (!found.empty()) return found;
        for (const RunningProcess& each : all_) {  // The service may be a daemon.
            if (!is_heir(all_, each)) continue;
            for (RunningProcess& one : handlers(each.pid)) found.push_back(std::move(one));
        }
        return found;
    }

  private:
    const int signal_;
    const Found& all_;
    std::map<pid_t, Reaction> reactions_;
};

}  // namespace

Receivers receivers_of(int signal, const ReloadTerms& terms,
                       const std::vector<RunningProcess>& all) {
    const ServiceSearch search(signal, all);
    const auto command = std::ranges::find(all, terms.command, &RunningProcess::pid);
    if (command != all.end() && search.is(*command, Reaction::drops)) {
        if (std::ranges::none_of(all, [&](auto& each) { return search.may_handle(each); }))
            return {};
        return {{},
                names_of({*command}) +
                    " ignores it; start your service with exec, and without su or runuser"};
    }
    Receivers chosen;
    for (RunningProcess& each : search.service(terms)) {
        if (search.is(each, Reaction::handles)) {
            chosen.processes.push_back(std::move(each));
        } else {
            chosen.obstacle = "it is unclear whether the script " + names_of({each}) +
                              " traps it; put that trap into the script itself, or start your "
                              "service with exec";
        }
    }
    if (!chosen.processes.empty() || !chosen.obstacle.empty()) return chosen;
    if (command != all.end())
        return {terms.stops_as_one ? search.programs(terms.command) : std::vector{*command}};
    for (const RunningProcess& each : all) {
        if (is_heir(all, each)) chosen.processes.push_back(each);
    }
    return chosen;
}

}  // namespace quorumlock::cli
