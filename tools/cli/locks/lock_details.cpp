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
#include "tools/cli/servers/lock_reading.h"

namespace quorumlock::cli {

/// Reads from all nodes on connections of its own.
class DetailsReader {
  public:
    DetailsReader(const Context& context, nodes::WantedLock wanted) : wanted_(std::move(wanted)) {
        Context quiet = context;  // The warnings about the settings were shown already.
        quiet.print_error = [](const std::string&) {};
        const auto settings = quiet.settings();
        if (!settings || !loop_.open()) return;
        options_.time_limit = settings->service.connect_timeout;
        options_.client_name = settings->service.client_name;
        options_.prefix = settings->service.prefix;
        options_.nodes = settings->nodes.size();
        options_.as_client = true;
        readings_.emplace(settings->nodes, wanted_, options_, found_, loop_.env());
    }

    /// `is_enough` may depend on another thread, so it is polled.
    void read_until(std::function<bool()> is_enough) {
        if (count() == 0 || is_enough()) return;
        is_enough_ = std::move(is_enough);
        loop_.env().arm(timer_, loop_.env().now());
        loop_.run_again();
    }

    /// Since the first node had all of its replies.
    Nanos age() { return first_done_ ? loop_.env().now() - *first_done_ : Nanos{0}; }

    void fill_in(const Inspection& seen, const std::string& token, LockDetails& details) {
        if (count() != seen.nodes.size()) return;
        // A server that did not answer would cost the time limit again.
        read_until([&] {
            for (std::size_t i = 0; i < count(); ++i) {
                if (seen.nodes[i].answered && !readings_->done(i)) return false;
            }
            return true;
        });
        const Nanos wall = loop_.env().wall_now();
        const std::string& name = wanted_.name;
        details.waiters =
            waiters_of(found_, seen.slots_in_use ? detail::slot_name(name, 0) : name, wall);
        for (HeldLock& lock : held_locks(found_, loop_.env().now(), wall, {.minorities = true})) {
            if (seen.slots_in_use) {
                if (!lock.held || lock.name == name) continue;
                const auto slot = parse_number<int>(lock.name.substr(lock.name.rfind(':') + 1));
                details.slots[slot.value_or(0)] = lock.holders.front();
            } else if (lock.name != name) {
                continue;
            } else if (lock.readers > 0) {
                if (lock.seen.holder == token || (lock.held && token == seen.holder))
                    details.readers = std::move(lock.holders);
            } else if (!lock.shared && lock.seen.holder == token) {
                details.holder = std::move(lock.holders.front());
            }
        }
    }

  private:
    /// 0 if the nodes cannot be read.
    std::size_t count() const noexcept { return readings_ ? readings_->size() : 0; }

    void poll() {
        const Instant now = loop_.env().now();
        for (std::size_t i = 0; i < count() && !first_done_; ++i) {
            if (readings_->done(i)) first_done_ = now;
        }
        if (is_enough_()) return loop_.end();
        loop_.env().arm(timer_, now + std::chrono::milliseconds(1));
    }

    const nodes::WantedLock wanted_;
    nodes::LockSearchOptions options_;
    nodes::FoundLocks found_;
    OwnLoop loop_;
    std::optional<nodes::LockReadings> readings_;
    std::function<bool()> is_enough_;
    std::optional<Instant> first_done_;
    env::TimerOf<&DetailsReader::poll> timer_{*this};
};

namespace {

using nlohmann::ordered_json;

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

bool has_details(const Inspection& seen) {
    return (seen.waiting > 0 || seen.slots_in_use > 0 || seen.votes > 0) && seen.check();
}

/// Adds what only the inspection knows. That may be the name of a holder that had none yet when the
/// details were read.
LockDetails completed(LockDetails details, const Inspection& seen, const std::string& token) {
    if (!details.waiters && seen.waiting == 0) details.waiters.emplace();
    const bool lacks_holder = !details.holder || (details.holder->who.empty() && seen.held_for);
    if (lacks_holder && details.readers.empty() && token == seen.holder)
        details.holder = inspected_holder(seen);
    return details;
}

}  // namespace

LockDetails read_details(const Context& context, const std::string& resource,
                         const Inspection& seen, int slots, const std::string& token) {
    LockDetails details;
    if (has_details(seen)) {
        const bool is_lock = !seen.slots_in_use;
        DetailsReader(context, {resource, is_lock, is_lock ? 0 : slots})
            .fill_in(seen, token, details);
    }
    return completed(std::move(details), seen, token);
}

EarlyDetails::EarlyDetails(const Context& context, const std::string& resource, int slots)
    : context_(context),
      resource_(resource),
      slots_(slots > 0 ? slots : detail::kMaxSlots),
      reader_(std::make_unique<DetailsReader>(context,
                                              nodes::WantedLock{resource, slots == 0, slots_})) {}

EarlyDetails::~EarlyDetails() = default;

void EarlyDetails::read_until(const std::function<bool()>& is_inspected) {
    reader_->read_until(is_inspected);
}

LockDetails EarlyDetails::finish(const Inspection& seen) {
    // The inspection may have waited for a silent server, or for a new one.
    if (reader_->age() > std::chrono::seconds(1))
        return read_details(context_, resource_, seen, slots_, seen.holder);
    LockDetails details;
    if (has_details(seen)) reader_->fill_in(seen, seen.holder, details);
    return completed(std::move(details), seen, seen.holder);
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
