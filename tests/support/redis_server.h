// A real redis-server for tests: on loopback, without persistence, in a directory of its own. It
// ends when the test ends, however that happens.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/support/temp_dir.h"

namespace quorumlock::testing {

/// The files of a server with TLS, which listens on a port besides the plain one.
struct RedisTls {
    std::string ca, cert, key;
    /// Clients must show a certificate of `ca`.
    bool auth_clients = false;
    /// The query of uri(). Empty: "ca=" and the file.
    std::string query{};
};

struct RedisOptions {
    /// `requirepass`. command() and uri() use it.
    std::string password{};
    /// Lines of the configuration file, e.g. "maxmemory 1".
    std::vector<std::string> config{};
    /// Also listens on a Unix socket. uri() then begins with unix://.
    bool unix_socket = false;
    /// Start as a replica of the server on this port of 127.0.0.1.
    std::uint16_t replica_of = 0;
    /// uri() then begins with rediss://. command() still uses the plain port.
    std::optional<RedisTls> tls{};
    /// The program, for example "valkey-server" if that is installed (see RedisServer::available).
    std::string program = "redis-server";
    /// Start as a Sentinel.
    bool sentinel = false;
    /// Reads each request 150 ms late, also those of command().
    bool late = false;
    /// The first client waits for the probation of a new server, as it does outside of tests.
    bool probation = false;
};

/// Whether this server of a group is to be late. With TEST_LATE_SERVER=1 in the environment, the
/// last of three or more is.
bool is_late(int index, int count);

/// Not thread-safe. The server gets SIGKILL when the thread that started it ends, so start servers
/// on a thread that lives as long as they do. Ends the test program if something fails.
class RedisServer {
  public:
    /// Starts the server, and waits until it replies.
    explicit RedisServer(RedisOptions options = {});
    ~RedisServer();
    RedisServer(const RedisServer&) = delete;
    RedisServer& operator=(const RedisServer&) = delete;

    static bool available(const std::string& program);

    std::uint16_t port() const noexcept { return port_; }
    std::uint16_t tls_port() const noexcept { return tls_port_; }
    pid_t pid() const noexcept { return pid_; }
    const TempDir& dir() const noexcept { return dir_; }
    std::string socket_path() const { return dir_.file("s"); }
    /// The URI for LockService::open.
    std::string uri() const;
    /// A node's label: "127.0.0.1:port", or the path of a Unix socket.
    std::string label() const;

    /// Sends SIGKILL, and waits until the server is gone.
    void kill9();
    /// Sends SIGTERM, and waits until the server is gone. Sends SIGKILL after 5 s.
    void stop();
    /// Sends SIGSTOP. Connections stay open, but nothing is answered. resume() sends SIGCONT.
    void freeze();
    void resume();
    /// Kills the server if it runs, and starts it on the same port, empty, with the same options.
    /// The new process has not served its probation.
    void restart();
    bool running() const noexcept { return pid_ > 0; }

    /// Sends a command over a new connection, with authentication if needed. Returns text like
    /// RespClient::command.
    std::string command(const std::vector<std::string>& args) const;
    /// The number of keys in database 0, without the restart record and the mark. Most tests use it
    /// to check that no key is left.
    std::string dbsize() const {
        return command({"EVAL", "return redis.call('DBSIZE') - redis.call('EXISTS', unpack(KEYS))",
                        "2", "quorumlock:restarts", "quorumlock:restarts:mark"});
    }

  private:
    bool launch();
    bool wait_until_it_answers();
    void skip_probation() const;
    void reap();

    RedisOptions options_;
    TempDir dir_;
    std::uint16_t port_ = 0;
    std::uint16_t tls_port_ = 0;
    pid_t pid_ = -1;
};

/// Starts `count` new servers with the same options, apart from is_late().
std::vector<std::unique_ptr<RedisServer>> start_servers(int count,
                                                        const RedisOptions& options = {});
/// Their URIs, in order.
std::vector<std::string> uris_of(const std::vector<std::unique_ptr<RedisServer>>& servers);

}  // namespace quorumlock::testing
