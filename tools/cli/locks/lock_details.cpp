#include "tools/cli/locks/lock_details.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <quorumlock/token.h>

#include "lib/base/text.h"
#include "lib/service/loop/rounds/holder_notes.h"
#include "lib/service/slot_name.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/own_loop.h"
#include "tools/cli/common/table.h"
#include "tools/cli/locks/held_locks.h"
#include "tools/cli/servers/lock_searches.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;

/// `names`: the lock, or all slots.
void read_from_servers(Settings settings, const Inspection& seen, std::vector<std::string> names,
                       const std::string& token, LockDetails& details) {
    // A server that did not answer would cost the time limit again.
    std::vector<std::string> uris;
    for (std::size_t i = 0; i < std::min(seen.nodes.size(), settings.nodes.size()); ++i) {
        if (seen.nodes[i].answered) uris.push_back(std::move(settings.nodes[i]));
    }
    OwnLoop loop;
    if (uris.empty() || !loop.open()) return;
    const std::string first = names.front();
    nodes::LockSearchOptions options;
    options.time_limit = settings.service.connect_timeout;
    options.client_name = settings.service.client_name;
    options.prefix = settings.service.prefix;
    options.sets = true;
    options.names = std::move(names);
    nodes::FoundLocks found;
    LockSearches searches(std::move(options), found, [&loop] { loop.end(); });
    if (!searches.start(uris, loop.env())) return;
    loop.run();
    for (auto& [name, lock] : found.by_name) lock.keys.resize(seen.nodes.size());
    for (auto& [name, set] : found.sets) set.copies.resize(seen.nodes.size());

    const Nanos wall = loop.env().wall_now();
    details.waiters = waiters_of(found, first, wall);
    for (HeldLock& lock : held_locks(found, loop.env().event_now(), wall, {.minorities = true})) {
        if (seen.slots_in_use) {
            if (!lock.held) continue;
            const auto slot = parse_number<int>(lock.name.substr(lock.name.rfind(':') + 1));
            details.slots[slot.value_or(0)] = lock.holders.front();
        } else if (lock.readers > 0) {
            if (lock.seen.holder == token || (lock.held && token == seen.holder))
                details.readers = std::move(lock.holders);
        } else if (!lock.shared && lock.seen.holder == token) {
            details.holder = std::move(lock.holders.front());
        }
    }
}

/// For nodes that only the service can ask, and for a lock that was released meanwhile.
std::optional<LockHolder> inspected_holder(const Inspection& seen) {
    if (!Token::parse(seen.holder)) return std::nullopt;
    if (seen.held_for) return LockHolder{seen.held_by, {*seen.held_for, seen.held_for}};
    const Nanos wall = std::chrono::system_clock::now().time_since_epoch();
    LockHolder holder;
    for (const NodeInspection& node : seen.nodes) {
        const Age age = Age::of_counter(node.fence, wall);
        if (node.token == seen.holder && age.most > holder.age.most) holder.age = age;
    }
    return holder;
}

std::string counted(std::int64_t count, const char* noun) {
    return std::to_string(count) + " " + noun + (count == 1 ? "" : "s");
}

std::string name_cell(const std::string& who) { return who.empty() ? std::string(kNoLabel) : who; }

std::vector<std::string> holder_row(const LockHolder& holder) {
    return {holder_text(holder), age_text(holder.age),
            holder.remaining ? rough_duration(*holder.remaining) : "no TTL"};
}

std::string holders_table(const LockDetails& details) {
    std::vector<std::vector<std::string>> rows;
    rows.reserve(details.readers.size() + details.slots.size());
    for (const LockHolder& reader : details.readers) rows.push_back(holder_row(reader));
    for (const auto& [slot, holder] : details.slots) {
        rows.push_back(holder_row(holder));
        rows.back().insert(rows.back().begin(), std::to_string(slot));
    }
    if (rows.empty()) return "";
    using Row = std::vector<std::string>;
    rows.insert(rows.begin(), details.slots.empty()
                                  ? Row{"READER", "HELD FOR", "TIME LEFT"}
                                  : Row{"SLOT", "HOLDER", "HELD FOR", "TIME LEFT"});
    return std::string("\n").append(table_text(rows));
}

std::string line_table(const LockDetails& details, int clients) {
    if (!details.waiters) {
        if (clients == 0) return "";
        return counted(clients, "client") + (clients == 1 ? " waits\n" : " wait\n");
    }
    if (details.waiters->empty()) return "";
    std::vector<std::vector<std::string>> rows{{"#", "WAITER", "WANTS", "CALLS", "WAITING FOR"}};
    for (const LockWaiter& waiter : *details.waiters) {
        rows.push_back({std::to_string(rows.size()), name_cell(waiter.who),
                        waiter.wants_slots    ? counted(waiter.permits, "slot")
                        : waiter.permits == 0 ? "to read"
                                              : "the lock",
                        std::to_string(waiter.calls), rough_duration(waiter.waited)});
    }
    const std::int64_t calls = calls_of(*details.waiters);
    std::string text = "\n";
    text += counted(calls, "call") + " of " + counted(std::ssize(*details.waiters), "client");
    return text.append(calls == 1 ? " waits:\n" : " wait:\n").append(table_text(rows));
}

bool lacks_a_label(const LockDetails& details) {
    const auto unnamed = [](const auto& each) { return each.who.empty(); };
    return (details.holder && unnamed(*details.holder)) ||
           std::ranges::any_of(details.readers, unnamed) ||
           std::ranges::any_of(details.slots, [&](auto& each) { return unnamed(each.second); }) ||
           (details.waiters && std::ranges::any_of(*details.waiters, unnamed));
}

/// How long it may take until the holders that have only just come show their names.
Nanos time_to_names(const LockDetails& details) {
    static constexpr Nanos kTimerMayLag = std::chrono::milliseconds(300);
    Nanos longest{0};
    const auto consider = [&longest](const LockHolder& each) {
        if (!each.who.empty() || !each.age.most || each.kind == detail::HolderKind::kept) return;
        const Nanos left = detail::kNamedAfter + kTimerMayLag - *each.age.most;
        if (each.remaining > left) longest = std::max(longest, left);
    };
    if (details.holder) consider(*details.holder);
    for (const LockHolder& each : details.readers) consider(each);
    for (const auto& [slot, each] : details.slots) consider(each);
    return longest;
}

}  // namespace

LockDetails read_details(const Context& context, const std::string& resource,
                         const Inspection& seen, int slots, const std::string& token) {
    LockDetails details;
    if ((seen.waiting > 0 || seen.slots_in_use > 0 || seen.votes > 0) && seen.check()) {
        std::vector<std::string> names;
        for (int slot = 0; seen.slots_in_use && slot < slots; ++slot) {
            names.push_back(detail::slot_name(resource, slot));
        }
        if (names.empty()) names.push_back(resource);
        Context quiet = context;  // The warnings about the settings were shown already.
        quiet.print_error = [](const std::string&) {};
        if (auto settings = quiet.settings()) {
            read_from_servers(*std::move(settings), seen, std::move(names), token, details);
        }
    }
    if (!details.waiters && seen.waiting == 0) details.waiters.emplace();
    if (!details.holder && details.readers.empty() && token == seen.holder)
        details.holder = inspected_holder(seen);
    return details;
}

void await_names(const Context& context, const std::string& resource, const Inspection& seen,
                 int slots, LockDetails& details) {
    const Nanos time = time_to_names(details);
    if (time == Nanos{0}) return;
    std::this_thread::sleep_for(time);
    LockDetails later = read_details(context, resource, seen, slots, seen.holder);
    // The rest of the output is about the earlier look.
    if (later.readers.size() == details.readers.size() &&
        later.slots.size() == details.slots.size())
        details = std::move(later);
}

void put_details(ordered_json& object, const LockDetails& details) {
    if (details.holder) {
        if (!details.holder->who.empty()) object["held_by"] = details.holder->who;
        put_label(object, details.holder->who);
        put_kind(object, *details.holder);
        put_age(object, details.holder->age);
    }
    for (const LockHolder& each : details.readers) object["readers"].push_back(holder_json(each));
    for (const auto& [slot, holder] : details.slots) {
        object["slots"].push_back({{"slot", slot}});
        object["slots"].back().update(holder_json(holder));
    }
    if (details.waiters) put_waiters(object, *details.waiters);
}

std::string details_text(const LockDetails& details, int clients) {
    std::string text = holders_table(details) + line_table(details, clients);
    if (lacks_a_label(details)) text.append("\n").append(kLabelAdvice).append("\n");
    if (text.starts_with('\n')) text += '\n';
    return text;
}

}  // namespace quorumlock::cli
