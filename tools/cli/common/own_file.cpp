#include "tools/cli/common/own_file.h"

#include <filesystem>
#include <fstream>
#include <string_view>
#include <system_error>

#include "tools/cli/common/output.h"

namespace quorumlock::cli {

Result<void> check_overwrite(const std::string& option, const std::string& path, OwnFile kind) {
    std::error_code absent;
    const std::uintmax_t size = std::filesystem::file_size(path, absent);
    const bool is_descriptor = path.starts_with("/dev/std") || path.starts_with("/dev/fd/");
    if (absent || size == 0 || is_descriptor) return {};
    std::string start(512, '\0');
    std::ifstream file(path, std::ios::binary);
    file.read(start.data(), std::ssize(start));
    start.resize(static_cast<std::size_t>(file.gcount()));
    std::string_view expected;
    switch (kind) {
        case OwnFile::report:
            if (start.starts_with("<!doctype html>") &&
                start.find("<title>quorumlock bench") != start.npos)
                return {};
            expected = "a report of quorumlock bench";
            break;
        case OwnFile::hdr_log:
            if (start.starts_with("#[quorumlock bench")) return {};
            expected = "an interval log of quorumlock bench";
            break;
        case OwnFile::exit_code:
            // A script may have put a placeholder there, such as "not run".
            if (size <= 32 && start.find_first_of("{[<") != 0 && start.find('\n') >= size - 1)
                return {};
            expected = "an exit code";
            break;
    }
    return Error(Errc::invalid_argument, option + " would overwrite " + shown(path) +
                                             ", which does not contain " + std::string(expected) +
                                             "; name another file, or delete this one");
}

}  // namespace quorumlock::cli
