#include "tests/support/free_port.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <mutex>
#include <string>
#include <utility>

#include "tests/support/give_up.h"

namespace quorumlock::testing {

namespace {

constexpr unsigned kFirstPort = 10'000;
constexpr unsigned kPorts = 12'000;

bool can_bind(std::uint16_t port) {
    const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0) return false;
    const int on = 1;
    ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    to.sin_port = htons(port);
    const bool ok =
        ::bind(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0 && ::listen(fd, 1) == 0;
    ::close(fd);
    return ok;
}

/// Each port is a byte of one file, which all test programs of this user share.
int claims() {
    static const int fd =
        ::open(("/tmp/quorumlock-test-ports-" + std::to_string(::getuid())).c_str(),
               O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    return fd;
}

/// The file's size counts the ports. Its inode gives another user's tests another start.
std::uint16_t next_port() {
    struct stat file {};
    if (::write(claims(), ".", 1) != 1 || ::fstat(claims(), &file) != 0)
        give_up("cannot write /tmp/quorumlock-test-ports-" + std::to_string(::getuid()));
    const auto turn = file.st_ino + static_cast<std::uint64_t>(file.st_size);
    return static_cast<std::uint16_t>(kFirstPort + turn % kPorts);
}

bool lock_byte(std::uint16_t port, short type) {
    struct flock byte {};
    byte.l_type = type;
    byte.l_start = port;
    byte.l_len = 1;
    return ::fcntl(claims(), F_SETLK, &byte) == 0;
}

}  // namespace

bool claim_port(std::uint16_t port) {
    static std::mutex mutex;
    static std::array<std::uint16_t, kClaimedPorts> claimed{};
    static std::size_t count = 0;
    const std::lock_guard lock(mutex);
    if (std::ranges::count(claimed, port) > 0 || !lock_byte(port, F_WRLCK)) return false;
    lock_byte(std::exchange(claimed[count++ % claimed.size()], port), F_UNLCK);
    return true;
}

std::uint16_t free_port() {
    for (unsigned tries = 0; tries < kPorts; ++tries) {
        const std::uint16_t port = next_port();
        if (claim_port(port) && can_bind(port)) return port;
    }
    give_up("no free port on 127.0.0.1 in 10000..21999");
}

}  // namespace quorumlock::testing
