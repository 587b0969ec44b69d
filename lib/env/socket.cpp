#include "lib/env/socket.h"

#include <cstring>

#include "lib/base/phrases.h"
#include "lib/env/os/sockets.h"

namespace quorumlock::env {

namespace {

constexpr unsigned kMaxRetransmitSeconds = 30;

// Errors are ignored: a socket without these options still works, and the node keeps its vote.
void set_tcp_options(int fd) noexcept {
    const int one = 1;
    const auto* const on = reinterpret_cast<const char*>(&one);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, on, sizeof one);
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, on, sizeof one);
    os::limit_retransmission(fd, kMaxRetransmitSeconds);
}

}  // namespace

SocketAddress numeric_address(const std::string& address, std::uint16_t port) noexcept {
    SocketAddress result;
    sockaddr_in v4{};
    sockaddr_in6 v6{};
    if (address.find('\0') != std::string::npos) return result;
    if (uv_ip4_addr(address.c_str(), port, &v4) == 0) {
        std::memcpy(&result.storage, &v4, sizeof v4);
        result.size = sizeof v4;
    } else if (uv_ip6_addr(address.c_str(), port, &v6) == 0) {
        std::memcpy(&result.storage, &v6, sizeof v6);
        result.size = sizeof v6;
    }
    return result;
}

std::string numeric_text(const sockaddr& address) {
    const socklen_t size = address.sa_family == AF_INET    ? sizeof(sockaddr_in)
                           : address.sa_family == AF_INET6 ? sizeof(sockaddr_in6)
                                                           : 0;
    char text[NI_MAXHOST];
    if (size == 0 ||
        getnameinfo(&address, size, text, sizeof text, nullptr, 0, NI_NUMERICHOST) != 0) {
        return {};
    }
    return text;
}

Connecting start_connect(const Endpoint& to) {
    Connecting result;
    const bool local = !to.path.empty();
    SocketAddress address;
    if (local) {
        address.size = os::unix_address(to.path, address.storage, result.why);
    } else if (address = numeric_address(to.address, to.port); !address) {
        result.why = "not a numeric address: " + to.address;
    }
    if (!address) return result;
    const int fd = os::open_socket(address.storage.ss_family);
    if (fd < 0) {
        result.why = error_text(-fd);
        return result;
    }
    if (!local) set_tcp_options(fd);
    const int status =
        os::connect_socket(fd, reinterpret_cast<const sockaddr&>(address.storage), address.size);
    if (status >= 0) return {.fd = fd, .open = status == 0, .why = {}};
    os::close_socket(fd);
    // A unix socket has no connecting state. EAGAIN means that the listener's queue is full.
    result.why = status == UV_EAGAIN            ? "the server's queue of connections is full"
                 : status == UV_ENOENT          ? phrase::kNoSocket
                 : local && status == UV_EACCES ? phrase::kSocketDenied
                                                : error_text(-status);
    return result;
}

bool connected_to_itself(int fd) noexcept {
    sockaddr_storage here{};
    sockaddr_storage there{};
    socklen_t here_size = sizeof here;
    socklen_t there_size = sizeof there;
    if (getsockname(fd, reinterpret_cast<sockaddr*>(&here), &here_size) != 0 ||
        getpeername(fd, reinterpret_cast<sockaddr*>(&there), &there_size) != 0) {
        return false;
    }
    return (here.ss_family == AF_INET || here.ss_family == AF_INET6) && here_size == there_size &&
           std::memcmp(&here, &there, here_size) == 0;
}

std::string error_text(int error_number) {
    const int code = -error_number;
    if (code == UV_ECONNRESET || code == UV_EPIPE) return phrase::kReset;
    if (code == UV_ECONNREFUSED) return phrase::kRefused;
    if (code == UV_ECONNABORTED) return phrase::kAborted;
    if (code == UV_EHOSTDOWN) return phrase::kHostDown;
    if (code == UV_EHOSTUNREACH || code == UV_ENETUNREACH) return phrase::kNoRoute;
    if (code == UV_ETIMEDOUT) return phrase::kTimedOut;
    char text[128];
    return uv_strerror_r(code, text, sizeof text);
}

}  // namespace quorumlock::env
