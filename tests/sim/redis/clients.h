// The connections of one server process.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/redis/request.h"
#include "tests/sim/redis/sim_redis.h"

namespace quorumlock::sim {

/// The settings of CLIENT TRACKING and CLIENT CACHING.
struct ClientTracking {
    bool on = false;
    bool opt_in = false, opt_out = false, no_loop = false;
    bool caching = false;   ///< CLIENT CACHING was sent for the next command.
    ClientId redirect = 0;  ///< The client that gets the notifications; 0: none, with RESP2.
};

struct Client {
    ClientId id = 0;
    RequestParser parser{};
    std::string output{};
    std::string name{};
    int database = 0;
    bool authenticated = false;
    bool asking = false;  ///< Its previous command was ASKING.
    /// The commands that wait for the end of a pause of writes.
    std::vector<std::vector<std::string>> postponed{};
    ClientTracking tracking{};
    /// A client with channels is a subscriber, and may send few other commands.
    std::set<std::string, std::less<>> channels{};
    /// The client's commands are no longer executed. It is removed when its output has been sent.
    bool closing = false;

    bool is_subscriber() const noexcept { return !channels.empty(); }
};

class ClientTable {
  public:
    Client& accept(bool authenticated);
    /// A client that is not let in. It exists only to receive the error.
    Client& refuse();
    /// Null if there is no such client.
    Client* find(ClientId id) noexcept;
    const Client* find(ClientId id) const noexcept;
    void erase(ClientId id) { clients_.erase(id); }
    /// Like find(), but also null if the client is closing. Other clients no longer see it.
    Client* find_open(ClientId id) noexcept;
    /// The clients that the server still counts, oldest first.
    std::vector<ClientId> open() const;
    /// The server has restarted, so ids begin again.
    void clear();

    /// Ends a client at once, without sending the rest of its output. False if there is none.
    bool kill(ClientId id) noexcept;

  private:
    std::map<ClientId, Client> clients_;
    ClientId next_ = 1;
    ClientId next_refused_ = -1;
};

}  // namespace quorumlock::sim
