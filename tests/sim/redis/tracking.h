// Which clients get a notification when a key changes: the effect of CLIENT TRACKING.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/sim/redis/clients.h"

namespace quorumlock::sim {

/// Works as in the server: keys of all databases share one table. Clients that have left are
/// noticed only when a notification is due. A client that switches tracking off and on again still
/// gets its notifications.
class Tracking {
  public:
    explicit Tracking(ClientTable& clients) noexcept : clients_(clients) {}

    /// The client has read these keys. If its mode says so, it is notified of their next change.
    void remember(const Client& client, std::span<const std::string_view> keys);
    /// A key has changed or was deleted. Notifies all clients that remembered it, and forgets it.
    void changed(std::string_view key);
    /// All keys were deleted. Notifies all clients that use tracking, whatever they remembered.
    void flushed();
    /// Sends a message to the subscribers of a channel.
    void publish(std::string_view channel, std::string_view text);
    /// Between these two calls, a client's own notifications wait for its reply.
    void command_begins(const Client& client) noexcept { current_ = client.id; }
    void command_ends(Client& client);
    /// The server has restarted.
    void clear();

    const auto& remembered() const noexcept { return remembered_; }
    std::vector<ClientId> take_pushed() { return std::exchange(pushed_, {}); }

  private:
    /// Empty: all keys.
    using Change = std::optional<std::string>;

    void notify_client(Client& client, const Change& change);
    void push(const Client& client, const Change& change);

    ClientTable& clients_;
    std::map<std::string, std::vector<ClientId>, std::less<>> remembered_;
    ClientId current_ = 0;
    std::vector<Change> own_;  // notifications for the current client, until its reply is written
    std::vector<ClientId> pushed_;
};

}  // namespace quorumlock::sim
