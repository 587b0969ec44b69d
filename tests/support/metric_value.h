// Reads one number from the text that Prometheus would scrape.
#pragma once

#include <string>

#include <quorumlock/telemetry/prometheus.h>

namespace quorumlock::testing {

inline constexpr double kNoSeries = -1;

/// `series`: with its labels, and without "quorumlock_".
inline double metric_value(const PrometheusMetrics& metrics, const std::string& series) {
    const std::string text = metrics.text(), start = "\nquorumlock_" + series + " ";
    const auto at = text.find(start);
    return at == std::string::npos ? kNoSeries : std::stod(text.substr(at + start.size()));
}

}  // namespace quorumlock::testing
