#include "tests/sim/redis/sim_redis.h"

#include <utility>

#include "lib/base/check.h"
#include "tests/sim/redis/core.h"

namespace quorumlock::sim {

struct SimRedis::Impl {
    RedisCore core;
};

SimRedis::SimRedis(std::uint64_t run_seed, WallMicros now, SimRedisEvents* events)
    : impl_(new Impl{RedisCore(state, run_seed, now, events)}) {}

SimRedis::~SimRedis() = default;

ClientId SimRedis::accept(WallMicros now) { return impl_->core.accept(now); }

void SimRedis::receive(ClientId client, std::string_view bytes, WallMicros now) {
    impl_->core.receive(client, bytes, now);
}

std::string& SimRedis::output(ClientId client) {
    Client* const found = impl_->core.clients.find(client);
    QL_CHECK(found != nullptr);
    return found->output;
}

bool SimRedis::closing(ClientId client) const {
    const Client* const found = std::as_const(impl_->core.clients).find(client);
    return found == nullptr || found->closing;
}

std::vector<ClientId> SimRedis::take_pushed() { return impl_->core.tracking.take_pushed(); }

std::vector<std::string> SimRedis::tracked() const {
    std::vector<std::string> keys;
    for (const auto& entry : impl_->core.tracking.remembered()) keys.push_back(entry.first);
    return keys;
}

void SimRedis::touch(std::string_view key) { impl_->core.tracking.changed(key); }

void SimRedis::publish(std::string_view channel, std::string_view text) {
    impl_->core.tracking.publish(channel, text);
}

void SimRedis::expire(WallMicros now) { impl_->core.expire(now); }

bool SimRedis::waits_for_expiry() const { return impl_->core.waits_for_expiry(); }

void SimRedis::disconnect(ClientId client) { impl_->core.clients.erase(client); }

void SimRedis::restart(bool keep_data, std::uint64_t run_seed, WallMicros now) {
    impl_->core.restart(keep_data, run_seed, now);
}

void SimRedis::fail_over(std::uint64_t run_seed, WallMicros now) {
    constexpr WallMicros kDay = 86'400'000'000;
    restart(false, run_seed, now);
    impl_->core.identity.started -= kDay;
    impl_->core.identity.on_promoted();
}

void SimRedis::save() { impl_->core.save(); }

void SimRedis::load(WallMicros now) {
    impl_->core.set_now(now);
    impl_->core.load();
}

void SimRedis::flush_all(WallMicros now) {
    impl_->core.set_now(now);
    impl_->core.flush_all(Gone::flushed, 0);
}

void SimRedis::sync(WallMicros now) {
    impl_->core.set_now(now);
    impl_->core.flush_all(Gone::crashed, 0);
    impl_->core.identity.on_synced();
}

void SimRedis::promote() {
    if (!std::exchange(state.readonly, false)) return;
    state.stale = false;
    state.replicas_since.reset();
    impl_->core.identity.on_promoted();
}

bool SimRedis::has_history() const {
    return impl_->core.identity.earlier_replication_id != std::string(40, '0');
}

bool SimRedis::shows_promotion() const {
    return has_history() && !impl_->core.identity.history_from_file;
}

void SimRedis::serve_replica() { impl_->core.identity.on_replica(); }

void SimRedis::load_script(std::string_view text) {
    std::string error;
    QL_CHECK(impl_->core.scripts.load(text, error) != nullptr);
}

void SimRedis::flush_scripts() { impl_->core.scripts.clear(); }

bool SimRedis::has_script(std::string_view sha) const {
    return impl_->core.scripts.find(sha) != nullptr;
}

bool SimRedis::delete_key(std::string_view key, WallMicros now) {
    impl_->core.set_now(now);
    KeySpace& keys = impl_->core.keys(0);
    const Moment moment = impl_->core.moment_by_hand();
    Key* const found = keys.find(key, moment);
    if (found != nullptr) keys.erase(*found, Gone::deleted, moment);
    return found != nullptr;
}

void SimRedis::put_key(const Key& key, WallMicros now) {
    impl_->core.set_now(now);
    impl_->core.keys(0).put(key, impl_->core.moment_by_hand());
}

void SimRedis::plant_list(std::string_view key, WallMicros now) {
    impl_->core.set_now(now);
    KeySpace& keys = impl_->core.keys(0);
    const Moment moment = impl_->core.moment_by_hand();
    if (Key* found = keys.find(key, moment)) keys.erase(*found, Gone::overwritten, moment);
    keys.set_list(nullptr, key, 1, moment);
}

const std::string* SimRedis::value(std::string_view key, WallMicros now) const {
    const Key* const found = std::as_const(impl_->core).keys().peek(key, whole_ms_of(now));
    return found == nullptr ? nullptr : &found->value;
}

std::optional<WallMicros> SimRedis::expires(std::string_view key, WallMicros now) const {
    const Key* const found = std::as_const(impl_->core).keys().peek(key, whole_ms_of(now));
    if (found == nullptr || found->expires_ms == kNeverMs) return {};
    return gone_at(found->expires_ms);
}

std::size_t SimRedis::keys(WallMicros now) const {
    return std::as_const(impl_->core).keys().count(whole_ms_of(now));
}

const Key* SimRedis::key(std::string_view name, WallMicros now) const {
    return std::as_const(impl_->core).keys().peek(name, whole_ms_of(now));
}

std::vector<std::string> SimRedis::key_names(WallMicros now) const {
    return std::as_const(impl_->core).keys().names(whole_ms_of(now));
}

const std::string& SimRedis::run_id() const { return impl_->core.identity.run_id; }
WallMicros SimRedis::started() const { return impl_->core.identity.started; }

}  // namespace quorumlock::sim
