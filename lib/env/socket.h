// Creates sockets with the options that quorumlock needs, and describes their errors in plain
// words. Nothing here blocks.
#pragma once

#include <cstdint>
#include <string>

#include <uv.h>

#include "lib/env/env.h"

#include <quorumlock/cause.h>

namespace quorumlock::env {

/// A socket address for connect(). If size is 0, there is none.
struct SocketAddress {
    sockaddr_storage storage{};
    socklen_t size = 0;

    explicit operator bool() const noexcept { return size != 0; }
};

/// Parses a numeric IPv4 or IPv6 address. A scope, as in "fe80::1%eth0", is allowed.
SocketAddress numeric_address(const std::string& address, std::uint16_t port) noexcept;
/// The address as text, without the port. Empty for other families.
std::string numeric_text(const sockaddr& address);

/// A non-blocking stream socket that is connecting.
struct Connecting {
    int fd = -1;        ///< -1: it failed, and `why` has the reason.
    bool open = false;  ///< Connected already.
    Cause why;
};
Connecting start_connect(const Endpoint& to);

/// Whether a TCP socket has connected to itself. That can happen when no server listens, and the
/// port is in the range that the same machine gives to clients.
bool connected_to_itself(int fd) noexcept;

/// The error in words: "connection refused". The number is a code of libuv without its sign, which
/// on POSIX is an errno value.
std::string error_text(int error_number);
/// The same with its FailureCode.
Cause socket_error(int error_number);
/// The server has closed the connection in order.
Cause closed_by_server();

}  // namespace quorumlock::env
