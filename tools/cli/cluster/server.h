// One local redis-server for trials. It listens on a unix socket in a private directory, and on a
// port of 127.0.0.1 only if asked to. The socket also shows which process it is.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include <quorumlock/result.h>

namespace quorumlock::cli {

class ClusterServer {
  public:
    /// `dir` must be absolute, and no other user may write to it. Its files begin with `number`.
    ClusterServer(const std::string& dir, int number);

    /// redis:// if it has a port, otherwise unix://.
    std::string uri() const;
    /// The port that it was started with; 0: none. Known until stop(), even after a crash.
    int port() const;
    /// The process that listens on the socket. 0: none; -1: its id is not known.
    pid_t pid() const;
    /// Returns true from start() until stop(), even after a crash.
    bool was_started() const;
    /// Also false for a frozen server, after 1 s.
    bool answers_ping() const;

    /// Starts redis-server in the background, without persistence, and waits until it answers PING.
    /// With a `port`, other users can reach it. So its users may not run commands that write files,
    /// load code or change the server. Errors: no_quorum, with one line that says what to do.
    Result<void> start(int port);
    /// Ends the process that listens, by SIGTERM, and after 5 s by SIGKILL. Then removes its files.
    /// Returns false if none was running. Errors: no_quorum if the process still runs; its files
    /// then stay.
    Result<bool> stop();

  private:
    pid_t running() const;
    Error cannot(const std::string& what, const std::string& why) const;
    std::string file(const char* extension) const { return base_ + extension; }

    std::string base_;  ///< The path of its files up to their extension.
};

/// Part of the path of every socket of `cluster up`, unless --dir names another directory.
inline constexpr const char* kClusterName = "/quorumlock-cluster-";
std::string default_cluster_dir();
/// The servers that were started in `dir` and not ended by stop(), sorted by number.
std::vector<ClusterServer> cluster_servers(const std::string& dir);
/// Whether `cluster up` started all of these nodes.
bool are_for_trials(const std::vector<std::string>& uris);

}  // namespace quorumlock::cli
