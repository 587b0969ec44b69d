// A program may bring its own TLS library or libuv, whose functions the linker then gives us. These
// checks find the combinations that would crash. Each returns one line, or nothing if all is well.
#pragma once

#include <string>

struct uv_loop_s;

namespace quorumlock::env {

/// Call it before any other use of OpenSSL.
std::string openssl_conflict();

/// `callers_loop` may be null.
std::string libuv_conflict(const uv_loop_s* callers_loop);

}  // namespace quorumlock::env
