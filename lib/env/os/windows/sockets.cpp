#include "lib/env/os/sockets.h"

#include <mstcpip.h>

#include <algorithm>
#include <climits>

namespace quorumlock::env::os {

namespace {

int last_socket_error() noexcept { return uv_translate_sys_error(WSAGetLastError()); }

int clamped_size(std::size_t size) noexcept {
    return static_cast<int>(std::min<std::size_t>(size, INT_MAX));
}

bool is_loopback(const sockaddr& address) noexcept {
    if (address.sa_family == AF_INET6)
        return IN6_IS_ADDR_LOOPBACK(&reinterpret_cast<const sockaddr_in6&>(address).sin6_addr) != 0;
    return reinterpret_cast<const sockaddr_in&>(address).sin_addr.S_un.S_un_b.s_b1 == 127;
}

/// Windows repeats a refused connect for two seconds, longer than our default time limit.
/// "localhost" is ::1 first, where many servers don't listen.
void refuse_at_once(int fd) noexcept {
    constexpr DWORD kSetInitialTimeout = _WSAIOW(IOC_VENDOR, 17);  // SIO_TCP_INITIAL_RTO
    struct {
        USHORT round_trip = 0xFFFF;  // unspecified
        UCHAR repetitions = 0xFE;    // none
    } timeout;
    DWORD returned = 0;
    (void)WSAIoctl(fd, kSetInitialTimeout, &timeout, sizeof timeout, nullptr, 0, &returned, nullptr,
                   nullptr);
}

}  // namespace

/// A loop exists, so libuv has started Winsock. The socket fits in an int, because handles have
/// only 32 significant bits.
int open_socket(int family) noexcept {
    const SOCKET opened = WSASocketW(family, SOCK_STREAM, 0, nullptr, 0,
                                     WSA_FLAG_OVERLAPPED | WSA_FLAG_NO_HANDLE_INHERIT);
    if (opened == INVALID_SOCKET) return last_socket_error();
    if (u_long on = 1; ioctlsocket(opened, FIONBIO, &on) == 0) return static_cast<int>(opened);
    const int error = last_socket_error();
    closesocket(opened);
    return error;
}

void close_socket(int fd) noexcept { closesocket(fd); }

int connect_socket(int fd, const sockaddr& to, socklen_t size) noexcept {
    if (is_loopback(to)) refuse_at_once(fd);
    if (connect(fd, &to, size) == 0) return 0;
    const int error = last_socket_error();
    return error == UV_EAGAIN ? 1 : error;
}

int take_socket_error(int fd) noexcept {
    int error = 0;
    int size = sizeof error;
    if (getsockopt(fd, SOL_SOCKET, SO_ERROR, reinterpret_cast<char*>(&error), &size) != 0)
        return last_socket_error();
    return uv_translate_sys_error(error);
}

void limit_retransmission(int fd, unsigned seconds) noexcept {
    constexpr int kMaxRetransmissionTime = 5;  // TCP_MAXRT
    (void)setsockopt(fd, IPPROTO_TCP, kMaxRetransmissionTime,
                     reinterpret_cast<const char*>(&seconds), sizeof seconds);
}

ssize_t send_bytes(int fd, const void* bytes, std::size_t size) noexcept {
    const int sent = send(fd, static_cast<const char*>(bytes), clamped_size(size), 0);
    return sent >= 0 ? sent : last_socket_error();
}

ssize_t receive_bytes(int fd, void* to, std::size_t size, int flags) noexcept {
    const int got = recv(fd, static_cast<char*>(to), clamped_size(size), flags);
    return got >= 0 ? got : last_socket_error();
}

socklen_t unix_address(const std::string& /*path*/, sockaddr_storage& /*to*/, std::string& why) {
    why = "unix sockets are not supported on Windows";
    return 0;
}

}  // namespace quorumlock::env::os
