#include "lib/nodes/redis/record_text.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "lib/base/bounds.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/redis_scripts.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

namespace {

/// Clients write far less, so a larger value is not a record.
constexpr std::size_t kMaxRecordBytes = 65536;

std::string record_header(const ServerInfo& server) { return "server:" + server.run_id + ".\n"; }

std::string server_ms(Instant instant, const ServerClock& clock) {
    const auto ms = std::chrono::floor<std::chrono::milliseconds>(clock.to_server(instant));
    return std::to_string(std::max<std::int64_t>(ms.count(), 0));
}

}  // namespace

std::vector<RecordEntry> parse_record(std::string_view value, const ServerInfo& server,
                                      Nanos clock_base) {
    std::vector<RecordEntry> entries;
    if (value.size() > kMaxRecordBytes) return entries;
    if (!value.starts_with(record_header(server)) && !server.was_replica) return entries;
    for (const std::string_view line : split(cut(value, '\n').after, '\n')) {
        const Cut first = cut(line, ' '), second = cut(first.after, ' ');
        const auto since = parse_number<std::int64_t>(first.before);
        const auto until = parse_number<std::int64_t>(second.before);
        if (!since || !until || *since < 0 || *until < 0) continue;
        entries.push_back({std::string(second.after),
                           Instant(clamped<std::chrono::milliseconds>(*since) - clock_base),
                           Instant(clamped<std::chrono::milliseconds>(*until) - clock_base)});
    }
    return entries;
}

std::string record_command(std::string_view key, std::span<const RecordEntry> entries,
                           const ServerInfo& server, const ServerClock& clock, Instant now) {
    std::string lines;
    for (const RecordEntry& entry : entries) {
        lines += server_ms(entry.since, clock) + ' ' + server_ms(entry.until, clock) + ' ' +
                 entry.text + '\n';
    }
    return resp::command(
        {"EVAL", kRecordScript, "1", key, record_header(server), server_ms(now, clock), lines});
}

}  // namespace quorumlock::nodes
