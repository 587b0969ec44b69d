// Keeps an option that names an output file from destroying a file of another kind.
#pragma once

#include <cstdint>
#include <string>

#include <quorumlock/result.h>

namespace quorumlock::cli {

enum class OwnFile : std::uint8_t { report, hdr_log, exit_code };

/// Returns invalid_argument if `path` is a file with other content. A device or a pipe is accepted.
Result<void> check_overwrite(const std::string& option, const std::string& path, OwnFile kind);

}  // namespace quorumlock::cli
