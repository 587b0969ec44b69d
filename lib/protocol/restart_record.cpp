#include "lib/protocol/restart_record.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <quorumlock/options.h>

#include "lib/base/bounds.h"
#include "lib/base/text.h"

namespace quorumlock::protocol {

namespace {

using nodes::RecordEntry;
using std::chrono::milliseconds;

constexpr std::string_view kFirstStartWord = "first-start";
constexpr std::string_view kUseWord = "quarantine-ms ";
constexpr std::size_t kMaxRecordEntries = 32;
/// Above the quarantine of the largest max_ttl with the largest drift.
constexpr Nanos kMaxRecordedSpan = 2 * limits::kMaxMaxTtl;

bool is_first_start(const RecordEntry& entry) { return entry.text.starts_with(kFirstStartWord); }

/// Returns the quarantine that an entry asks for, or zero for another kind of entry.
Nanos span_in(const RecordEntry& entry) {
    if (!entry.text.starts_with(kUseWord)) return Nanos{0};
    const auto ms = parse_number<std::uint32_t>(entry.text.substr(kUseWord.size()));
    const Nanos span = milliseconds(ms.value_or(0));
    return span <= kMaxRecordedSpan ? span : Nanos{0};
}

/// A hash, because a run id may have any length and any characters.
std::string word_for(std::string_view run_id) { return ' ' + to_hex(stable_hash(run_id), 16); }

}  // namespace

Nanos rounded_for_record(Nanos ttl) {
    constexpr std::array kSeconds{1,   2,   3,   5,     10,    20,    30,     60,     120,   180,
                                  300, 600, 900, 1'800, 3'600, 7'200, 14'400, 28'800, 43'200};
    for (const int step : kSeconds) {
        if (ttl <= std::chrono::seconds(step)) return std::chrono::seconds(step);
    }
    return limits::kMaxTtl;
}

void RestartRecord::merge(std::span<const RecordEntry> entries, Instant now) {
    drop_expired(now);
    for (const RecordEntry& entry : entries) {
        // A server whose clock was set back reports a longer life than any client has given.
        const Nanos life = 2 * (is_first_start(entry) ? kMaxRecordedSpan : span_in(entry));
        const Instant until = std::min(entry.until, now + life);
        if (until > now) add({entry.text, std::min(entry.since, now), until});
    }
}

std::span<const RecordEntry> RestartRecord::entries(Instant now) {
    drop_expired(now);
    return entries_;
}

void RestartRecord::add_first_start(std::span<const std::string_view> run_ids, Nanos span,
                                    Instant now) {
    std::vector<std::string> words;
    for (const std::string_view run_id : run_ids) words.push_back(word_for(run_id));
    std::sort(words.begin(), words.end());  // Clients that decide together write the same entry.
    std::string text(kFirstStartWord);
    for (const std::string& word : words) text += word;
    add({std::move(text), now, now + 2 * span});
}

bool RestartRecord::has_first_start() const {
    return std::any_of(entries_.begin(), entries_.end(), is_first_start);
}

bool RestartRecord::in_first_start(std::string_view run_id) const {
    const std::string word = word_for(run_id);
    return !run_id.empty() && std::any_of(entries_.begin(), entries_.end(), [&](const auto& entry) {
        return is_first_start(entry) && entry.text.find(word) != std::string::npos;
    });
}

void RestartRecord::add_use(Nanos span, Instant now) {
    drop_expired(now);
    // The entry of a first start must last too. Without it, later clients would conclude that the
    // young servers have restarted while these locks were in use.
    for (RecordEntry& entry : entries_) {
        if (is_first_start(entry)) entry.until = std::max(entry.until, entry.since + 2 * span);
    }
    const auto ms = std::chrono::ceil<milliseconds>(span).count();
    add({std::string(kUseWord) + std::to_string(ms), now, now + 2 * span});
}

Nanos RestartRecord::span_needed_at(Instant instant) const {
    Nanos longest{0};
    for (const RecordEntry& entry : entries_) {
        if (entry.since <= instant) longest = std::max(longest, span_in(entry));
    }
    return longest;
}

void RestartRecord::add(RecordEntry entry) {
    const auto same = std::find_if(entries_.begin(), entries_.end(),
                                   [&](const RecordEntry& its) { return its.text == entry.text; });
    if (same != entries_.end()) {
        same->since = std::min(same->since, entry.since);
        same->until = std::max(same->until, entry.until);
        return;
    }
    entries_.push_back(std::move(entry));
    if (entries_.size() <= kMaxRecordEntries) return;
    entries_.erase(std::min_element(entries_.begin(), entries_.end(),
                                    [](auto& a, auto& b) { return a.until < b.until; }));
}

void RestartRecord::drop_expired(Instant now) {
    std::erase_if(entries_, [now](const RecordEntry& entry) { return entry.until <= now; });
}

}  // namespace quorumlock::protocol
