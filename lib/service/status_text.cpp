// How the results of inspect() and nodes() print.
#include <algorithm>
#include <format>
#include <string>

#include <quorumlock/inspection.h>
#include <quorumlock/status.h>
#include <quorumlock/token.h>

#include "lib/base/text.h"

namespace quorumlock {

namespace {

std::string time_left_text(const std::optional<Nanos>& remaining) {
    return remaining ? short_duration(*remaining) + " left" : "no expiry";
}

std::string holder_summary(const Inspection& seen) {
    const auto servers = std::ssize(seen.nodes);
    const auto silent = std::ranges::count(seen.nodes, false, &NodeInspection::answered);
    if (seen.slots_in_use && seen.check())
        return std::format("slots in use: {}", *seen.slots_in_use);
    if (seen.holder.empty()) {
        // The servers that did not reply may complete a holder's majority.
        if (seen.check() && seen.votes + silent <= servers / 2) return "not held";
        return std::format("unknown: {} of {} servers replied", servers - silent, servers);
    }
    std::string text = "held";
    if (seen.holder == kReaders.view()) {
        text += " by readers";
    } else if (!seen.held_by.empty()) {
        text += " by " + printable(seen.held_by);
    }
    return text + ", " + time_left_text(seen.remaining);
}

}  // namespace

std::string format_as(const NodeInspection& node) {
    if (!node.answered) return printable(node.node + ": no reply: " + node.cause);
    return printable(node.node) +
           (node.present ? ": held, " + time_left_text(node.remaining) : ": free");
}

std::string format_as(const Inspection& inspection) {
    std::string text = holder_summary(inspection);
    if (inspection.waiting > 0) text += std::format(", {} waiting", *inspection.waiting);
    for (const NodeInspection& node : inspection.nodes) {
        if (inspection.slots_in_use && node.answered) continue;  // A semaphore has no one holder.
        text += "\n  " + format_as(node);
        if (node.present && !inspection.holder.empty() && node.token != inspection.holder)
            text += ", with another token";
    }
    return text;
}

std::string format_as(const NodeInfo& info) {
    std::string text = info.node + (info.ready ? ": ready, " : ": not ready, ") + info.kind;
    if (!info.version.empty()) text += " " + info.version;
    if (info.round_trip) text += ", round trip " + short_duration(*info.round_trip);
    if (!info.cause.empty()) text += ": " + info.cause;
    return printable(std::move(text));
}

}  // namespace quorumlock
