#include "tools/cli/common/service_options.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string>

#include "lib/base/option_ranges.h"
#include "lib/service/settings.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {
namespace {

Result<void> duration(Nanos& into, std::string_view shown, std::string_view text, Bounds bounds) {
    auto value = parse_duration(shown, text, bounds);
    if (!value) return std::move(value).error();
    into = *value;
    return {};
}

template <option_ranges::TimeField Field>
Result<void> time_flag(ServiceOptions& o, std::string_view shown, std::string_view text) {
    constexpr option_ranges::Time kRange = option_ranges::of(Field);
    return duration(o.*Field, shown, text, {kRange.least, kRange.most, kRange.zero_is_automatic});
}

Result<void> drift_factor(ServiceOptions& o, std::string_view shown, std::string_view text) {
    auto value = parse_fraction(shown, text, 0.0, option_ranges::kMaxDriftPpm / 1e6);
    if (!value) return std::move(value).error();
    o.drift_factor = *value;
    return {};
}

Result<void> max_backlog(ServiceOptions& o, std::string_view shown, std::string_view text) {
    auto value = parse_integer(shown, text, option_ranges::kMinBacklog, option_ranges::kMaxBacklog);
    if (!value) return std::move(value).error();
    o.max_backlog = static_cast<std::size_t>(*value);
    return {};
}

Result<void> client_name(ServiceOptions& o, std::string_view shown, std::string_view text) {
    const auto allowed = [](char c) { return c > ' ' && c < 0x7f; };
    if (text.empty() || text.size() > option_ranges::kMaxClientName ||
        !std::all_of(text.begin(), text.end(), allowed)) {
        return Error(Errc::invalid_argument,
                     std::string(shown) + ": use 1 to 64 printable ASCII characters, no spaces");
    }
    o.client_name = text;
    return {};
}

Result<void> label(ServiceOptions& o, std::string_view, std::string_view text) {
    o.label = text;
    return {};
}

Result<void> prefix(ServiceOptions& o, std::string_view /*shown*/, std::string_view text) {
    o.prefix = text;
    return {};
}

Result<void> fence_retention(ServiceOptions& o, std::string_view shown, std::string_view text) {
    const Nanos usual = detail::default_fence_retention(o);
    if (duration(o.fence_retention, shown, text, {usual, usual})) return {};
    return duration(o.fence_retention, shown, text, {2 * o.max_ttl, limits::kMaxWait, true});
}

Result<void> restart_guard(ServiceOptions& o, std::string_view shown, std::string_view text) {
    if (text == "auto" || text == "automatic") {
        o.restart_guard = RestartGuard::automatic;
    } else if (text == "strict") {
        o.restart_guard = RestartGuard::strict;
    } else if (text == "off") {
        o.restart_guard = RestartGuard::off;
    } else {
        return Error(Errc::invalid_argument, std::string(shown) + ": " + cli::shown(text) +
                                                 " is not one of auto, strict, off");
    }
    return {};
}

template <auto Field>
RecordedOption recorded_field(const ServiceOptions& o) {
    return o.*Field;
}

template <auto Field>
RecordedOption recorded_time(const ServiceOptions& o) {
    return format_duration(o.*Field);
}

/// The default selects a mode, so its value would mislead.
RecordedOption recorded_drain_timeout(const ServiceOptions& o) {
    return o.drain_timeout == ServiceOptions{}.drain_timeout ? "auto"
                                                             : format_duration(o.drain_timeout);
}

RecordedOption recorded_guard(const ServiceOptions& o) {
    constexpr std::array kGuards{"auto", "strict", "off"};
    return std::string(kGuards.at(static_cast<std::size_t>(o.restart_guard)));
}

/// Any label has the same cost, and its text does not belong in a result.
RecordedOption recorded_label(const ServiceOptions& o) {
    const char* inherited = std::getenv("QUORUMLOCK_LABEL");
    return !o.label.empty() || (inherited != nullptr && *inherited != '\0');
}

constexpr std::array<ServiceOption, 15> kOptions{{
    {"prefix", "all keys on the servers begin with this, such as app: [none]", prefix,
     recorded_field<&ServiceOptions::prefix>},
    {"max-ttl", "the length of the quarantine after a restart, 10ms..24h [60s]",
     time_flag<&ServiceOptions::max_ttl>, recorded_time<&ServiceOptions::max_ttl>},
    {"fence-retention",
     "how long an unused fencing counter is kept; 0: 1m, or max-ttl if longer [0]", fence_retention,
     recorded_time<&ServiceOptions::fence_retention>},
    {"restart-guard", "quarantine restarted servers: auto, strict, off [auto]", restart_guard,
     recorded_guard},
    {"node-timeout", "how long to wait for a server's reply; 0: about TTL/20 [0]",
     time_flag<&ServiceOptions::node_timeout>, recorded_time<&ServiceOptions::node_timeout>},
    {"connect-timeout", "how long to wait for the first connections [1s]",
     time_flag<&ServiceOptions::connect_timeout>, recorded_time<&ServiceOptions::connect_timeout>},
    {"min-validity", "fail an acquire that leaves less time than this [0]",
     time_flag<&ServiceOptions::min_validity>, recorded_time<&ServiceOptions::min_validity>},
    {"drift-factor", "how much clocks may differ in speed, 0..0.5 [0.01]", drift_factor,
     recorded_field<&ServiceOptions::drift_factor>},
    {"retry-delay", "first pause between two attempts [10ms]",
     time_flag<&ServiceOptions::retry_delay>, recorded_time<&ServiceOptions::retry_delay>},
    {"retry-delay-max", "the longest pause between two attempts [200ms]",
     time_flag<&ServiceOptions::retry_delay_max>, recorded_time<&ServiceOptions::retry_delay_max>},
    {"drain-timeout", "how long to wait at exit for releases [while servers reply]",
     time_flag<&ServiceOptions::drain_timeout>, recorded_drain_timeout},
    {"outage-grace", "how long calls keep trying in an outage; above 5s, also at the start [5s]",
     time_flag<&ServiceOptions::outage_grace>, recorded_time<&ServiceOptions::outage_grace>},
    {"max-backlog", "commands that may wait for an unresponsive node [1024]", max_backlog,
     recorded_field<&ServiceOptions::max_backlog>},
    {"client-name", "shown by CLIENT LIST on the servers [quorumlock]", client_name,
     recorded_field<&ServiceOptions::client_name>},
    {"label", "shown to others who want the lock, with host and process id [quorumlock]", label,
     recorded_label},
}};

}  // namespace

std::span<const ServiceOption> service_options() noexcept { return kOptions; }

const ServiceOption* find_service_option(std::string_view name) noexcept {
    const auto same = [](char a, char b) { return (a == '_' ? '-' : a) == (b == '_' ? '-' : b); };
    for (const ServiceOption& option : kOptions) {
        if (std::equal(option.flag.begin(), option.flag.end(), name.begin(), name.end(), same)) {
            return &option;
        }
    }
    return nullptr;
}

}  // namespace quorumlock::cli
