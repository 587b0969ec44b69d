// Normalises node URIs from environment files, and from the dialects of other Redis clients.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace quorumlock::nodes {

/// Strips a byte order mark, and the white space and the quotes around the text.
std::string_view unwrapped(std::string_view text);

/// Says so if the user or the password has the form of a variable of a shell, a manifest or a
/// template. Otherwise empty. It shows no part of either, because it may be a real password.
std::string remark_about_variables(std::string_view user, std::string_view password);

/// Returns true for "host:port" and "[v6]:port".
bool is_bare_address(std::string_view text);

/// Splits a list at commas, semicolons and white space. These may also be part of a URI, so they
/// separate only if a scheme follows, or if they stand between bare addresses. The list may be
/// written as an array: ["a", "b"]. A comma too many gives an empty URI, because a server that is
/// missing from the list changes the quorum.
std::vector<std::string> split_uri_list(std::string_view list);

/// Our name of a scheme in lower case: "rediss" for "valkeys", for example.
std::string own_scheme(std::string name);

struct QueryOption {
    std::string key, value;
};
/// Our form of a query option of a Redis URI. The key is empty if the option only tunes another
/// client. Two keys have no form of ours: "tls" and "check_name", each "yes" or "no".
QueryOption own_option(std::string_view key, std::string value);

}  // namespace quorumlock::nodes
