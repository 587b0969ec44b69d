#include "tools/cli/locks/holders.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

#include <nlohmann/json.hpp>

#include <quorumlock/token.h>

#include "lib/base/bounds.h"
#include "lib/base/label.h"
#include "lib/base/text.h"
#include "lib/env/system.h"
#include "lib/service/errors.h"
#include "tools/cli/common/output.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;
using nodes::SetKind;

constexpr std::string_view kScript = " a script";

/// A holder's note, or a reader's time alone, or "~" and the counter that a first reader left.
LockHolder read_note(std::string_view note, Nanos wall) {
    if (detail::is_readers_note(note)) note = cut(note, ' ').after;
    if (auto noted = detail::read_holder_note(note, wall)) {
        return {std::move(noted->who), {noted->held_for, noted->held_for}, {}, noted->kind};
    }
    if (note.starts_with('~')) {
        return {"", Age::of_counter(parse_number<std::uint64_t>(note.substr(1)).value_or(0), wall)};
    }
    const auto since = parse_number<std::uint32_t>(cut(note, ' ').before);
    if (!since) return {};
    const Nanos age = std::max<Nanos>(
        std::chrono::floor<std::chrono::seconds>(wall) - std::chrono::seconds(*since), {});
    return {"", {age, age}, {}, detail::kind_of_note(note)};
}

/// Prefers a label, and then the longer time: a repair may have restored the lock later.
void keep_better(LockHolder& kept, LockHolder other) {
    const auto rank = [](const LockHolder& each) {
        return std::pair(!each.who.empty(), each.age.most);
    };
    if (rank(other) > rank(kept)) kept = std::move(other);
}

LockHolder holder_in(const nodes::LockKey& key, Nanos wall) {
    LockHolder holder = read_note(key.whole_note(), wall);
    if (!holder.age.most) holder.age = Age::of_counter(key.counter, wall);
    return holder;
}

/// Whether a quorum may have something that `votes` of the `asked` servers have.
bool may_be_on_quorum(std::size_t votes, std::size_t asked, std::size_t all) {
    return votes + (all - asked) >= quorum_of(all);
}

struct ReaderVotes {
    LockHolder holder;
    std::vector<Nanos> remaining;  ///< On each server that has it.
};
using ReadersByToken = std::map<std::string, ReaderVotes>;

/// Rule C2: the lock expires with the reader that has the largest score.
void add_readers(const nodes::SetCopy& set, Nanos lock_left, Nanos wall, ReadersByToken& all) {
    std::set<std::string_view> counted;  // A member may have moved to the next page.
    for (const nodes::SetMember& member : set.members) {
        const Cut parts = cut(member.name, ' ');
        if (!Token::parse(parts.before)) continue;
        ReaderVotes& reader = all[std::string(parts.before)];
        const Nanos left =
            lock_left - clamped<std::chrono::milliseconds>(set.members.back().score - member.score);
        if (parts.found) {
            keep_better(reader.holder, read_note(parts.after, wall));
        } else if (left > Nanos{0} && counted.insert(parts.before).second) {
            keep_better(reader.holder, read_note(member.note, wall));
            reader.remaining.push_back(left);
        }
    }
}

struct WaiterVotes {
    LockWaiter waiter;
    std::int64_t ticket = 0;
    std::set<const nodes::SetCopy*> copies;  ///< Those that have it.
};

void add_waiter(const nodes::SetMember& member, Nanos wall, WaiterVotes& votes) {
    const std::string_view name = member.name;
    LockWaiter& waiter = votes.waiter;
    waiter.permits =
        parse_number<int>(name.substr(0, name.find_first_not_of("0123456789"))).value_or(1);
    // A server may not know yet that the place has moved to a later call.
    votes.ticket = std::max(votes.ticket, member.score);
    waiter.waited = std::max<Nanos>(wall - std::chrono::microseconds(votes.ticket), {});
    const Cut note = cut(member.note, ' ');
    waiter.calls = std::max(waiter.calls, parse_number<int>(note.before).value_or(1));
    if (auto noted = detail::read_holder_note(note.after, wall)) waiter.who = std::move(noted->who);
}

/// Returns false if no server's copy was read.
bool append_line(const nodes::FoundLocks& found, const nodes::SetName& name, Nanos wall,
                 std::vector<LockWaiter>& waiters) {
    const auto set = found.sets.find(name);
    if (set == found.sets.end()) return false;
    std::map<std::string_view, WaiterVotes> by_name;
    std::size_t read = 0;
    for (const nodes::SetCopy& copy : set->second.copies) {
        if (!copy.read) continue;
        ++read;
        for (const nodes::SetMember& member : copy.members) {
            add_waiter(member, wall, by_name[member.name]);
            by_name[member.name].copies.insert(&copy);
        }
    }
    std::multimap<std::int64_t, LockWaiter> by_ticket;
    for (auto& [member, votes] : by_name) {
        if (!may_be_on_quorum(votes.copies.size(), read, set->second.copies.size())) continue;
        votes.waiter.wants_slots = name.first == SetKind::slots_line;
        by_ticket.emplace(votes.ticket, std::move(votes.waiter));
    }
    for (auto& [ticket, waiter] : by_ticket) waiters.push_back(std::move(waiter));
    return read >= quorum_of(set->second.copies.size()) || !by_ticket.empty();
}

}  // namespace

/// Rule F4: a grant starts the counter again at the clock, unless it is less than a minute old.
Age Age::of_counter(std::uint64_t counter, Nanos wall) {
    using namespace std::chrono_literals;
    constexpr Nanos kMaxLag = 62s, kMaxLead = 10s;
    constexpr std::uint64_t kEarliest = 1'000'000'000'000'000;  // A smaller one is not a time.
    if (counter < kEarliest || counter > static_cast<std::uint64_t>((wall + kMaxLead) / 1us)) {
        return {};
    }
    const Nanos age = wall - std::chrono::microseconds(static_cast<std::int64_t>(counter));
    return {std::max<Nanos>(age - kMaxLag, 0s), std::max<Nanos>(age, 1ms)};
}

LockHolder holder_of(const std::vector<const nodes::LockKey*>& keys, Nanos wall) {
    LockHolder holder;
    for (const nodes::LockKey* key : keys) keep_better(holder, holder_in(*key, wall));
    return holder;
}

std::vector<LockHolder> readers_of(const nodes::FoundLocks& found, const std::string& name,
                                   Instant now, Nanos wall) {
    const std::vector<nodes::LockKey>& keys = found.by_name.at(name).keys;
    const auto set = found.sets.find({SetKind::readers, name});
    ReadersByToken by_token;
    std::size_t asked = 0;
    for (std::size_t node = 0; node < keys.size(); ++node) {
        const nodes::LockKey& key = keys[node];
        if (!detail::is_readers_note(key.note())) continue;
        const Nanos left = std::max<Nanos>(key.end.value_or(now) - now, {});
        if (key.token() != kReaders.view()) {
            ReaderVotes& reader = by_token[std::string(key.token())];
            keep_better(reader.holder, holder_in(key, wall));
            reader.remaining.push_back(left);
        } else if (set != found.sets.end() && set->second.copies[node].read) {
            add_readers(set->second.copies[node], left, wall, by_token);
        } else {
            continue;
        }
        ++asked;
    }
    std::vector<LockHolder> readers;
    for (auto& [token, reader] : by_token) {
        std::vector<Nanos>& left = reader.remaining;
        if (left.empty() || !may_be_on_quorum(left.size(), asked, keys.size())) continue;
        std::ranges::sort(left);
        reader.holder.remaining = left[left.size() - std::min(left.size(), quorum_of(keys.size()))];
        readers.push_back(std::move(reader.holder));
    }
    std::ranges::stable_sort(
        readers, [](const LockHolder& a, const LockHolder& b) { return a.age.most > b.age.most; });
    return readers;
}

std::optional<std::vector<LockWaiter>> line_of(const nodes::FoundLocks& found,
                                               const nodes::SetName& name, Nanos wall) {
    std::vector<LockWaiter> waiters;
    if (!append_line(found, name, wall, waiters)) return std::nullopt;
    return waiters;
}

std::optional<std::vector<LockWaiter>> waiters_of(const nodes::FoundLocks& found,
                                                  const std::string& name, Nanos wall) {
    std::vector<LockWaiter> waiters;
    if (!append_line(found, {SetKind::line, name}, wall, waiters)) return std::nullopt;
    const std::string stem = nodes::stem_of_slot(name);
    if (!stem.empty() && !append_line(found, {SetKind::slots_line, stem}, wall, waiters)) {
        return std::nullopt;
    }
    return waiters;
}

std::int64_t calls_of(const std::vector<LockWaiter>& waiters) {
    std::int64_t calls = 0;
    for (const LockWaiter& waiter : waiters) calls += waiter.calls;
    return calls;
}

std::string this_script() {
    return std::string(cut(env::this_process(), ',').before).append(",").append(kScript);
}

bool is_script(const LockHolder& holder) { return cut(holder.who, ',').after.starts_with(kScript); }

std::string holder_text(const LockHolder& holder, bool is_reader) {
    std::string text = holder.kind == detail::HolderKind::kept ? "kept on purpose by " : "";
    if (holder.kind == detail::HolderKind::leader) text = "leader ";
    if (is_reader) text += "reader ";
    return text.append(holder.who.empty() ? kNoLabel : holder.who);
}

std::string age_text(const Age& age) {
    if (age.is_exact()) return rough_duration(age.least);
    if (!age.most) return "unknown";
    return std::string("< ").append(
        rough_duration(std::chrono::ceil<std::chrono::seconds>(*age.most)));
}

void put_age(ordered_json& object, const Age& age) {
    if (age.is_exact()) {
        object["held_for_ms"] = in_milliseconds(age.least);
    } else if (age.most) {
        object["held_for_at_least_ms"] = in_milliseconds(age.least);
        object["held_for_at_most_ms"] = in_milliseconds(*age.most);
    }
}

void put_kind(ordered_json& object, const LockHolder& holder) {
    if (holder.kind == detail::HolderKind::leader) object["kind"] = "leader";
    if (holder.kind == detail::HolderKind::kept) object["kind"] = "kept";
}

void put_label(ordered_json& object, std::string_view who) {
    if (const std::string_view label = detail::label_in(who); !label.empty())
        object["label"] = label;
}

ordered_json holder_json(const LockHolder& holder) {
    ordered_json object = ordered_json::object();
    if (!holder.who.empty()) object["held_by"] = holder.who;
    put_label(object, holder.who);
    put_kind(object, holder);
    put_age(object, holder.age);
    object["remaining_ms"] = nullptr;
    if (holder.remaining) object["remaining_ms"] = in_milliseconds(*holder.remaining);
    return object;
}

void put_waiters(ordered_json& object, const std::vector<LockWaiter>& waiters) {
    object["waiting_calls"] = calls_of(waiters);
    object["waiters"] = ordered_json::array();
    for (const LockWaiter& waiter : waiters) {
        ordered_json each = ordered_json::object();
        if (!waiter.who.empty()) each["who"] = waiter.who;
        each["wants"] = waiter.wants_slots ? "slots" : waiter.permits == 0 ? "read" : "lock";
        if (waiter.wants_slots) each["permits"] = waiter.permits;
        each["calls"] = waiter.calls;
        each["waiting_for_ms"] = in_milliseconds(waiter.waited);
        object["waiters"].push_back(std::move(each));
    }
}

}  // namespace quorumlock::cli
