#include "lib/nodes/redis/connecting/name_watch.h"

#include <algorithm>
#include <chrono>

namespace quorumlock::nodes {

namespace {

constexpr Nanos kNameLasts = std::chrono::seconds(5);
/// A name service may return a few of a server's addresses each time.
constexpr int kMaxNameMisses = 3;

}  // namespace

void NameWatch::start(const RedisSession& session, std::string_view run_id) {
    if (!session.by_name() || uri_.host == "localhost") return;
    address_ = session.address();
    checked_ = session.addresses();
    run_id_ = run_id;
    misses_ = 0;
    // No look-up has confirmed this address, so the name may have moved already (N17).
    if (session.guessed()) return look_up();
    wait();
}

void NameWatch::stop() {
    env_.disarm(alarm_);
    env_.unpost(moved_);
    lookup_.reset();
    others_.reset();
}

void NameWatch::wait() { env_.arm(alarm_, env_.event_now() + kNameLasts); }

/// There is no time limit, so that look-ups don't pile up in a resolver that hangs.
void NameWatch::look_up() { lookup_ = env_.look_up(uri_.host, *this); }

void NameWatch::on_addresses(std::span<const std::string> addresses, const Cause& /*why*/) {
    if (addresses.empty()) return wait();  // Locks outlast an outage of the name service.
    misses_ = std::ranges::count(addresses, address_) == 0 ? misses_ + 1 : 0;
    // Without a run_id, only the address can tell one server from another.
    if (run_id_.empty()) return misses_ < kMaxNameMisses ? wait() : env_.post(moved_);
    if (misses_ == 0 && std::ranges::is_permutation(addresses, checked_)) return wait();
    std::string password;
    Cause unread;
    if (!read_secret(uri_, env_, password, unread)) return wait();
    checked_.assign(addresses.begin(), addresses.end());
    others_ = std::make_unique<OtherAddresses>(checked_, run_id_, limit_, uri_, password, env_,
                                               others_known_);
}

void NameWatch::on_others_known() {
    const bool has_moved = !others_->other().empty();
    others_.reset();
    if (has_moved) return env_.post(moved_);
    wait();
}

}  // namespace quorumlock::nodes
