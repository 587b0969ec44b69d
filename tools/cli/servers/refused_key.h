// Tells a refused key from the other reasons for which servers reject a client.
#pragma once

#include <quorumlock/error.h>

namespace quorumlock::cli {

/// Whether any server has replied that the user may not access a key.
bool has_refused_key(const Error& error);

}  // namespace quorumlock::cli
