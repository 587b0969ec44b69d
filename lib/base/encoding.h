// Decodes text files, whichever encoding and line ends the editor has saved them with.
#pragma once

#include <string>
#include <string_view>

namespace quorumlock {

inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

/// Removes a byte order mark, and converts from UTF-16 or UTF-32 if the mark says so. Other bytes
/// stay as they are. A character that is not valid becomes U+FFFD.
std::string as_utf8(std::string_view bytes);

/// Returns PEM in the form that OpenSSL reads: UTF-8, with LF as line end, and without indentation
/// or empty lines. The input may be several files joined together, each with its own byte order
/// mark and without its last line end.
std::string plain_pem(std::string_view bytes);
/// The same for certificates whose line ends may have become spaces or "\n", or were removed.
std::string certificates_in_variable(std::string_view text);

}  // namespace quorumlock
