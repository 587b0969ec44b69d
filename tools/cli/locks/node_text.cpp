#include "tools/cli/locks/node_text.h"

#include <chrono>
#include <cmath>
#include <cstdio>
#include <format>
#include <optional>

#include <nlohmann/json.hpp>

#include "lib/base/cause_parts.h"
#include "tools/cli/common/output.h"
#include "tools/cli/servers/diagnosis.h"
#include "tools/cli/servers/redis_facts.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;

/// How far its clock is ahead of this machine's, if that is worth mentioning.
std::optional<Nanos> clock_off(const NodeInfo& info) {
    constexpr Nanos kWorthSaying = std::chrono::seconds(1);
    if (!info.clock_ahead) return std::nullopt;
    const Nanos off = *info.clock_ahead;
    if (off <= kWorthSaying && off >= -kWorthSaying) return std::nullopt;
    return off;
}

double in_seconds(Nanos time) { return std::chrono::duration<double>(time).count(); }

/// For a sidecar, its application.
std::string role_of(const NodeInfo& info) {
    if (!info.app_id.empty()) return "app-id " + one_line(info.app_id);
    return or_dash(info.role);
}

/// The cause, and the clock if it is off. The cause already has the time left of a quarantine.
std::string cause_of(const NodeInfo& info) {
    std::string cause = one_line(info.cause);
    const Cause its{CauseClass::none, info.cause, info.parts};
    if (info.kind == "redis" && failure_of(its) == FailureCode::refused && !its.parts->is_list)
        cause += std::format(" ({})", facts_and_advice(its, Nanos{0}).second);
    if (const auto off = clock_off(info)) {
        char text[64];
        std::snprintf(text, sizeof text, "its clock is %.1f s %s", std::abs(in_seconds(*off)),
                      *off > Nanos{0} ? "ahead" : "behind");
        if (!cause.empty()) cause += "; ";
        cause += text;
    }
    return cause;
}

}  // namespace

ordered_json node_json(const NodeInfo& info) {
    ordered_json object{{"node", info.node}, {"kind", info.kind}, {"ready", info.ready}};
    if (!info.cause.empty()) object["cause"] = one_line(info.cause);
    if (!info.version.empty()) object["version"] = info.version;
    if (!info.role.empty()) object["role"] = info.role;
    if (!info.run_id.empty()) object["run_id"] = info.run_id;
    if (!info.app_id.empty()) object["app_id"] = info.app_id;
    object["round_trip_ms"] = in_milliseconds(info.round_trip.value_or(Nanos{0}));
    object["backlog"] = info.backlog;
    object["owed_undos"] = info.pending_undos;
    if (info.commands) object["commands"] = *info.commands;
    if (info.quarantined > Nanos{0}) object["guarded_ms"] = in_milliseconds(info.quarantined);
    if (const auto off = clock_off(info)) object["clock_ahead_ms"] = in_milliseconds(*off);
    return object;
}

std::vector<std::string> node_columns() {
    return {"NODE", "KIND", "STATE", "VERSION", "ROLE", "ROUND TRIP", "CAUSE"};
}

std::vector<std::string> node_row(const NodeInfo& info) {
    char round_trip[32] = "-";
    if (info.round_trip) {
        std::snprintf(round_trip, sizeof round_trip, "%.3f ms", in_milliseconds(*info.round_trip));
    }
    return {one_line(info.node),   info.kind,     info.ready ? "ready" : "not ready",
            or_dash(info.version), role_of(info), round_trip,
            cause_of(info)};
}

}  // namespace quorumlock::cli
