// Tells a refused key or database from the other reasons for which servers reject a client.
#pragma once

#include <string_view>

#include <quorumlock/error.h>

namespace quorumlock::cli {

/// Whether any server has replied that the user may not access a key.
bool has_refused_key(const Error& error);
/// Whether a server's error reply comes from its ACL.
bool is_refused_by_acl(std::string_view reply);
bool is_refused_database(std::string_view reply);

}  // namespace quorumlock::cli
