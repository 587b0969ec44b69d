#include "tools/cli/cluster/server.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string_view>
#include <thread>

#include "tools/cli/common/signals.h"
#include "tools/cli/run/child.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

/// Returns a connected socket, or errno says why not. A frozen server blocks for at most a second.
Descriptor connect_to(const std::string& path) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    if (path.size() >= sizeof address.sun_path) {
        errno = ENAMETOOLONG;
        return Descriptor();
    }
    path.copy(address.sun_path, path.size());
    Descriptor socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const timeval limit{1, 0};
    for (const int option : {SO_RCVTIMEO, SO_SNDTIMEO}) {
        (void)::setsockopt(socket.get(), SOL_SOCKET, option, &limit, sizeof limit);
    }
    if (::connect(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0) {
        return socket;
    }
    const int why = errno;
    socket.reset();
    errno = why;
    return Descriptor();
}

/// Whether a server could listen on 127.0.0.1:`port` now; else errno says why not.
bool is_free(int port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<std::uint16_t>(port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const Descriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const int on = 1;
    (void)::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    return ::bind(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0;
}

std::string last_line(const std::string& path) {
    std::ifstream file(path);
    std::string last;
    for (std::string line; std::getline(file, line);) {
        if (!line.empty()) last = line;
    }
    return last;
}

/// Amazon Linux has no redis-server, only programs with the other two names.
std::string server_program() {
    const char* const path = std::getenv("PATH");
    for (const char* name : {"redis-server", "valkey-server", "redis6-server"}) {
        std::istringstream directories(path != nullptr ? path : "/bin:/usr/bin");
        for (std::string directory; std::getline(directories, directory, ':');) {
            if (::access((std::filesystem::path(directory) / name).c_str(), X_OK) == 0) return name;
        }
    }
    return "redis-server";
}

/// Redis 6.0 does not start if its ACL names channels.
bool server_lacks_channel_rules(const std::string& program) {
    FILE* const output = ::popen((program + " --version 2>/dev/null").c_str(), "re");
    if (output == nullptr) return false;
    std::array<char, 256> line{};
    const bool has_line = std::fgets(line.data(), line.size(), output) != nullptr;
    ::pclose(output);
    return has_line && std::strstr(line.data(), " v=6.0.") != nullptr;
}

/// Percent-encodes what is special in a URI, a list of URIs or a shell.
std::string encoded(std::string_view path) {
    std::string text;
    for (const char c : path) {
        const auto byte = static_cast<unsigned char>(c);
        const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                           (c >= '0' && c <= '9') || std::strchr("/._-", c) != nullptr;
        std::array<char, 4> hex{};
        std::snprintf(hex.data(), hex.size(), "%%%02X", byte);
        text += plain ? std::string(1, c) : std::string(hex.data());
    }
    return text;
}

}  // namespace

ClusterServer::ClusterServer(const std::string& dir, int number)
    : base_(dir + "/" + std::to_string(number)) {}

std::string ClusterServer::uri() const {
    const int tcp = port();
    return tcp > 0 ? "redis://127.0.0.1:" + std::to_string(tcp)
                   : "unix://" + encoded(file(".sock"));
}

int ClusterServer::port() const {
    int port = 0;
    std::ifstream(file(".port")) >> port;
    return port;
}

bool ClusterServer::was_started() const { return ::access(file(".log").c_str(), F_OK) == 0; }

pid_t ClusterServer::pid() const {
    const Descriptor socket = connect_to(file(".sock"));
    if (socket.get() < 0) {
        return errno == ENOENT || errno == ECONNREFUSED || errno == ENAMETOOLONG ? 0 : -1;
    }
    ucred peer{};
    socklen_t size = sizeof peer;
    const int failed = ::getsockopt(socket.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size);
    return failed == 0 && peer.pid > 0 ? peer.pid : -1;
}

Error ClusterServer::cannot(const std::string& what, const std::string& why) const {
    return Error(Errc::no_quorum,
                 "the redis-server of " + file(".sock") + " cannot be " + what + ": " + why);
}

Result<void> ClusterServer::start(int port) {
    if (file(".sock").size() >= sizeof(sockaddr_un::sun_path)) {
        return cannot("started", "the path is too long for a socket; choose a shorter --dir");
    }
    if (port > 0 && !is_free(port)) {
        return cannot("started", "port " + std::to_string(port) + ": " + std::strerror(errno) +
                                     "; choose another --port");
    }
    ChildSpec spec;
    spec.command = {server_program(),
                    "--port",
                    std::to_string(port),
                    "--bind",
                    "127.0.0.1",
                    "--unixsocket",
                    file(".sock"),
                    "--pidfile",
                    file(".pid"),
                    "--logfile",
                    file(".log"),
                    "--dir",
                    base_.substr(0, base_.rfind('/')),
                    "--daemonize",
                    "yes",
                    "--save",
                    "",
                    "--appendonly",
                    "no"};
    if (port > 0) {
        // Without these, any local user could make the server write files as its owner. Redis 6.0
        // knows all of these names.
        for (const char* word :
             {"--user", "default", "on", "nopass", "~*", "+@all", "-@dangerous", "+info", "+client",
              "+config|get", "+keys", "+flushdb", "+flushall"}) {
            spec.command.emplace_back(word);
        }
        if (!server_lacks_channel_rules(spec.command.front())) spec.command.emplace_back("&*");
        std::ofstream(file(".port")) << port;
    }
    sigemptyset(&spec.mask);
    const Child child = start_child(spec);
    int status = 0;
    while (child.pid > 0 && ::waitpid(child.pid, &status, 0) < 0 && errno == EINTR) {
    }
    const int exec_error = exec_failure(child);
    if (exec_error == ENOENT) {
        return cannot("started", "it is not installed; on Debian: apt-get install redis-server");
    }
    if (child.pid < 0 || exec_error != 0) {
        return cannot("started", std::strerror(exec_error != 0 ? exec_error : errno));
    }
    const auto last = steady_clock::now() + seconds(10);
    while (!answers_ping()) {
        if (steady_clock::now() >= last || status != 0) {
            return cannot("started",
                          "it does not answer; its log ends: " + last_line(file(".log")));
        }
        std::this_thread::sleep_for(milliseconds(5));
    }
    return {};
}

bool ClusterServer::answers_ping() const {
    const Descriptor socket = connect_to(file(".sock"));
    constexpr std::string_view kPing = "PING\r\n";
    std::array<char, 16> answer{};
    return socket.get() >= 0 &&
           ::send(socket.get(), kPing.data(), kPing.size(), MSG_NOSIGNAL) > 0 &&
           ::recv(socket.get(), answer.data(), answer.size() - 1, 0) >= 5 &&
           std::string_view(answer.data()).starts_with("+PONG");
}

/// Also finds a server whose socket was removed, by a cleaner of /tmp for example: it works in our
/// directory.
pid_t ClusterServer::running() const {
    if (const pid_t listens = pid(); listens != 0) return listens;
    pid_t process = 0;
    std::ifstream(file(".pid")) >> process;
    std::error_code error;
    const auto works_in =
        std::filesystem::read_symlink("/proc/" + std::to_string(process) + "/cwd", error);
    return !error && works_in == base_.substr(0, base_.rfind('/')) ? process : 0;
}

Result<bool> ClusterServer::stop() {
    const pid_t process = running();
    if (process < 0) return cannot("stopped", "its process is unknown; find and stop it by hand");
    if (process > 0) {
        // The id may belong to another process by now, but the descriptor never does.
        const Descriptor handle(static_cast<int>(::syscall(SYS_pidfd_open, process, 0)));
        pollfd ended{handle.get(), POLLIN, 0};
        for (const int signal : {SIGTERM, SIGKILL}) {
            if (ended.revents != 0 || running() != process) break;
            if (handle.get() < 0) {  // Linux before 5.3 has no such descriptors.
                for (const int each : {signal, SIGCONT}) (void)::kill(process, each);
                for (int i = 0; i < 500 && running() == process; ++i) {
                    std::this_thread::sleep_for(milliseconds(10));
                }
                continue;
            }
            for (const int each : {signal, SIGCONT}) {  // A stopped process would not react.
                (void)::syscall(SYS_pidfd_send_signal, handle.get(), each, nullptr, 0);
            }
            (void)::poll(&ended, 1, 5000);
        }
        if (running() != 0) {
            return cannot("stopped", "process " + std::to_string(process) + " still runs");
        }
    }
    for (const char* extension : {".sock", ".pid", ".log", ".port"}) {
        (void)::unlink(file(extension).c_str());
    }
    return process != 0;
}

std::string default_cluster_dir() {
    const char* base = std::getenv("XDG_RUNTIME_DIR");
    if (base == nullptr || *base != '/') base = "/tmp";
    return std::string(base) + kClusterName + std::to_string(::geteuid());
}

std::vector<ClusterServer> cluster_servers(const std::string& dir) {
    std::vector<int> numbers;
    std::error_code error;
    for (const std::filesystem::directory_entry& entry :
         std::filesystem::directory_iterator(dir, error)) {
        const std::string name = entry.path().filename().string();
        const int number = std::atoi(name.c_str());
        // Look for the log: a server that is shut down deletes its other files.
        if (number > 0 && name == std::to_string(number) + ".log") numbers.push_back(number);
    }
    std::sort(numbers.begin(), numbers.end());
    std::vector<ClusterServer> servers;
    servers.reserve(numbers.size());
    for (const int number : numbers) servers.emplace_back(dir, number);
    return servers;
}

bool are_for_trials(const std::vector<std::string>& uris) {
    const auto is_one = [](const std::string& uri) {
        std::vector<ClusterServer> servers = cluster_servers(default_cluster_dir());
        if (const std::string path = socket_path_of(uri); !path.empty()) {
            const auto dir = std::filesystem::path(path).parent_path();
            for (ClusterServer& server : cluster_servers(dir)) servers.push_back(std::move(server));
        }
        return std::any_of(servers.begin(), servers.end(),
                           [&uri](const ClusterServer& server) { return server.uri() == uri; });
    };
    return std::all_of(uris.begin(), uris.end(), is_one);
}

}  // namespace quorumlock::cli
