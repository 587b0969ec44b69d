// Files and CA certificates, for TLS. Paths are UTF-8 on every system.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace quorumlock::env::os {

#ifdef _WIN32
inline constexpr char kPathListSeparator = ';';
#else
inline constexpr char kPathListSeparator = ':';
#endif

struct FileStatus {
    bool is_directory = false;
    std::string version;  ///< Changes when the file is written or replaced.
};
std::optional<FileStatus> file_status(const std::string& path);
/// True for a link to nothing, but not for a file that this user may not reach.
bool is_missing(const std::string& path);

/// Empty if the directory cannot be read.
std::optional<std::vector<std::string>> names_in_directory(const std::string& path);

/// The CAs that the system trusts for servers, in DER form. Empty if it keeps them in files.
std::optional<std::vector<std::string>> certificate_store();

}  // namespace quorumlock::env::os
