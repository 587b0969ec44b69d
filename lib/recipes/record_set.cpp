#include "lib/recipes/record_set.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

namespace quorumlock::detail {

namespace {

/// Versions are ordered by the runs' own numbers first, so that a server with a wrong clock cannot
/// reorder them (rule O4).
auto age_order(const RecordSet::Version& version) {
    const std::optional<StoredRun>& run = version.run;
    return std::tuple(run ? run->number : 0, run && run->outcome != RunOutcome::running,
                      version.mark.until);
}

std::string complete_nodes_text(const MarkReplies& replies) {
    return std::to_string(replies.complete.size()) + " of " +
           std::to_string(replies.reports.size()) + " nodes";
}

}  // namespace

RecordSet::RecordSet(ServiceRef service, MarkReplies replies)
    : service_(std::move(service)), replies_(std::move(replies)), now_(service_.now()) {
    std::map<std::pair<std::string, std::string>, std::vector<const MarkCopy*>> equal;
    for (const MarkCopy& copy : replies_.copies) {
        equal[std::pair(copy.name, copy.mark.text)].push_back(&copy);
    }
    for (auto& [text, copies] : equal) {
        std::ranges::sort(copies, {}, [](const MarkCopy* copy) { return copy->mark.until; });
        Version& version = versions_.emplace_back();
        version.name = text.first;
        version.mark = copies[copies.size() / 2]->mark;
        version.run = stored_run_in(version.mark);
        for (const MarkCopy* copy : copies) version.nodes.add(copy->node);
    }
    std::ranges::stable_sort(versions_, std::ranges::greater(), age_order);
}

/// A result is stored on a majority, so only the answers of a majority are sure to include it
/// (rule O1).
std::optional<Error> RecordSet::check() const {
    if (replies_.complete.size() >= service_.quorum()) return std::nullopt;
    return Error(Errc::no_quorum,
                 "only " + complete_nodes_text(replies_) + " could say whether the job has run",
                 replies_.reports);
}

bool RecordSet::hopeless() const { return is_hopeless(service_, replies_); }

const RecordSet::Version* RecordSet::newest(std::string_view name) const {
    const auto found = std::ranges::find(versions_, name, &Version::name);
    return found == versions_.end() ? nullptr : &*found;
}

std::optional<StoredRun> RecordSet::plain_run(std::string_view job) const {
    const Version* const plain = newest(job);
    if (plain == nullptr) return std::nullopt;
    StoredRun run = stored_run_of_plain(plain->mark, now_, service_.wall_now());
    const bool known = std::ranges::any_of(versions_, [&run](const Version& other) {
        return other.run && other.run->started == run.started && other.run->counts > Nanos{0};
    });
    if (known) return std::nullopt;
    return run;
}

Instant RecordSet::latest_end(const std::vector<std::string>& names) const {
    Instant end = now_;
    for (const MarkCopy& copy : replies_.copies) {
        if (std::ranges::count(names, copy.name) > 0) end = std::max(end, copy.mark.until);
    }
    return end;
}

std::vector<MarkWrite> RecordSet::missing_copies() const {
    const NodeSet reached = NodeSet::first(service_.node_count()).minus(replies_.silent);
    std::vector<MarkWrite> writes;
    for (const Version& version : versions_) {
        const NodeSet lacking = reached.minus(version.nodes);
        if (lacking.empty() || newest(version.name) != &version) continue;
        if (version.mark.until <= now_) continue;
        writes.push_back({version.name, version.mark, lacking});
    }
    return writes;
}

/// Without this, servers that restart one after another would lose the record for good (rule O4).
Operation<void> RecordSet::restore() const {
    MarkRequest request{.writes = missing_copies()};
    if (request.writes.empty()) return service_.done(Result<void>());
    const auto judge = [](Result<MarkReplies> replies) -> Result<void> {
        if (!replies) return std::move(replies).error();
        if (replies->complete.size() == std::ssize(replies->reports)) return {};
        return Error(Errc::no_quorum,
                     "only " + complete_nodes_text(*replies) + " have the record of a run",
                     replies->reports);
    };
    return and_then<void>(service_.ask_marks(std::move(request)), judge);
}

Operation<RecordSet> read_records(const ServiceRef& service, std::vector<std::string> names,
                                  Nanos delay) {
    return and_then<RecordSet>(service.ask_marks({.reads = std::move(names), .delay = delay}),
                               [service](Result<MarkReplies> replies) -> Result<RecordSet> {
                                   if (!replies) return std::move(replies).error();
                                   return RecordSet(service, *std::move(replies));
                               });
}

bool is_hopeless(const ServiceRef& service, const MarkReplies& replies) {
    return service.node_count() - replies.refusing.size() < service.quorum();
}

Error not_recorded_error(const MarkReplies& replies, bool run_counts) {
    return {Errc::no_quorum,
            "the job ran, but only " + complete_nodes_text(replies) + " recorded it" +
                (run_counts ? ", so it may run again in this period" : ""),
            replies.reports};
}

}  // namespace quorumlock::detail
