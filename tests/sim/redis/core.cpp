#include "tests/sim/redis/core.h"

#include <utility>

#include "tests/sim/redis/cluster_commands.h"
#include "tests/sim/redis/command.h"
#include "tests/sim/redis/sentinel.h"

namespace quorumlock::sim {

namespace {

/// splitmix64
std::uint64_t next_random(std::uint64_t& state) noexcept {
    state += 0x9e3779b97f4a7c15ULL;
    std::uint64_t z = state;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ULL;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebULL;
    return z ^ (z >> 31);
}

std::string hex_digits(std::uint64_t& state, std::size_t count) {
    constexpr char kDigits[] = "0123456789abcdef";
    std::string text;
    while (text.size() < count) text.push_back(kDigits[next_random(state) >> 60]);
    return text;
}

}  // namespace

ProcessIdentity::ProcessIdentity(std::uint64_t seed, WallMicros start)
    : earlier_replication_id(40, '0'), started(start), luck_(seed) {
    run_id = hex_digits(luck_, 40);
    replication_id = hex_digits(luck_, 40);
    pid = 2 + static_cast<std::uint32_t>(next_random(luck_) % 32766);
}

void ProcessIdentity::on_replica() {
    if (!has_backlog) on_synced();
}

void ProcessIdentity::on_synced() {
    history_from_file = false;
    has_backlog = true;
    replication_id = hex_digits(luck_, 40);
    earlier_replication_id.assign(40, '0');
}

void ProcessIdentity::on_loaded(const ProcessIdentity& writer) {
    if (!writer.has_backlog) return;
    has_backlog = history_from_file = true;
    earlier_replication_id = writer.replication_id;
}

void ProcessIdentity::on_promoted() {
    history_from_file = false;
    earlier_replication_id = replication_id;
    replication_id = hex_digits(luck_, 40);
}

RedisCore::RedisCore(SimRedisState& its_state, std::uint64_t run_seed, WallMicros start,
                     SimRedisEvents* events)
    : state(its_state), identity(run_seed, start), events_(events) {
    set_now(start);
    keys(0);
}

void RedisCore::set_now(WallMicros now) noexcept {
    now_ = now;
    now_ms_ = whole_ms_of(now);
}

KeySpace& RedisCore::keys(int database) {
    auto& keys = databases_[static_cast<std::size_t>(database)];
    if (keys == nullptr) {
        keys = std::make_unique<KeySpace>(events_, tracking);
        used_.push_back(keys.get());
    }
    return *keys;
}

ClientId RedisCore::accept(WallMicros now) {
    set_now(now);
    if (clients.open().size() >= state.max_clients) {
        Client& refused = clients.refuse();
        ReplyWriter(refused.output).error("ERR max number of clients reached");
        return refused.id;
    }
    return clients.accept(state.password.empty()).id;
}

void RedisCore::receive(ClientId id, std::string_view bytes, WallMicros now) {
    Client* client = clients.find(id);
    if (client == nullptr || client->closing) return;
    set_now(now);
    resume(*client);
    client->parser.feed(bytes);
    take_commands(*client);
    client->parser.keep();
}

void RedisCore::take_commands(Client& client) {
    while (!client.closing) {
        const bool known = client.authenticated || state.password.empty();
        switch (client.parser.next(words_, known)) {
            case RequestParser::Found::nothing:
                return;
            case RequestParser::Found::command:
                if (client.postponed.empty() && !must_wait(client, words_)) {
                    execute(client, words_);
                } else {
                    client.postponed.emplace_back(words_.begin(), words_.end());
                }
                break;
            case RequestParser::Found::error:
                if (!client.parser.error().empty()) {
                    ReplyWriter(client.output).error(client.parser.error());
                }
                client.closing = true;
                break;
        }
    }
}

/// A command that the server refuses anyway does not wait.
bool RedisCore::must_wait(const Client& client, const Words& words) const {
    const CommandRow* const row = state.pauses_writes ? find_command(state, words) : nullptr;
    if (row == nullptr || !row->takes(words.size())) return false;
    const bool may_write = (row->flags & kWrite) != 0 || row->keys == KeyWords::counted;
    return may_write && refusal(*this, client, *row, words).empty();
}

void RedisCore::resume(Client& client) {
    if (state.pauses_writes) return;
    for (const std::vector<std::string>& words : std::exchange(client.postponed, {})) {
        if (!client.closing) execute(client, Words(words.begin(), words.end()));
    }
}

void RedisCore::execute(Client& client, const Words& words) {
    if (state.upstream_down) return ReplyWriter(client.output).error("upstream failure");
    if (events_ != nullptr) events_->on_command(client.id, words);
    tracking.command_begins(client);
    const CommandRow* row = find_command(state, words);
    if (state.old && row != nullptr && is_younger(*row)) row = nullptr;
    const bool has_state = is_word(words.front(), "client") || is_word(words.front(), "subscribe");
    if (state.proxy >= Proxy::envoy && has_state) {
        return ReplyWriter(client.output)
            .error("ERR unknown command '" + std::string(words.front()) + "'");
    }
    client.database = state.shared_database.value_or(client.database);
    answer(client, row, words);
    if (state.shared_database) state.shared_database = client.database;
    tracking.command_ends(client);
    if (client.asking && !is_word(words.front(), "asking")) client.asking = false;
    // CLIENT CACHING applies to the next command that is not a CLIENT command.
    if (row == nullptr || !row->name.starts_with("client|")) client.tracking.caching = false;
}

void RedisCore::answer(Client& client, const CommandRow* row, const Words& words) {
    ReplyWriter reply(client.output);
    if (state.sentinel && is_word(words.front(), "sentinel")) {
        return answer_as_sentinel(*state.sentinel, identity.run_id, words, reply);
    }
    if (!state.shard.empty() && is_word(words.front(), "cluster")) {
        return answer_cluster_slots(state.shard, reply);
    }
    if (state.cluster && answer_as_member(*state.cluster, client, words, reply)) return;
    if (row == nullptr) return reply.error(unknown_command(words));
    if (!row->takes(words.size())) {
        return reply.error("ERR wrong number of arguments for '" + std::string(row->name) +
                           "' command");
    }
    if (const std::string error = refusal(*this, client, *row, words); !error.empty()) {
        return reply.error(error);
    }
    Call call{*this, client, client.database, words, reply};
    row->run(call);
    if ((row->flags & kReads) != 0) remember(client, words);
}

void RedisCore::remember(const Client& client, const Words& words) {
    if (client.tracking.on) tracking.remember(client, keys_of(*find_command(words), words));
}

void RedisCore::expire(WallMicros now) {
    set_now(now);
    std::vector<std::string> names;  // A copy, because deleting a key changes the original.
    for (const auto& [name, readers] : tracking.remembered()) {
        for (const KeySpace* keys : used_) {
            if (keys->has_expired(name, now_ms_)) names.push_back(name);
        }
    }
    for (const std::string& name : names) {
        for (KeySpace* keys : used_) keys->find(name, moment(0));
    }
}

bool RedisCore::waits_for_expiry() const {
    for (const auto& [name, readers] : tracking.remembered()) {
        for (const KeySpace* keys : used_) {
            if (keys->is_mortal(name)) return true;
        }
    }
    return false;
}

void RedisCore::restart(bool keep_data, std::uint64_t run_seed, WallMicros now) {
    if (state.proxy == Proxy::none) clients.clear();
    tracking.clear();
    scripts.clear();
    state.replicas_since.reset();
    const ProcessIdentity former = identity;
    identity = ProcessIdentity(run_seed, now);
    if (keep_data) identity.on_loaded(former);
    set_now(now);
    if (!keep_data) flush_all(Gone::crashed, 0);
}

void RedisCore::save() {
    for (KeySpace* keys : used_) keys->save();
}

void RedisCore::load() {
    for (KeySpace* keys : used_) keys->load(now_ms_);
}

void RedisCore::flush_all(Gone why, ClientId by) {
    for (KeySpace* keys : used_) keys->clear(why, moment(by));
    tracking.flushed();
}

}  // namespace quorumlock::sim
