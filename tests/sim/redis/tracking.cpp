#include "tests/sim/redis/tracking.h"

#include <algorithm>

#include "tests/sim/redis/reply.h"

namespace quorumlock::sim {

void Tracking::remember(const Client& client, std::span<const std::string_view> keys) {
    const ClientTracking& mode = client.tracking;
    if ((mode.opt_in && !mode.caching) || (mode.opt_out && mode.caching)) return;
    for (const std::string_view key : keys) {
        const auto found = remembered_.find(key);
        auto& ids = found != remembered_.end() ? found->second : remembered_[std::string(key)];
        if (std::find(ids.begin(), ids.end(), client.id) == ids.end()) ids.push_back(client.id);
    }
}

void Tracking::changed(std::string_view key) {
    const auto found = remembered_.find(key);
    if (found == remembered_.end()) return;
    const Change change(found->first);
    // Clients are notified in the order of their ids, as the server does.
    std::vector<ClientId> ids = std::move(found->second);
    std::sort(ids.begin(), ids.end());
    remembered_.erase(found);
    for (const ClientId id : ids) {
        Client* const client = clients_.find_open(id);
        if (client == nullptr || !client->tracking.on) continue;
        if (client->tracking.no_loop && id == current_) continue;
        notify_client(*client, change);
    }
}

void Tracking::flushed() {
    for (const ClientId id : clients_.open()) {
        Client& client = *clients_.find(id);
        if (client.tracking.on) notify_client(client, {});
    }
    remembered_.clear();
}

void Tracking::publish(std::string_view channel, std::string_view text) {
    for (const ClientId id : clients_.open()) {
        Client& client = *clients_.find(id);
        if (!client.channels.contains(channel)) continue;
        ReplyWriter message(client.output);
        message.array(3);
        message.bulk("message");
        message.bulk(channel);
        message.bulk(text);
        pushed_.push_back(id);
    }
}

void Tracking::command_ends(Client& client) {
    current_ = 0;
    for (const Change& change : std::exchange(own_, {})) push(client, change);
}

void Tracking::clear() {
    remembered_.clear();
    own_.clear();
    pushed_.clear();
}

void Tracking::notify_client(Client& client, const Change& change) {
    if (client.id == current_) {
        own_.push_back(change);
    } else {
        push(client, change);
    }
}

/// With RESP2, notifications go only to another connection, which must be subscribed to some
/// channel.
void Tracking::push(const Client& client, const Change& change) {
    Client* const to = clients_.find_open(client.tracking.redirect);
    if (to == nullptr || !to->is_subscriber()) return;
    ReplyWriter message(to->output);
    message.array(3);
    message.bulk("message");
    message.bulk("__redis__:invalidate");
    if (change) {
        message.array(1);
        message.bulk(*change);
    } else {
        message.null();
    }
    if (std::find(pushed_.begin(), pushed_.end(), to->id) == pushed_.end()) {
        pushed_.push_back(to->id);
    }
}

}  // namespace quorumlock::sim
