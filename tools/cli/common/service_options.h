// All service options by name. Flags and the configuration file use the same table.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include <quorumlock/options.h>
#include <quorumlock/result.h>

namespace quorumlock::cli {

using RecordedOption = std::variant<std::string, double, std::size_t, bool>;

struct ServiceOption {
    std::string_view flag;  ///< "max-ttl"; "max_ttl" in a file.
    std::string_view help;
    /// Reads `text` into the options. `shown` is the option's name in errors.
    Result<void> (*apply)(ServiceOptions& options, std::string_view shown, std::string_view text);
    /// The value that `bench` saves with a run.
    RecordedOption (*recorded)(const ServiceOptions& options);
};

/// In the order in which they must be applied: the bounds of some depend on max-ttl.
std::span<const ServiceOption> service_options() noexcept;
/// nullptr if there is no such option. `-` and `_` are the same.
const ServiceOption* find_service_option(std::string_view name) noexcept;

}  // namespace quorumlock::cli
