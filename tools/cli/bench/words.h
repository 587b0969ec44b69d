// Numbers as the sentences of `bench` write them.
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "tools/cli/bench/latency_text.h"

namespace quorumlock::cli {

inline std::string span_text(std::int64_t nanos) {
    return latency_text(static_cast<std::uint64_t>(nanos));
}

/// "700", or for a low rate "0.2".
inline std::string rate_text(double rate) {
    char text[32];
    (void)std::snprintf(text, sizeof text, rate < 9.95 ? "%.2g" : "%.0f", rate);
    return text;
}

/// The same, with commas: "40,000".
inline std::string grouped_text(double number) {
    std::string text = rate_text(number);
    for (std::size_t at = text.size(); number >= 10 && at > 3;) text.insert(at -= 3, ",");
    return text;
}

/// "1 request" or "7 requests".
inline std::string count_text(std::uint64_t count, const char* noun) {
    return grouped_text(static_cast<double>(count)) + " " + noun + (count == 1 ? "" : "s");
}

/// "a, b and c"
inline std::string list_text(const std::vector<std::string>& names) {
    std::string text;
    for (std::size_t i = 0; i < names.size(); ++i) {
        text.append(i == 0 ? "" : i + 1 == names.size() ? " and " : ", ").append(names[i]);
    }
    return text;
}

/// Follows a count of `all` failures, and quotes the error that `count` of them had.
inline std::string reason_text(const std::string& error, std::uint64_t count, std::uint64_t all) {
    if (error.empty()) return "";
    if (count == all) return ": " + error;
    return ", " + grouped_text(static_cast<double>(count)) + " of them with this error: " + error;
}

inline std::string times_text(std::uint64_t count) {
    return count == 1 ? "once" : count_text(count, "time");
}

}  // namespace quorumlock::cli
