#include "lib/env/socket.h"

#include <cstring>

#include "lib/base/cause_parts.h"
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
    Connecting result{.why = {CauseClass::unreachable, ""}};
    const bool local = !to.path.empty();
    SocketAddress address;
    if (local) {
        address.size = os::unix_address(to.path, address.storage, result.why.text);
    } else if (address = numeric_address(to.address, to.port); !address) {
        result.why.text = "not a numeric address: " + to.address;
    }
    if (!address) return result;
    const int fd = os::open_socket(address.storage.ss_family);
    if (fd < 0) {
        result.why = socket_error(-fd);
        return result;
    }
    if (!local) set_tcp_options(fd);
    const int status =
        os::connect_socket(fd, reinterpret_cast<const sockaddr&>(address.storage), address.size);
    if (status >= 0) return {.fd = fd, .open = status == 0, .why = {}};
    os::close_socket(fd);
    // A unix socket has no connecting state. EAGAIN means that the listener's queue is full.
    if (status == UV_EAGAIN) {
        result.why.text = "the server's queue of connections is full";
    } else if (status == UV_ENOENT) {
        result.why = connection_failure(FailureCode::no_socket, "no server runs there");
    } else if (local && status == UV_EACCES) {
        result.why =
            connection_failure(FailureCode::socket_denied, "permission denied for the socket");
    } else {
        result.why = socket_error(-status);
    }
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

Cause socket_error(int error_number) {
    using enum FailureCode;
    const int code = -error_number;
    if (code == UV_ECONNRESET || code == UV_EPIPE)
        return connection_failure(reset, "connection reset");
    if (code == UV_ECONNREFUSED) return connection_failure(refused, "connection refused");
    if (code == UV_ECONNABORTED)
        return connection_failure(path_lost, "software caused connection abort");
    if (code == UV_EHOSTDOWN) return connection_failure(no_route, "host is down");
    if (code == UV_EHOSTUNREACH || code == UV_ENETUNREACH)
        return connection_failure(no_route, "no route to host");
    if (code == UV_ETIMEDOUT) return connection_failure(path_lost, "timed out");
    char text[128];
    return {CauseClass::unreachable, uv_strerror_r(code, text, sizeof text)};
}

Cause closed_by_server() {
    return connection_failure(FailureCode::closed_by_server, "closed by the server");
}

std::string error_text(int error_number) { return socket_error(error_number).text; }

}  // namespace quorumlock::env
