#include "tools/cli/locks/held_locks.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include <nlohmann/json.hpp>

#include "lib/base/text.h"
#include "lib/service/loop/survey.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"
#include "tools/cli/locks/node_text.h"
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

HeldLock summed_up(const std::string& name, const nodes::FoundLock& lock, std::string_view token,
                   Instant now, Nanos wall) {
    HeldLock sum;
    sum.name = name;
    std::vector<std::optional<detail::Holder>> reported;
    for (const nodes::LockKey& key : lock.keys) {
        if (key.token() != token) continue;
        NodeInspection& node = sum.seen.nodes.emplace_back();
        node.present = true;
        node.token = token;
        if (key.end) node.remaining = std::max(*key.end - now, Nanos{0});
        reported.push_back(detail::read_holder_note(key.note(), wall));
    }
    sum.held = reported.size() >= quorum_of(lock.keys.size());
    // If a majority has the key, the other servers count too. A minority is summed up by itself.
    if (sum.held) sum.seen.nodes.resize(lock.keys.size());
    detail::sum_up(sum.seen, reported);
    sum.last_fence = last_fence_of(lock.keys);
    sum.seen.nodes.clear();
    return sum;
}

/// The text for a table cell. Cuts long names, which would spoil the table.
std::string cell(const std::string& text) {
    constexpr std::size_t kWidest = 100;
    const std::string whole = printable(text);
    return whole.size() <= kWidest ? whole : printable(whole, kWidest - 3) + "...";
}

std::string votes_of(const HeldLock& lock, std::size_t nodes, std::size_t unresponsive) {
    const auto votes = static_cast<std::size_t>(lock.seen.votes);
    const std::string text = std::to_string(votes) + " of " + std::to_string(nodes);
    if (lock.held) return text;
    return text + (votes + unresponsive < quorum_of(nodes) ? ", left over" : ", perhaps held");
}

}  // namespace

std::vector<HeldLock> held_locks(const nodes::FoundLocks& found, Instant now, Nanos wall,
                                 const LockFilter& filter) {
    std::vector<HeldLock> all;
    for (const auto& [name, lock] : found.by_name) {
        std::set<std::string_view> tokens;
        for (const nodes::LockKey& key : lock.keys) {
            if (!key.value.empty()) tokens.insert(key.token());
        }
        for (const std::string_view token : tokens) {
            HeldLock sum = summed_up(name, lock, token, now, wall);
            if ((sum.held || filter.minorities) &&
                sum.seen.held_by.find(filter.holder) != std::string::npos &&
                sum.seen.held_for.value_or(Nanos{0}) > filter.longer_than) {
                all.push_back(std::move(sum));
            }
        }
    }
    return all;
}

std::string locks_table(const std::vector<HeldLock>& locks, std::size_t most, std::size_t nodes,
                        std::size_t unresponsive) {
    std::vector<std::vector<std::string>> rows{
        {"NAME", "HOLDER", "HELD FOR", "TIME LEFT", "VOTES", "LAST FENCING TOKEN"}};
    for (std::size_t i = 0; i < std::min(most, locks.size()); ++i) {
        const Inspection& seen = locks[i].seen;
        rows.push_back({cell(locks[i].name), or_dash(cell(seen.held_by)),
                        seen.held_for ? rough_duration(*seen.held_for) : "-",
                        seen.remaining ? rough_duration(*seen.remaining) : "no TTL",
                        votes_of(locks[i], nodes, unresponsive),
                        locks[i].last_fence != 0 ? std::to_string(locks[i].last_fence) : "-"});
    }
    return table_text(rows);
}

/// The keys are those of `inspect`. Tokens are left out, because anyone who has one can release the
/// lock.
ordered_json locks_json(const std::vector<HeldLock>& locks, std::size_t most) {
    ordered_json all = ordered_json::array();
    for (std::size_t i = 0; i < std::min(most, locks.size()); ++i) {
        const auto& [name, seen, last_fence, held] = locks[i];
        ordered_json object;
        put_bytes(object, "resource", name);
        object["held"] = held;
        if (seen.held_for) {
            object["held_by"] = seen.held_by;
            object["held_for_ms"] = in_milliseconds(*seen.held_for);
        }
        object["remaining_ms"] = nullptr;
        if (seen.remaining) object["remaining_ms"] = in_milliseconds(*seen.remaining);
        object["votes"] = seen.votes;
        if (last_fence != 0) object["last_fence"] = last_fence;
        all.push_back(std::move(object));
    }
    return all;
}

}  // namespace quorumlock::cli
