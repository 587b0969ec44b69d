// Writes spans and metrics as OTLP JSON, and interprets the receiver's reply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <quorumlock/telemetry/tracing.h>

#include "lib/env/env.h"
#include "lib/telemetry/figures.h"

namespace quorumlock::telemetry {

/// A span that waits to be sent.
struct FinishedSpan {
    std::string name;
    Nanos start{0}, end{0};
    std::vector<std::pair<std::string, std::variant<std::string, double, bool>>> attributes;
    bool ok = true;
    std::uint64_t trace_high = 0, trace_low = 0, id = 0;  ///< Neither the trace id nor id is 0.
};

FinishedSpan finished(const Span& span);

/// Describes the sender: "service.name" and so on.
using OtlpResource = std::map<std::string, std::string>;

/// The body of one export request. Bytes that are not UTF-8 are written as "\xNN".
std::string otlp_request(std::span<const FinishedSpan> spans, const OtlpResource& resource);
/// The same for metrics that were counted from `since` to `now`, both since 1970.
std::string otlp_request(const Figures& figures, Nanos since, Nanos now,
                         const OtlpResource& resource);

struct OtlpVerdict {
    enum class What : std::uint8_t {
        taken,    ///< All except `rejected`.
        again,    ///< Not now: send it again.
        refused,  ///< Don't send it again: refused for good, or perhaps taken.
    };
    What what = What::refused;
    std::size_t rejected = 0;
    std::string why;  ///< One printable line; empty if there is nothing to report.
    Nanos pause{0};   ///< The pause that the receiver asks for.
};

/// Removes the `secrets` from the receiver's text.
OtlpVerdict read_otlp_answer(const env::HttpAnswer& answer, std::span<const std::string> secrets);

}  // namespace quorumlock::telemetry
