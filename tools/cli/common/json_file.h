// Reads JSON files that people have written or saved, within limits.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include <quorumlock/result.h>

namespace quorumlock::cli {

/// The levels of objects and arrays that a file may have.
inline constexpr std::size_t kMaxJsonDepth = 16;
/// The keys that all of its objects together may have.
inline constexpr std::size_t kMaxJsonKeys = 20'000;
/// The values that it may have. The longest run of `bench` on 32 servers has about 170,000.
inline constexpr std::size_t kMaxJsonValues = 500'000;

/// The bytes of a file or a pipe. Errors: invalid_argument, which names the file.
Result<std::string> read_file(const std::string& path, std::size_t max_mebibytes);

/// Parses UTF-8, or UTF-16 or UTF-32 with a byte order mark. Comments as in C++ are allowed.
/// Errors: invalid_argument with `path`, the line and the cause. They quote nothing, because the
/// file may contain a password.
Result<nlohmann::ordered_json> parse_json(const std::string& path, std::string_view bytes);

struct JsonKey {
    std::string written;  ///< Between its quotes.
    std::size_t line = 0;
};
/// The keys of the outermost object of valid JSON, in order, with those that are repeated.
std::vector<JsonKey> outer_keys(std::string_view bytes);

}  // namespace quorumlock::cli
