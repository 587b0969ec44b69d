#include "lib/env/os/files.h"

#include <sys/stat.h>

#include <filesystem>
#include <system_error>

#include "lib/env/os/posix/descriptors.h"

namespace quorumlock::env::os {

std::optional<FileStatus> file_status(const std::string& path) {
    struct stat s {};
    if (stat(path.c_str(), &s) != 0) return std::nullopt;
    std::error_code ignored;
    const auto written = std::filesystem::last_write_time(path, ignored).time_since_epoch();
    return FileStatus{S_ISDIR(s.st_mode),
                      std::to_string(s.st_ino) + "," + std::to_string(s.st_size) + "," +
                          std::to_string(static_cast<long long>(written.count()))};
}

bool is_missing(const std::string& path) {
    std::error_code error;
    return !std::filesystem::exists(path, error) && !error;
}

std::optional<std::vector<std::string>> names_in_directory(const std::string& path) {
    fill_standard_descriptors();
    std::error_code error;
    std::vector<std::string> names;
    for (std::filesystem::directory_iterator at(path, error), end; !error && at != end;
         at.increment(error)) {
        names.push_back(at->path().filename().string());
    }
    if (error) return std::nullopt;
    return names;
}

std::optional<std::vector<std::string>> certificate_store() { return std::nullopt; }

}  // namespace quorumlock::env::os
