#include "lib/recipes/record_set.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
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

bool counts_without_key(const RecordSet::Version& version) {
    return version.run && version.run->key.empty() && version.run->counts > Nanos{0};
}

/// Returns the record with the median of the nodes' expiries, so that no single clock dates a run.
/// Between two middle values, the wall clocks of the runner and of this machine decide (rule O3).
nodes::Mark median_mark(const std::string& text, const std::map<int, Instant>& expiries,
                        const ServiceRef& service) {
    std::vector<Instant> copies;
    copies.reserve(expiries.size());
    for (const auto& [node, until] : expiries) copies.push_back(until);
    std::ranges::sort(copies);
    const std::size_t middle = copies.size() / 2;
    nodes::Mark mark{copies[middle], text};
    const std::optional<StoredRun> run = stored_run_in(mark);
    if (!run || copies.size() % 2 != 0) return mark;
    const Nanos age = std::clamp(service.wall_now() - run->started, Nanos{0}, kLongestPeriod);
    const Instant halfway = run->invoked - (mark.until - copies[middle - 1]) / 2;
    if (service.now() - age - run->waited < halfway) mark.until = copies[middle - 1];
    return mark;
}

std::string complete_nodes_text(const MarkReplies& replies) {
    return std::to_string(replies.complete.size()) + " of " +
           std::to_string(replies.reports.size()) + " nodes";
}

}  // namespace

/// The numbers restart from a runner's wall clock if the records are lost. So numbers that are far
/// apart may be unrelated, and the servers' clocks must confirm their order. An old snapshot
/// repeats near numbers, so those need the confirmation of either kind of clock.
bool is_later_run(const StoredRun& run, const StoredRun& than) {
    constexpr std::uint64_t kMaxGap = 10'000;
    if (run.number <= than.number) return false;
    if (run.invoked > than.invoked) return true;
    return run.number - than.number <= kMaxGap && run.started >= than.started;
}

RecordSet::RecordSet(ServiceRef service, MarkReplies replies)
    : service_(std::move(service)), replies_(std::move(replies)), now_(service_.now()) {
    std::map<std::pair<std::string, std::string>, std::vector<const MarkCopy*>> equal;
    // Several records have the same text. All date the run together, because a node that has missed
    // a later run is alone with its version of one of them.
    std::map<std::string_view, std::map<int, Instant>> expiries;
    for (const MarkCopy& copy : replies_.copies) {
        equal[std::pair(copy.name, copy.mark.text)].push_back(&copy);
        expiries[copy.mark.text].emplace(copy.node, copy.mark.until);
    }
    for (const auto& [text, copies] : equal) {
        Version& version = versions_.emplace_back();
        version.name = text.first;
        version.mark = median_mark(text.second, expiries[text.second], service_);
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
                 "only " + complete_nodes_text(replies_) + " could say whether the job has run" +
                     replies_.advice,
                 replies_.reports);
}

bool RecordSet::hopeless() const { return is_hopeless(service_, replies_); }

const RecordSet::Version* RecordSet::newest(std::string_view name) const {
    const auto found = std::ranges::find(versions_, name, &Version::name);
    return found == versions_.end() ? nullptr : &*found;
}

bool RecordSet::is_replaced(const Version& version) const {
    return std::ranges::any_of(versions_, [&](const Version& other) {
        if (!version.run || !other.run || other.run->counts == Nanos{0}) return false;
        if (other.run->key != version.run->key) return false;
        const bool is_later = is_later_run(*other.run, *version.run);
        if (version.run->key.empty()) return is_later;
        // Long keys are truncated, so only the name of a key's own record identifies it.
        if (other.name != version.name) return false;
        // No history dates the earlier run of a key, so a majority confirms the order too.
        return is_later ||
               (other.run->number > version.run->number && other.nodes.size() >= service_.quorum());
    });
}

/// An old snapshot repeats numbers, so a copy could overwrite the later run of a key (rule O4).
bool RecordSet::is_disputed(const Version& version) const {
    return is_key_name(version.name) && std::ranges::any_of(versions_, [&](const Version& other) {
               return other.name == version.name && other.run &&
                      other.run->number < version.run->number && !is_replaced(other);
           });
}

const RecordSet::Version* RecordSet::full_record_of(const Version& plain) const {
    const Nanos started = plain_run_in(plain.mark, now_).started;
    const auto found = std::ranges::find_if(versions_, [started](const Version& other) {
        return counts_without_key(other) && other.run->started == started;
    });
    return found == versions_.end() ? nullptr : &*found;
}

/// Only the runners' wall clocks can show this, so all runs of a full history must agree (rule O6).
bool RecordSet::has_left_history(const Version& plain) const {
    const Nanos started = plain_run_in(plain.mark, now_).started;
    // A caller of record_run() may pass a placeholder, such as 0.
    if (started < service_.wall_now() - kLongestPeriod) return false;
    std::set<std::uint64_t> later;
    for (const Version& other : versions_) {
        if (other.run && other.run->started > started) later.insert(other.run->number);
    }
    return later.size() >= JobHistory::kMaxRuns &&
           std::ranges::any_of(versions_, [started](const Version& other) {
               return counts_without_key(other) && other.run->started > started;
           });
}

bool RecordSet::is_outdated(const Version& plain) const {
    const Version* const full = full_record_of(plain);
    if (full == nullptr || !full->run) return has_left_history(plain);
    return is_replaced(*full) || !full->run->covers(now_);
}

std::optional<StoredRun> RecordSet::plain_run(std::string_view job) const {
    for (const Version& plain : versions_) {
        if (plain.name != job) continue;
        if (full_record_of(plain) == nullptr && !has_left_history(plain))
            return stored_run_of_plain(plain.mark, now_, service_.wall_now());
        // On a minority, a version may expire last only because of a wrong clock.
        if (plain.nodes.size() >= service_.quorum()) break;
    }
    return std::nullopt;
}

std::vector<MarkWrite> RecordSet::copies_of(std::string_view name) const {
    std::vector<MarkWrite> copies = missing_copies();
    for (const MarkCopy& copy : replies_.copies) {
        copies.push_back({copy.name, copy.mark, {}});
        copies.back().to.add(copy.node);
    }
    std::erase_if(copies, [name](const MarkWrite& copy) { return copy.name != name; });
    return copies;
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
        if (version.run ? is_disputed(version) : is_outdated(version)) continue;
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
