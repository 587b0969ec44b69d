// A latency as people read it.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>

namespace quorumlock::cli {

/// Two digits and a unit: "85 us", "1.2 ms".
inline std::string latency_text(std::uint64_t nanos) {
    double value = static_cast<double>(nanos) / 1e3;
    const char* unit = "us";
    if (value >= 999.5e3) {
        value /= 1e6;
        unit = "s";
    } else if (value >= 999.5) {
        value /= 1e3;
        unit = "ms";
    }
    char text[32];
    std::snprintf(text, sizeof text, value < 9.95 ? "%.1f %s" : "%.0f %s", value, unit);
    return text;
}

}  // namespace quorumlock::cli
