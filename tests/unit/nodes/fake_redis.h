// A scripted Redis server behind FakeEnv. It replies to handshakes and CLIENT KILL by itself. It
// records all other commands, and the test replies to them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tests/support/fake_env.h"

namespace quorumlock::testing {

/// A RESP bulk string.
std::string bulk(std::string_view text);

class FakeRedis {
  public:
    explicit FakeRedis(FakeEnv& env);

    // Properties of the server. Changes apply to the next connection or command.
    std::string password;
    std::string version = "7.0.15";
    std::string server_lines;  ///< more lines of INFO server
    std::string replication = "role:master\r\n";
    std::string stats;  ///< lines that only the full INFO has
    std::string run_id = "run-1";
    std::map<std::string, std::string> run_ids;  ///< run ids of other servers, by address
    std::int64_t next_id = 7;                    ///< id of the next connection
    std::string kill_reply = ":1\r\n";
    /// Replies that replace the usual ones. The key is the beginning of the command, for example
    /// "CLIENT ID".
    std::map<std::string, std::string> instead;
    bool accepts = true;     ///< if false, connections are refused
    bool answers = true;     ///< if false, not even the handshake is answered
    bool auto_kill = true;   ///< if false, the test replies to CLIENT KILL
    bool auto_pings = true;  ///< if false, PING is recorded, and the test replies to it
    /// A connection that begins with PING is a probe. It has no number, and `seen` does not show
    /// it.
    bool answers_probes = false;

    /// The commands of all connections after the handshake, in order: "2: SET r tttt NX ...". The
    /// number is that of the connection, starting at 1. Scripts appear as RELEASE, EXTEND, ACQUIRE
    /// and RAISE, with the suffix _TEXT if they were sent by EVAL.
    std::vector<std::string> seen;
    /// Likewise, the commands of the handshakes.
    std::vector<std::string> handshakes;
    /// Returns `seen`, and clears it.
    std::vector<std::string> take();

    /// Sends bytes to the client on the newest connection that is not a probe, then calls run().
    void reply(std::string_view bytes);
    /// The number that `seen` shows for env.connections[index].
    std::string number_of(std::size_t index) const;

  private:
    struct Session {
        std::size_t parsed = 0;
        bool authenticated = false;
        std::int64_t id = 0;
        std::string address{};
    };

    void on_connect(FakeConnection& connection);
    void on_sent(FakeConnection& connection);
    void handle(std::size_t index, const std::vector<std::string>& words);
    bool handshake(Session& session, const std::string& line, std::string& reply);

    FakeEnv& env_;
    std::map<std::size_t, Session> sessions_;
};

}  // namespace quorumlock::testing
