#include "tools/cli/locks/held_locks.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

#include <quorumlock/token.h>

#include "lib/service/loop/survey.h"
#include "tools/cli/common/output.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;

/// Rule F1: a majority reaches the holder's number, and a majority reaches that of each later
/// holder. So at least one server has counted up to both. Any of the servers that have lost their
/// counter may have been that one.
std::uint64_t last_fence_of(const std::vector<nodes::LockKey>& keys) {
    std::vector<std::uint64_t> counters;
    for (const nodes::LockKey& key : keys) {
        if (key.counter != 0) counters.push_back(key.counter);
    }
    std::sort(counters.rbegin(), counters.rend());
    const std::size_t reached = quorum_of(keys.size()), lost = keys.size() - counters.size();
    return lost < reached ? counters[reached - lost - 1] : 0;
}

/// A reader that is alone on one server may have company on another.
std::string_view group_of(const nodes::LockKey& key, const nodes::FoundLock& lock) {
    const auto differs = [&key](const nodes::LockKey& other) {
        return detail::is_readers_note(other.note()) && other.token() != key.token();
    };
    const bool mixed =
        detail::is_readers_note(key.note()) && std::ranges::any_of(lock.keys, differs);
    return mixed ? kReaders.view() : key.token();
}

HeldLock summed_up(const nodes::FoundLocks& found, const std::string& name, std::string_view token,
                   Instant now, Nanos wall) {
    const nodes::FoundLock& lock = found.by_name.at(name);
    HeldLock sum;
    sum.name = name;
    std::vector<std::optional<detail::Holder>> reported;
    std::vector<const nodes::LockKey*> keys;
    for (const nodes::LockKey& key : lock.keys) {
        if (group_of(key, lock) != token) continue;
        NodeInspection& node = sum.seen.nodes.emplace_back();
        node.present = true;
        node.token = token;
        if (key.end) node.remaining = std::max(*key.end - now, Nanos{0});
        reported.push_back(detail::read_holder_note(key.whole_note(), wall));
        keys.push_back(&key);
    }
    sum.held = reported.size() >= quorum_of(lock.keys.size());
    // If a majority has the key, the other servers count too. A minority is summed up by itself.
    if (sum.held) sum.seen.nodes.resize(lock.keys.size());
    detail::sum_up(sum.seen, reported);
    sum.last_fence = last_fence_of(lock.keys);
    sum.seen.nodes.clear();
    sum.shared = token == kReaders.view() || detail::is_readers_note(keys.front()->note());
    if (sum.shared) sum.holders = readers_of(found, name, now, wall);
    sum.readers = sum.holders.size();
    if (sum.holders.empty()) {
        // The counter shows only when the latest reader came.
        sum.holders.push_back(sum.shared ? LockHolder{sum.seen.held_by} : holder_of(keys, wall));
        sum.holders.back().remaining = sum.seen.remaining;
    }
    return sum;
}

/// Sums up the line of each semaphore only once.
class WaiterCount {
  public:
    WaiterCount(const nodes::FoundLocks& found, Nanos wall) : found_(found), wall_(wall) {}

    std::optional<LockWaiters> of(const std::string& name) {
        auto own = line_of(found_, {nodes::SetKind::line, name}, wall_);
        const std::string stem = nodes::stem_of_slot(name);
        std::optional<LockWaiters> all = stem.empty() ? LockWaiters{} : of_semaphore(stem);
        if (!own || !all) return std::nullopt;
        all->calls += calls_of(*own);
        all->own = *std::move(own);
        return all;
    }

  private:
    const std::optional<LockWaiters>& of_semaphore(const std::string& stem) {
        const auto [known, is_new] = by_stem_.try_emplace(stem);
        if (!is_new) return known->second;
        if (auto line = line_of(found_, {nodes::SetKind::slots_line, stem}, wall_)) {
            LockWaiters& waiters = known->second.emplace();
            waiters.calls = calls_of(*line);
            waiters.of_semaphore = std::make_shared<std::vector<LockWaiter>>(*std::move(line));
        }
        return known->second;
    }

    const nodes::FoundLocks& found_;
    const Nanos wall_;
    std::map<std::string, std::optional<LockWaiters>> by_stem_;
};

/// The slots of one semaphore that are in the JSON so far.
struct ListedSlots {
    std::string_view first;
    std::size_t repeated = 0;  ///< Waiters.
};

void put_lock_waiters(ordered_json& object, const HeldLock& lock,
                      std::map<const void*, ListedSlots>& semaphores) {
    constexpr std::size_t kMaxRepeated = 1000;
    const auto& [own, of_semaphore, calls] = *lock.waiters;
    const std::size_t shared = of_semaphore ? of_semaphore->size() : 0;
    const auto [slots, is_first] =
        semaphores.try_emplace(of_semaphore.get(), ListedSlots{lock.name});
    if (!is_first) slots->second.repeated += shared;
    const bool refers = slots->second.repeated > kMaxRepeated;
    std::vector<LockWaiter> shown = own;
    if (shared > 0 && !refers)
        shown.insert(shown.end(), of_semaphore->begin(), of_semaphore->end());
    object["waiting"] = own.size() + shared;
    put_waiters(object, shown);
    object["waiting_calls"] = calls;
    if (refers) put_bytes(object, "waiters_listed_at", slots->second.first);
}

/// nullopt: the holder does not match.
std::optional<Doubt> judge_holder(const HeldLock& lock, const LockHolder& holder,
                                  const LockFilter& filter) {
    // A counter may be that of an earlier holder, so it proves no age.
    const bool old_enough = filter.longer_than < Nanos{0} ||
                            (holder.age.is_exact() && holder.age.least > filter.longer_than);
    if (holder.age.most && *holder.age.most <= filter.longer_than) return std::nullopt;
    const bool named = holder.who.find(filter.holder) != std::string::npos;
    if (named && old_enough) return Doubt::none;
    // The lock's key names one reader, who may be among those that nothing else is known about.
    const bool key_matches = lock.seen.held_by.find(filter.holder) != std::string::npos &&
                             lock.seen.held_for > filter.longer_than;
    if (lock.shared && !holder.age.most && key_matches) return Doubt::none;
    if (named) return Doubt::age;
    if (holder.who.empty() || !holder.age.most) return Doubt::holder;
    return std::nullopt;
}

/// Returns false if no holder can match.
bool apply_filter(HeldLock& lock, const LockFilter& filter) {
    std::optional<Doubt> least;
    for (const LockHolder& holder : lock.holders) {
        const auto doubt = judge_holder(lock, holder, filter);
        if (doubt && (!least || *doubt < *least)) least = doubt;
    }
    if (!least) return false;
    lock.doubt = *least;
    std::erase_if(lock.holders, [&](const LockHolder& holder) {
        const auto doubt = judge_holder(lock, holder, filter);
        return !doubt || *doubt > std::max(lock.doubt, Doubt::age);
    });
    return true;
}

}  // namespace

std::vector<HeldLock> held_locks(const nodes::FoundLocks& found, Instant now, Nanos wall,
                                 const LockFilter& filter) {
    std::vector<HeldLock> all;
    WaiterCount waiters(found, wall);
    for (const auto& [name, lock] : found.by_name) {
        std::set<std::string_view> tokens;
        for (const nodes::LockKey& key : lock.keys) {
            if (!key.value.empty()) tokens.insert(group_of(key, lock));
        }
        for (const std::string_view token : tokens) {
            HeldLock sum = summed_up(found, name, token, now, wall);
            if ((sum.held || filter.minorities) && apply_filter(sum, filter)) {
                sum.waiters = waiters.of(name);
                all.push_back(std::move(sum));
            }
        }
    }
    return all;
}

/// The keys are those of `inspect`. Tokens are left out, because anyone who has one can release the
/// lock.
ordered_json locks_json(const std::vector<HeldLock>& locks, std::size_t most) {
    ordered_json all = ordered_json::array();
    std::map<const void*, ListedSlots> semaphores;
    for (std::size_t i = 0; i < std::min(most, locks.size()); ++i) {
        const HeldLock& lock = locks[i];
        const Inspection& seen = lock.seen;
        ordered_json object;
        put_bytes(object, "resource", lock.name);
        object["held"] = lock.held;
        const LockHolder& oldest = lock.holders.front();
        if (lock.readers > 0 && oldest.age.is_exact()) {  // The key may name one that was left out.
            object["held_by"] = oldest.who;
            put_age(object, oldest.age);
        } else if (seen.held_for) {
            object["held_by"] = seen.held_by;
            put_label(object, seen.held_by);
            object["held_for_ms"] = in_milliseconds(*seen.held_for);
        } else {
            put_age(object, oldest.age);
        }
        if (lock.holders.size() == 1) put_kind(object, oldest);
        object["remaining_ms"] = nullptr;
        if (seen.remaining) object["remaining_ms"] = in_milliseconds(*seen.remaining);
        object["votes"] = seen.votes;
        if (lock.last_fence != 0) object["last_fence"] = lock.last_fence;
        if (lock.readers > 0) {
            object["reader_count"] = lock.readers;
            for (const LockHolder& each : lock.holders)
                object["readers"].push_back(holder_json(each));
        }
        if (lock.waiters) put_lock_waiters(object, lock, semaphores);
        all.push_back(std::move(object));
    }
    return all;
}

}  // namespace quorumlock::cli
