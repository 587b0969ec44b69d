#include "lib/env/socket.h"

#include <cerrno>
#include <cstring>

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#include "lib/env/os/os.h"

namespace quorumlock::env {

namespace {

constexpr unsigned kMaxRetransmitSeconds = 30;
constexpr std::size_t kMaxUnixPathBytes = sizeof sockaddr_un::sun_path - 1;

SocketAddress unix_address(const std::string& path) noexcept {
    SocketAddress result;
    sockaddr_un address{};
    if (path.size() > kMaxUnixPathBytes) return result;
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path, path.data(), path.size());
    std::memcpy(&result.storage, &address, sizeof address);
    result.size = sizeof address;
    return result;
}

// Errors are ignored: a socket without these options still works, and the node keeps its vote.
void set_tcp_options(int fd) noexcept {
    const int on = 1;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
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
    const SocketAddress address =
        local ? unix_address(to.path) : numeric_address(to.address, to.port);
    if (!address) {
        result.why = local ? "a unix socket's path is up to " + std::to_string(kMaxUnixPathBytes) +
                                 " bytes, this one has " + std::to_string(to.path.size())
                           : "not a numeric address: " + to.address;
        return result;
    }
    result.fd = os::open_socket(address.storage.ss_family);
    if (result.fd < 0) {
        result.why = error_text(errno);
        return result;
    }
    if (!local) set_tcp_options(result.fd);
    if (connect(result.fd, reinterpret_cast<const sockaddr*>(&address.storage), address.size) ==
        0) {
        result.open = true;
    } else if (errno != EINPROGRESS && errno != EINTR) {
        // A unix socket has no connecting state. EAGAIN means that the listener's queue is full.
        result.why = errno == EAGAIN   ? "the server's queue of connections is full"
                     : errno == ENOENT ? "no server runs there"
                                       : error_text(errno);
        close(result.fd);
        result.fd = -1;
    }
    return result;
}

int take_socket_error(int fd) noexcept {
    int error = 0;
    socklen_t size = sizeof error;
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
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
    if (error_number == ECONNRESET || error_number == EPIPE) return "connection reset";
    if (error_number == EHOSTUNREACH || error_number == ENETUNREACH) return "no route to host";
    if (error_number == ETIMEDOUT) return "timed out";
    char text[128];
    return uv_strerror_r(-error_number, text, sizeof text);
}

}  // namespace quorumlock::env
