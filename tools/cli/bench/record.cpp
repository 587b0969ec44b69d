#include "tools/cli/bench/record.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include <nlohmann/json.hpp>

#include "lib/base/cause_parts.h"
#include "lib/base/text.h"
#include "tools/cli/bench/run_error.h"
#include "tools/cli/bench/thresholds.h"

namespace quorumlock::cli {

namespace {

using nlohmann::json;

json slices_json(const Timeline::Slices& slices) {
    json all = json::array();
    for (const auto& [begin, latencies] : slices) {
        const std::string& text = latencies.buckets;
        all.push_back({begin, latencies.min, latencies.max,
                       json::binary(std::vector<std::uint8_t>(text.begin(), text.end()))});
    }
    return all;
}

Timeline::Slices slices_of(const json& all) {
    Timeline::Slices slices;
    for (const json& slice : all) {
        const auto& buckets = slice[3].get_binary();
        slices[slice[0]] = {slice[1], slice[2], std::string(buckets.begin(), buckets.end())};
    }
    return slices;
}

json cycles_json(BenchRecord& record) {
    return {{"began", record.began},
            {"cycle", slices_json(record.cycle.slices())},
            {"acquire", slices_json(record.acquire.slices())},
            {"release", slices_json(record.release.slices())},
            {"failed", slices_json(record.failed.slices())}};
}

BenchRecord cycles_of(const json& all) {
    BenchRecord record;
    record.began = all["began"];
    record.cycle.merge(slices_of(all["cycle"]));
    record.acquire.merge(slices_of(all["acquire"]));
    record.release.merge(slices_of(all["release"]));
    record.failed.merge(slices_of(all["failed"]));
    return record;
}

Timeline& timeline_for(ServerRecord& server, const Cause& cause) {
    const std::string sort = sort_of(cause.kind, reply_in(cause.parts));
    for (Failures& each : server.causes) {
        if (sort_of(each.cause.kind, reply_in(each.cause.parts)) == sort) return each.when;
    }
    return server.causes.emplace_back(Failures{cause}).when;
}

void count_in(std::vector<CycleErrors>& all, const CycleErrors& more) {
    for (CycleErrors& each : all) {
        if (each.acquired != more.acquired || each.first.sort != more.first.sort) continue;
        each.count += more.count;
        return;
    }
    all.push_back(more);
}

json error_to_json(const RunError& error) { return {error.text, error.needs_a_person, error.sort}; }

RunError error_from_json(const json& all) { return {all[0], all[1], all[2]}; }

json cause_to_json(const Cause& cause) { return {cause.kind, cause.text, reply_in(cause.parts)}; }

Cause cause_from_json(const json& all) {
    return CauseParts{.kind = all[0], .what = all[1], .reply = all[2]}.cause();
}

json server_to_json(const ServerRecord& server) {
    json absences = json::array();
    for (const Absence& each : server.absences) {
        absences.push_back({each.from, each.until, each.state, cause_to_json(each.cause)});
    }
    json causes = json::array();
    for (const Failures& each : server.causes)
        causes.push_back({cause_to_json(each.cause), slices_json(each.when.slices())});
    json shards = json::array();
    for (const ServerRecord& shard : server.shards) shards.push_back(server_to_json(shard));
    return {server.name,
            server.kind,
            server.version,
            server.unanswered,
            slices_json(server.answers.slices()),
            slices_json(server.failures.slices()),
            std::move(causes),
            std::move(absences),
            std::move(shards)};
}

ServerRecord server_from_json(const json& all) {
    ServerRecord server{all[0], all[1], all[2], {}, all[3]};
    server.answers.merge(slices_of(all[4]));
    server.failures.merge(slices_of(all[5]));
    for (const json& each : all[6])
        timeline_for(server, cause_from_json(each[0])).merge(slices_of(each[1]));
    for (const json& each : all[7]) {
        server.absences.push_back({each[0], each[1], each[2], cause_from_json(each[3])});
    }
    for (const json& each : all[8]) server.shards.push_back(server_from_json(each));
    return server;
}

}  // namespace

std::string sort_of(CauseClass kind, std::string_view reply) {
    std::string sort = std::to_string(static_cast<int>(kind));
    // One class covers several of the server's error codes, such as LOADING and CLUSTERDOWN.
    for (const std::string_view word : split(reply, ' ')) {
        if (word.size() > 2 && word.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ") == word.npos)
            return sort.append(word);
    }
    return sort;
}

void ServerRecord::add_failure(std::int64_t at, const Cause& cause) {
    ++unanswered;
    failures.add(at, 0);
    timeline_for(*this, cause).add(at, 0);
}

void ServerRecord::merge(const ServerRecord& other) {
    answers.merge(other.answers.slices());
    failures.merge(other.failures.slices());
    unanswered += other.unanswered;
    for (const Failures& each : other.causes)
        timeline_for(*this, each.cause).merge(each.when.slices());
    absences.insert(absences.end(), other.absences.begin(), other.absences.end());
    for (const ServerRecord& each : other.shards) shard(each.name).merge(each);
}

ServerRecord& ServerRecord::shard(const std::string& its_name) {
    const auto at = std::ranges::lower_bound(shards, its_name, {}, &ServerRecord::name);
    if (at != shards.end() && at->name == its_name) return *at;
    return *shards.insert(at, {its_name, "shard", "", {}});
}

void BenchRecord::add(const CycleTimes& times, bool well, BenchRole role) {
    add(times, well);
    if (roles.empty()) return;
    BenchRecord& of_role = roles.at(static_cast<std::size_t>(role));
    of_role.began = began;
    of_role.add(times, well);
}

void BenchRecord::add_failure(const CycleTimes& times) {
    constexpr std::int64_t kAlike = 1'000'000;
    if (times.error) count_in(cycle_errors, {run_error(*times.error), times.acquired, 1});
    if (!unsettled.empty()) {
        auto& [last, count] = unsettled.back();
        if (last.acquired == times.acquired && std::abs(times.started - last.started) < kAlike &&
            times.ended - last.ended < kAlike) {
            ++count;
            return;
        }
    }
    unsettled.emplace_back(times, 1).first.error.reset();  // A long outage has many entries.
}

CycleErrors BenchRecord::most_frequent_error() const {
    if (cycle_errors.empty()) return {};
    return *std::ranges::max_element(cycle_errors, {}, &CycleErrors::count);
}

void BenchRecord::settle(std::int64_t now) {
    for (; !unsettled.empty() && unsettled.front().first.ended <= now; unsettled.pop_front()) {
        const auto& [times, count] = unsettled.front();
        const std::int64_t took = (times.acquired ? times.ended : now) - times.started;
        failed.add(times.ended - began, took, count);
        if (!times.acquired) acquire.add(now - began, took, count);
    }
}

LatencyHistogram BenchRecord::all_cycles() const {
    LatencyHistogram all = cycle.total();
    all.merge(failed.total());
    return all;
}

double BenchRecord::throughput(double seconds) const {
    return seconds > 0 ? static_cast<double>(cycle.total().count()) / seconds : 0;
}

double BenchRecord::rate_reached(std::int64_t elapsed) const {
    const LatencyHistogram all = all_cycles();
    const double planned = static_cast<double>(all.count()) / pace.rate;
    const auto needed = static_cast<double>(elapsed - static_cast<std::int64_t>(all.min()));
    return throughput(std::max(planned, needed / 1e9));
}

bool BenchRecord::started_late() const {
    const double planned = static_cast<double>(all_cycles().count()) / pace.rate * 1e9;
    return pace.late >= kByChance && static_cast<double>(pace.late) >= kShareWorthSaying * planned;
}

void BenchRecord::merge(BenchRecord& other) {
    error.keep_worse(other.error);
    for (const CycleErrors& each : other.cycle_errors) count_in(cycle_errors, each);
    // A CPU limit pauses all processes at once, so a sum would count each pause several times.
    if (other.paused > paused) {
        paused = other.paused;
        pauses = other.pauses;
    }
    if (began == 0) began = other.began;
    cycle.merge(other.cycle.slices());
    acquire.merge(other.acquire.slices());
    release.merge(other.release.slices());
    failed.merge(other.failed.slices());
    roles.resize(std::max(roles.size(), other.roles.size()));
    for (std::size_t i = 0; i < other.roles.size(); ++i) roles[i].merge(other.roles[i]);
    if (servers.empty()) {
        servers = std::move(other.servers);
        return;
    }
    for (std::size_t i = 0; i < std::min(servers.size(), other.servers.size()); ++i) {
        servers[i].merge(other.servers[i]);
    }
}

std::string BenchRecord::to_bytes() {
    json all = cycles_json(*this);
    all["roles"] = json::array();
    for (BenchRecord& role : roles) all["roles"].push_back(cycles_json(role));
    all["servers"] = json::array();
    for (const ServerRecord& server : servers) all["servers"].push_back(server_to_json(server));
    all["error"] = error_to_json(error);
    all["cycle_errors"] = json::array();
    for (const CycleErrors& each : cycle_errors)
        all["cycle_errors"].push_back({error_to_json(each.first), each.acquired, each.count});
    all["pauses"] = slices_json(pauses.slices());
    all["paused"] = paused;
    std::string bytes;
    json::to_msgpack(all, bytes);
    return bytes;
}

BenchRecord BenchRecord::from_bytes(const std::string& bytes) {
    const json all = json::from_msgpack(bytes);
    BenchRecord record = cycles_of(all);
    for (const json& role : all["roles"]) record.roles.push_back(cycles_of(role));
    for (const json& each : all["servers"]) record.servers.push_back(server_from_json(each));
    record.error = error_from_json(all["error"]);
    for (const json& each : all["cycle_errors"])
        record.cycle_errors.push_back({error_from_json(each[0]), each[1], each[2]});
    record.pauses.merge(slices_of(all["pauses"]));
    record.paused = all["paused"];
    return record;
}

}  // namespace quorumlock::cli
