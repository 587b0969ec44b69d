// inspect and leader: show a lock without changing anything.
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <array>
#include <chrono>
#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/jobs.h>
#include <quorumlock/token.h>

#include "lib/base/text.h"
#include "lib/service/slot_name.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/number_option.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"
#include "tools/cli/jobs/job_text.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;

void put_remaining(ordered_json& object, const std::optional<Nanos>& remaining) {
    if (remaining) {
        object["remaining_ms"] = in_milliseconds(*remaining);
    } else {
        object["remaining_ms"] = nullptr;  // The key never expires.
    }
}

ordered_json describe(const NodeInspection& node) {
    ordered_json object{{"node", node.node}, {"answered", node.answered}};
    if (!node.answered) {
        object["cause"] = one_line(node.cause);
        return object;
    }
    object["present"] = node.present;
    if (node.present) {
        put_bytes(object, "token", node.token);
        put_remaining(object, node.remaining);
    }
    if (node.fence != 0) object["fence"] = node.fence;
    if (!node.cause.empty()) object["cause"] = one_line(node.cause);
    return object;
}

ordered_json describe(const std::string& resource, const Inspection& seen) {
    ordered_json object;
    put_bytes(object, "resource", resource);
    object["held"] = !seen.holder.empty();
    if (!seen.holder.empty()) {
        put_bytes(object, "holder", seen.holder);
        put_remaining(object, seen.remaining);
    }
    if (seen.held_for) {
        object["held_by"] = seen.held_by;
        object["held_for_ms"] = in_milliseconds(*seen.held_for);
    }
    object["votes"] = seen.votes;
    if (seen.waiting) object["waiting"] = *seen.waiting;
    if (seen.slots_in_use) object["slots_in_use"] = *seen.slots_in_use;
    for (const NodeInspection& node : seen.nodes) object["nodes"].push_back(describe(node));
    return object;
}

std::string summary(const std::string& resource, const Inspection& seen) {
    const std::string name = one_line(resource);
    if (seen.slots_in_use) {
        std::string places = detail::slot_name(name, 0);
        places.back() = '*';
        return name + " has " + std::to_string(*seen.slots_in_use) +
               (seen.slots_in_use == 1 ? " slot" : " slots") +
               " in use (their holders: quorumlock list '" + places + "')";
    }
    if (seen.votes == 0) return "nobody holds " + name;
    if (seen.holder.empty()) return "nobody holds " + name + " on a majority of the servers";
    const std::string holder = seen.held_for ? " by " + seen.held_by + ", for " +
                                                   rough_duration(*seen.held_for) + " so far"
                               : seen.holder == kReaders.view() ? " by readers"
                                                                : "";
    return name + " is held" + holder + "\n" + std::to_string(seen.votes) + " of " +
           std::to_string(seen.nodes.size()) + " servers have the lock, " +
           (seen.remaining ? "for " + rough_duration(*seen.remaining) + " more unless it is renewed"
                           : "without a TTL");
}

std::string waiters_line(const Inspection& seen) {
    const int count = seen.waiting.value_or(0);
    if (count == 0) return "";
    return std::to_string(count) + (count == 1 ? " client waits\n" : " clients wait\n");
}

std::vector<std::string> row_of(const NodeInspection& node, const std::string& holder) {
    std::string state = "no reply", left = "-";
    if (node.answered) state = node.present ? "held" : "free";
    if (node.present) left = node.remaining ? rough_duration(*node.remaining) : "no TTL";
    if (node.present && !holder.empty() && node.token != holder) state = "held by another";
    return {one_line(node.node), state, left, node.fence != 0 ? std::to_string(node.fence) : "-",
            one_line(node.cause)};
}

std::string table_of(const Inspection& seen) {
    std::vector<std::vector<std::string>> rows{
        {"NODE", "STATE", "TIME LEFT", "LAST FENCING TOKEN", "CAUSE"}};
    for (const NodeInspection& node : seen.nodes) rows.push_back(row_of(node, seen.holder));
    return table_text(rows);
}

Result<LockService> open_for(const Context& context, const std::string& resource) {
    auto checked = check_resource(resource);
    if (!checked) return std::move(checked).error();
    return context.open();
}

/// Without `slots`, it shows the semaphore of this name if only that is in use.
Result<Inspection> look(LockService& service, const std::string& resource, int slots) {
    if (slots > 0) return service.inspect_slots(resource, slots).get();
    auto lock = service.inspect(resource).get();
    if (!lock || lock->votes > 0 || !lock->check()) return lock;
    auto semaphore = service.inspect_slots(resource, detail::kMaxSlots).get();
    return semaphore && semaphore->slots_in_use > 0 ? std::move(semaphore) : std::move(lock);
}

int run_inspect(const Context& context, const std::string& resource, int slots) {
    auto service = open_for(context, resource);
    if (!service) return context.fail("inspect", service.error());
    std::optional<RunRecord> run;
    // Ignore errors: not every user may read it, and not every kind of node has it.
    auto history = job_history(*service, resource).get();
    if (history && !history->runs.empty()) run = std::move(history->runs.front());
    auto seen = look(*service, resource, slots);
    if (!seen) return context.fail("inspect", seen.error());
    const auto enough = seen->check();
    ordered_json object = describe(resource, *seen);
    if (run) object["last_run"] = run_json(*run);
    const std::string text = (enough ? summary(resource, *seen) + "\n" : "") + waiters_line(*seen) +
                             (run ? "last run: " + run_text(*run) + "\n" : "") +
                             (seen->slots_in_use ? "" : table_of(*seen));
    if (!(context.json ? print_json(object) : print_text(text))) {
        return context.not_written("inspect");
    }
    return enough ? kOk : context.fail("inspect", enough.error(), true);
}

std::string local_time(std::time_t time) {
    std::tm parts{};
    std::array<char, 32> text{};
    (void)::localtime_r(&time, &parts);
    return {text.data(), std::strftime(text.data(), text.size(), "%F %T", &parts)};
}

int run_leader(const Context& context, const std::string& name) {
    auto service = open_for(context, name);
    if (!service) return context.fail("leader", service.error());
    auto seen = service->inspect(name).get();
    if (!seen) return context.fail("leader", seen.error());
    if (auto enough = seen->check(); !enough) return context.fail("leader", enough.error());
    const bool led = Token::parse(seen->holder).has_value();  // and not another program's data
    ordered_json object;
    put_bytes(object, "name", name);
    object["led"] = led;
    std::string text = led ? "the leader of " + one_line(name) +
                                 " gives no name (in C++, set ServiceOptions::label)"
                           : "nobody leads " + one_line(name);
    if (seen->held_for) {
        const auto since = std::chrono::floor<std::chrono::seconds>(
            std::chrono::system_clock::now() -
            std::chrono::duration_cast<std::chrono::system_clock::duration>(*seen->held_for));
        const std::time_t time = std::chrono::system_clock::to_time_t(since);
        object["leader"] = seen->held_by;
        object["since"] = time;
        text = seen->held_by + " leads " + one_line(name) + " since " + local_time(time);
    }
    if (!(context.json ? print_json(object) : print_text(text + "\n"))) {
        return context.not_written("leader");
    }
    return led ? kOk : kNotHeld;
}

}  // namespace

void add_inspect(CLI::App& app, Context& context) {
    auto resource = std::make_shared<std::string>();
    CLI::App* verb = app.add_subcommand("inspect", "Show whether a lock is held, on each node");
    verb->add_option("RESOURCE", *resource, "the lock's name")->required();
    auto slots = std::make_shared<int>(0);
    verb->add_option("--slots", *slots,
                     "show the semaphore with N slots [all slots, if only the semaphore is in use]")
        ->type_name("N")
        ->transform(decimal_within(1, detail::kMaxSlots));
    verb->footer(
        "Prints a table, or one JSON object with --json:\n"
        "{\"resource\", \"held\", \"holder\", \"remaining_ms\", \"held_by\", \"held_for_ms\",\n"
        "\"votes\", \"waiting\", \"nodes\"}; of a job with --once-per also \"last_run\", and of a\n"
        "semaphore \"slots_in_use\". \"waiting\" counts the clients in its line.\n"
        "\"remaining_ms\" is null if the lock never expires. A node's \"fence\" is its fencing\n"
        "counter: the next holder gets a larger fencing token.\n"
        "What is not UTF-8 is printed as base64 in \"resource_base64\", \"holder_base64\" or\n"
        "\"token_base64\".\n"
        "Exit code 69: fewer nodes than a quorum answered.");
    set_action(*verb, context,
               [&context, resource, slots] { return run_inspect(context, *resource, *slots); });
}

void add_leader(CLI::App& app, Context& context) {
    auto name = std::make_shared<std::string>();
    CLI::App* verb = app.add_subcommand("leader", "Show who leads, and since when; see lead");
    verb->add_option("NAME", *name, "as given to lead")->required();
    verb->footer(
        "With --json: {\"name\", \"led\", \"leader\", \"since\"}; \"since\" is in seconds since "
        "1970.\n"
        "Exit code 1: nobody leads. 69: fewer nodes than a quorum answered.");
    set_action(*verb, context, [&context, name] { return run_leader(context, *name); });
}

}  // namespace quorumlock::cli
