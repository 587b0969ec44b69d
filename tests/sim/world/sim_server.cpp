#include "tests/sim/world/sim_server.h"

#include <algorithm>
#include <utility>

#include "lib/nodes/redis/database_pin.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/resp/writer.h"

namespace quorumlock::sim {

namespace {

/// Bytes that are not replies, from a program that does not speak Redis, or no longer does. None
/// may be taken for the reply to a command.
constexpr std::string_view kGarbageBytes[] = {
    "HTTP/1.1 400 Bad Request\r\n\r\n",
    "\x15\x03\x01\x00\x02\x02\x50",
    "$1073741824\r\n",
    "*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n*1\r\n:1\r\n",
    "*-5\r\n",
    "*2147483647\r\n",
    "$abc\r\n",
    "*0\r\n",
};

bool is_round_command(std::string_view bytes) {
    return bytes.find("\r\nSET\r\n") != bytes.npos || bytes.find("\r\nEVAL") != bytes.npos ||
           bytes.find("\r\nDEL") != bytes.npos;
}

/// Whether rule N7 counts this command: it belongs to a round and is not a release. A release has
/// five words, or six for a reader.
bool is_ask(const std::vector<std::string_view>& words) {
    if (words[0] == "DEL") return true;  // of a holder's note
    if (!words[0].starts_with("EVAL"))
        return words[0] == "SET" && words[1].find(nodes::kCounterPrefix) == words[1].npos;
    if (words[1] == nodes::kRecordScript || words[1] == nodes::kFindDeleteScript) return false;
    if (words.size() > 3 && words[3].contains(kMarkKey)) return false;
    if (std::ranges::find(words, "leave") != words.end()) return false;  // It is like an undo.
    const bool shared = words[1] == nodes::kSharedSha || words[1] == nodes::kSharedScript;
    return words.size() != (shared ? 6 : 5);
}

/// The checkers see a command as it would be sent without a proxy.
std::vector<std::string_view> without_pin(std::vector<std::string_view> words) {
    words[1].remove_prefix(words[1].find(nodes::kAfterDatabase) + nodes::kAfterDatabase.size());
    if (words[1] != nodes::kOneCommand) return words;
    std::swap(words[3], words[4]);
    return {words.begin() + 3, words.end()};
}

/// Whether this is exactly one complete reply, on one line.
bool is_single_reply(std::string_view reply) { return reply.find('\n') + 1 == reply.size(); }

}  // namespace

SimServer::SimServer(World& world, std::uint64_t seed, int index, const ServerTraits& traits,
                     ServerEvents& events)
    : world_(world),
      index_(index),
      traits_(traits),
      events_(events),
      clock_(traits.wall * kMicro, traits.ppm),
      luck_(seed, Luck::server, static_cast<std::uint64_t>(index)),
      redis_(luck_.next(), traits.wall - traits.uptime, this),
      service_(traits.service) {
    redis_.state.checks_scripts = true;
    redis_.state.proxy = traits.proxy;
    if (!traits.is_new) serve_probation();
}

void SimServer::serve_probation() { redis_.load_script(nodes::kProbationScript); }

// ---- events for the checkers ----

void SimServer::on_command(ClientId by, const std::vector<std::string_view>& words) {
    if (words.size() > 3 && words[1].starts_with(nodes::kBeforeDatabase))
        return on_command(by, without_pin(words));
    if (words.size() > 3 && words[1] == nodes::kInfoScript) return on_command(by, {"INFO"});
    if (words.size() > 1 && words[1] == "KILL") may_have_closed_ = true;
    // Four SCRIPT commands end the handshake. The client repeats one that got BUSY or LOADING.
    if (serving_ != nullptr && (!serving_->handshake_done || serving_->handshake_refused) &&
        words[0] == "SCRIPT" && ++serving_->scripts % 4 == 0) {
        serving_->handshake_done = true;
        serving_->handshake_refused = redis_.state.busy || redis_.state.loading;
        events_.on_handshake(*serving_);
    }
    if (serving_ != nullptr && words[0] == "SUBSCRIBE" && traits_.proxy < Proxy::envoy)
        serving_->subscribes = true;
    if (serving_ != nullptr && is_ask(words)) ++serving_->asks;
    if (before_vote_ && is_ask(words)) std::exchange(before_vote_, {})();
    events_.on_command(*this, serving_, written_, words);
}

void SimServer::on_key_set(std::string_view key, std::string_view value, WallMicros expires,
                           ClientId) {
    events_.on_key_set(*this, serving_, key, value, expires);
}

void SimServer::on_key_loaded(std::string_view key, std::string_view value) {
    events_.on_key_loaded(*this, key, value);
}

void SimServer::on_key_gone(std::string_view key, std::string_view value, Gone why, ClientId) {
    events_.on_key_gone(*this, serving_, key, value, why);
}

// ---- serving ----

void SimServer::connected(Link& link) {
    if (process_down_ && behind_retrying_proxy) return retrying_proxy_.hold(link);
    if (traits_.capacity.handshake == 0) return readable(link);
    acceptor_.add(link);
}

bool SimServer::take_from_proxy(Link& link) {
    if (process_down_) return false;
    if (traits_.capacity.handshake == 0) link.end_handshake();
    connected(link);
    return true;
}

void SimServer::readable(Link& link) {
    // Redis answers a knock as it accepts it, and so before the commands that have piled up.
    const bool is_running = frozen_ == 0 || traits_.middlebox == Middlebox::ends_tls;
    if (link.bypasses_tls && !link.awaits_handshake && is_running && !process_down_) {
        answer_knock(link);
        return schedule();  // Commands may have waited for this connection.
    }
    if (link.awaits_handshake || std::exchange(link.queued_at_server, true)) return;
    ready_.push_back(&link);
    schedule();
}

void SimServer::schedule() {
    const bool silent = frozen_ > 0 || (process_down_ && !redis_.state.upstream_down);
    if (ready_.empty() || silent || acceptor_.delays_commands() || serve_.armed()) return;
    world_.arm(serve_, std::max(world_.now(), busy_until_) + service_);
}

void SimServer::serve() {
    serving_now_.swap(ready_);
    for (Link* const link : serving_now_) {
        link->queued_at_server = false;
        serve_link(*link);
    }
    serving_now_.clear();
    send_pushes();
    busy_until_ = world_.now();
    schedule();
}

void SimServer::answer_knock(Link& link) {
    if (link.peer() != Link::Peer::backlog || !link.up().arrived()) return;
    const bool is_tls =
        link.up().front().ending == Ending::none && link.up().front_bytes().starts_with("\x16");
    if (!is_tls && traits_.middlebox == Middlebox::inspects) return;
    if (is_tls) link.reply("\x16\x03\x03");
    link.server_closes(Ending::fin);
}

void SimServer::serve_link(Link& link) {
    if (link.bypasses_tls) return answer_knock(link);
    if (link.peer() == Link::Peer::backlog) {
        link.accepted(redis_.accept(wall()));
        links_.push_back(&link);
    } else if (link.peer() != Link::Peer::talking) {
        return;
    }
    const bool talking = feed(link);
    // A command of this client may have closed other connections. In a fleet, they are too many to
    // check after each command.
    const bool checks = std::exchange(may_have_closed_, false);
    for (std::size_t i = 0; checks && i < links_.size();) {
        Link& other = *links_[i];
        if (&other != &link && redis_.closing(other.client_id)) {
            close(other, Ending::reset);
        } else {
            ++i;
        }
    }
    if (talking) answer(link);
}

/// Returns false if the connection has ended.
bool SimServer::feed(Link& link) {
    Pipe& up = link.up();
    bool took = false;
    while (up.arrived()) {
        if (up.front().ending != Ending::none) {
            lost(link);
            link.server_closes(Ending::fin);
            return false;
        }
        const std::string_view bytes = up.front_bytes();
        const bool round =
            (link.cut_request || link.cut_reply) && link.handshake_done && is_round_command(bytes);
        if (round && std::exchange(link.cut_request, false)) {
            link.break_now();
            return false;
        }
        serving_ = &link;
        link.last_read = world_.now();
        written_ = up.front().written;
        redis_.receive(link.client_id, bytes, wall());
        serving_ = nullptr;
        up.take(bytes.size());
        took = true;
        if (round && std::exchange(link.cut_reply, false)) {
            link.break_now();
            return false;
        }
        if (redis_.closing(link.client_id)) break;
    }
    if (took) link.drained();
    return true;
}

void SimServer::answer(Link& link) {
    std::string& output = redis_.output(link.client_id);
    if (!output.empty()) {
        if (link.spoil != 0 && (link.handshake_done || link.subscribes)) {
            const std::uint8_t kind = std::exchange(link.spoil, std::uint8_t{0});
            if (kind > std::size(kGarbageBytes)) {
                // Acts like a proxy that returns an error for a command that was executed.
                if (is_single_reply(output)) output = "-ERR upstream has gone away\r\n";
            } else {
                output = kGarbageBytes[kind - 1];
            }
        }
        world_.trace().note(world_.now(), Mark::replied, link.number(), output, [&] {
            return name() + " answers #" + std::to_string(link.number()) + ": " + in_words(output);
        });
        link.reply(output);
        output.clear();
    }
    if (redis_.closing(link.client_id)) {
        close(link, link.up().arrived() ? Ending::reset : Ending::fin);
    }
}

void SimServer::close(Link& link, Ending ending) {
    lost(link);
    link.server_closes(ending);
}

void SimServer::touch(std::string_view key) {
    if (process_down_) return;
    redis_.touch(key);
    send_pushes();
}

void SimServer::publish(std::string_view channel, std::string_view text) {
    redis_.publish(channel, text);
    send_pushes();
}

/// Sends the notifications that a command or an expiry has caused. They leave with the replies.
void SimServer::send_pushes() {
    if (frozen_ > 0 || process_down_) return;
    for (const ClientId id : redis_.take_pushed()) {
        Link* const link = link_of(id);
        if (link == nullptr) continue;
        if (std::exchange(link->cut_reply, false)) {
            link->break_now();
        } else {
            answer(*link);
        }
    }
    await_expiry();
}

/// A server looks for expired keys some ten times a second, between its commands.
void SimServer::await_expiry() {
    constexpr Time kLongest = 150 * kMilli;
    if (expire_.armed() || !redis_.waits_for_expiry()) return;
    world_.arm(expire_, world_.now() + 1 + static_cast<Time>(luck_.below(kLongest)));
}

void SimServer::expire() {
    const SimRedisState& state = redis_.state;
    if (!state.busy && !state.loading) redis_.expire(wall());
    send_pushes();
}

Link* SimServer::link_of(ClientId id) noexcept {
    const auto found = std::find_if(links_.begin(), links_.end(),
                                    [id](const Link* link) { return link->client_id == id; });
    return found == links_.end() ? nullptr : *found;
}

void SimServer::lost(Link& link) {
    if (link.peer() != Link::Peer::talking) return;
    redis_.disconnect(link.client_id);
    links_.erase(std::remove(links_.begin(), links_.end(), &link), links_.end());
}

// ---- faults ----

void SimServer::freeze() {
    if (frozen_++ > 0) return;
    acceptor_.set_frozen(traits_.middlebox != Middlebox::ends_tls);
    world_.disarm(serve_);
    world_.disarm(expire_);
}

void SimServer::thaw() {
    if (--frozen_ > 0) return;
    acceptor_.set_frozen(false);
    // After a long stop, a server may read its connections in any order.
    for (std::size_t i = ready_.size(); i > 1; --i) {
        const std::size_t other = luck_.below(i);
        std::swap(ready_[i - 1], ready_[other]);
    }
    send_pushes();
    schedule();
}

void SimServer::resume_writes() {
    redis_.state.pauses_writes = false;
    for (Link* const link : std::vector(links_)) {
        if (link->peer() != Link::Peer::talking) continue;
        serving_ = link;
        redis_.receive(link->client_id, {}, wall());
        serving_ = nullptr;
        readable(*link);  // Its next turn sends the replies.
    }
}

void SimServer::crash(bool host) {
    process_down_ = true;
    world_.disarm(serve_);
    world_.disarm(expire_);
    if (traits_.proxy != Proxy::none) {
        redis_.state.upstream_down = traits_.proxy_fails;
        return schedule();
    }
    host_down_ = host;
    for (Link* const link : acceptor_.crash()) ready_.push_back(link);
    for (Link* const link : ready_) {
        link->queued_at_server = false;
        if (link->peer() != Link::Peer::backlog) continue;
        host ? link->forget_server() : link->server_closes(Ending::reset);
    }
    ready_.clear();
    std::vector<Link*> ended;
    ended.swap(links_);
    for (Link* const link : ended) {
        if (host) {
            link->forget_server();
        } else {
            link->server_closes(link->up().arrived() ? Ending::reset : Ending::fin);
        }
    }
}

void SimServer::start_again(bool keep_data, bool saved) {
    process_down_ = false;
    may_have_closed_ = true;
    host_down_ = redis_.state.upstream_down = false;
    busy_until_ = world_.now();
    redis_.restart(keep_data && !saved, luck_.next(), wall());
    if (saved) redis_.load(wall());
    events_.on_restart(*this);
    schedule();
}

void SimServer::flush_all() {
    redis_.flush_all(wall());
    send_pushes();
}

void SimServer::sync() {
    redis_.sync(wall());
    send_pushes();
}

bool SimServer::awaits_bytes_for(Time time) const {
    return std::ranges::any_of(links_, [&](Link* link) {
        return link->up().under_way() && link->up().last_at() >= world_.now() + time;
    });
}

void SimServer::end_idle(Time than) {
    std::vector<Link*> idle = links_;
    std::erase_if(idle, [&](Link* link) {
        return link->subscribes || link->up().arrived() || world_.now() - link->last_read < than;
    });
    for (Link* const link : idle) close(*link, Ending::fin);
}

void SimServer::jump(std::int64_t micros) {
    clock_.jump(world_.now(), micros * kMicro);
    events_.on_clock_changed(*this, micros > 0);
}

void SimServer::set_rate(std::int64_t ppm) {
    clock_.set_rate(world_.now(), ppm);
    events_.on_clock_changed(*this, false);
}

std::string SimServer::execute(std::initializer_list<std::string_view> words) {
    return execute(std::vector<std::string_view>(words));
}

std::string SimServer::execute(const std::vector<std::string_view>& words) {
    if (process_down_ || frozen_ > 0) return {};
    const ClientId stranger = redis_.accept(wall());
    std::string bytes;
    if (!redis_.state.password.empty()) {
        resp::append_command(bytes, {"AUTH", redis_.state.password});
    }
    resp::append_command(bytes, {"SELECT", std::to_string(traits_.database)});
    redis_.receive(stranger, bytes, wall());
    redis_.output(stranger).clear();
    bytes = "*" + std::to_string(words.size()) + "\r\n";
    for (const std::string_view word : words) {
        bytes.append("$" + std::to_string(word.size()) + "\r\n").append(word).append("\r\n");
    }
    redis_.receive(stranger, bytes, wall());
    std::string reply;
    reply.swap(redis_.output(stranger));
    redis_.disconnect(stranger);
    send_pushes();
    return reply;
}

}  // namespace quorumlock::sim
