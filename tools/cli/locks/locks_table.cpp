#include "tools/cli/locks/locks_table.h"

#include <algorithm>
#include <cstdint>

#include "lib/base/text.h"
#include "tools/cli/common/table.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

using TableRows = std::vector<std::vector<std::string>>;
enum Column : std::uint8_t { kName, kHolder, kHeldFor, kWaiters, kTimeLeft, kVotes, kLastFence };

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

std::string holder_cell(const HeldLock& lock, const LockHolder& holder) {
    if (lock.shared && lock.readers == 0) return holder.who.empty() ? "readers" : cell(holder.who);
    return cell(holder_text(holder, lock.shared));
}

void add_rows(TableRows& rows, const HeldLock& lock, const std::string& votes, TableRoom room) {
    constexpr std::size_t kLiveReaders = 3;
    // fit() keeps the end of a long name.
    const std::string name = room.columns > 0 ? printable(lock.name) : cell(lock.name);
    const std::size_t all = lock.holders.size();
    const std::size_t shown = room.live && all > kLiveReaders + 1 ? kLiveReaders : all;
    for (std::size_t i = 0; i < shown; ++i) {
        const LockHolder& holder = lock.holders[i];
        rows.push_back({name, holder_cell(lock, holder), age_text(holder.age),
                        lock.waiters ? std::to_string(lock.waiters->calls) : "?",
                        holder.remaining ? rough_duration(*holder.remaining) : "no TTL", votes,
                        lock.last_fence != 0 ? std::to_string(lock.last_fence) : "-"});
    }
    if (shown == all) return;
    rows.push_back({name, std::to_string(all - shown) + " more readers", "", "", "", "", ""});
}

std::size_t column_width(const TableRows& rows, std::size_t column) {
    std::size_t width = 0;
    for (const auto& row : rows) width = std::max(width, width_of(row[column]));
    return width;
}

std::size_t table_width(const TableRows& rows) {
    std::size_t width = 0;
    for (std::size_t i = 0; i < rows.front().size(); ++i) width += column_width(rows, i) + 2;
    return width - 2;
}

/// `keeps_votes`: they say that a lock is not held.
void fit(TableRows& rows, TableRoom room, bool keeps_votes) {
    for (const Column column : {kLastFence, kVotes, kTimeLeft}) {
        if (table_width(rows) <= room.columns) return;
        if (column == kVotes && keeps_votes) continue;
        for (auto& row : rows) row.erase(row.begin() + column);
    }
    constexpr std::size_t kNarrowest = 8;
    std::size_t name = column_width(rows, kName), holder = column_width(rows, kHolder);
    for (std::size_t width = table_width(rows); width > room.columns; --width) {
        std::size_t& wider = name > holder ? name : holder;
        if (wider > kNarrowest) --wider;
    }
    for (auto& row : rows) {
        row[kName] = shortened(row[kName], name);
        row[kHolder] = shortened(row[kHolder], holder);
    }
}

}  // namespace

std::string locks_table(const std::vector<HeldLock>& locks, std::size_t most, std::size_t nodes,
                        std::size_t unresponsive, TableRoom room) {
    TableRows rows{
        {"NAME", "HOLDER", "HELD FOR", "WAITERS", "TIME LEFT", "VOTES", "LAST FENCING TOKEN"}};
    bool any_minority = false;
    for (std::size_t i = 0; i < std::min(most, locks.size()); ++i) {
        add_rows(rows, locks[i], votes_of(locks[i], nodes, unresponsive), room);
        any_minority = any_minority || !locks[i].held;
    }
    if (room.columns > 0) fit(rows, room, any_minority);
    return table_text(rows);
}

std::vector<std::string> table_notes(const std::vector<HeldLock>& locks) {
    bool unnamed = false, estimated = false, unread = false;
    for (const HeldLock& lock : locks) {
        unread = unread || (lock.held && (!lock.waiters || (lock.shared && lock.readers == 0)));
        for (const LockHolder& holder : lock.holders) {
            unnamed = unnamed || holder.who.empty();
            estimated = estimated || (holder.age.most && !holder.age.is_exact());
        }
    }
    std::vector<std::string> notes;
    if (estimated) notes.emplace_back("\"<\": without a name, an age may be up to a minute less");
    if (unnamed) notes.emplace_back(kLabelAdvice);
    if (unread) notes.emplace_back("some waiters or readers were not read; that needs +zrange");
    return notes;
}

}  // namespace quorumlock::cli
