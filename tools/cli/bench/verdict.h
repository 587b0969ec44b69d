// Says in words what a run means. The text, the JSON and the report all show this result.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/cli/bench/outages.h"
#include "tools/cli/bench/record.h"
#include "tools/cli/bench/server_verdict.h"

namespace quorumlock::cli {

struct RunVerdict {
    std::string kind;  ///< One of the words that docs/reference/json.md lists.
    std::string text;  ///< A sentence without its full stop.
};

struct Conclusion {
    std::string headline;                ///< The first verdict, or else the figures.
    std::vector<RunVerdict> verdicts;    ///< The most important one is first.
    std::vector<ServerVerdict> servers;  ///< In the order of the record's.
    std::vector<Outage> outages;
    std::int64_t warmup_outage = 0;  ///< The total length of those before the counting began.
};

/// Depends on nothing but the record.
Conclusion conclude(const BenchRecord& record);

/// "once, for 1.0 s" or "3 times, for 180 ms in all, max 61 ms". There must be a pause.
std::string pauses_text(const BenchRecord& record);

}  // namespace quorumlock::cli
