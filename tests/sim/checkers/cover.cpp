#include "tests/sim/checkers/cover.h"

#include <algorithm>
#include <span>

namespace quorumlock::sim {

Cover::Key& Cover::key_of(const SimServer& server, std::string_view lock) {
    auto found = keys_.find(lock);
    if (found == keys_.end()) found = keys_.try_emplace(std::string(lock)).first;
    return found->second.at(server.index());
}

void Cover::key_set(const SimServer& server, std::string_view lock, WallMicros expires) {
    Key& key = key_of(server, lock);
    const Host& host = hosts_.at(server.index());
    // If the restart has lost this very lock, it has lost no rival's vote.
    if (!key.there && key.lost_expires <= host.started) key.covers_from = host.quarantine_end;
    key.there = true;
    key.expires = expires;
    key.first_set = std::min(key.first_set, world_.now());
}

void Cover::key_loaded(const SimServer& server, std::string_view lock) {
    key_of(server, lock).there = true;
}

void Cover::key_gone(const SimServer& server, std::string_view lock, bool released) {
    Key& key = key_of(server, lock);
    key.there = false;
    if (!released) key.lost_expires = std::max(key.lost_expires, key.expires);
}

void Cover::restarted(const SimServer& server) {
    Host& host = hosts_.at(server.index());
    if (!plan_.why_unguarded(server.index()).empty()) return;
    if (host.clock_wrong_until > world_.now()) return;
    host.started = server.wall();
    host.quarantine_end = world_.now() + plan_.processes.front().options.max_ttl.count();
}

void Cover::waive_quarantines() {
    for (Host& host : hosts_) host.quarantine_end = 0;
}

void Cover::excuse_clock(int node, Time until) {
    Host& host = hosts_.at(node);
    host.clock_wrong_until = std::max(host.clock_wrong_until, until);
    host.quarantine_end = 0;  // The server reports a wrong age.
}

bool Cover::covers(const SimServer& server, const Key& key, Time until, bool any_key) const {
    if (const Time wrong = hosts_.at(server.index()).clock_wrong_until; key.first_set <= wrong) {
        Nanos longest = plan_.processes.front().options.max_ttl;
        for (const Nanos ttl : plan_.ttls) longest = std::max(longest, ttl);
        if (until <= wrong + longest.count()) return true;
    }
    const Time from = std::min(key.covers_from, quarantine_end(server.index()));
    if (!any_key && world_.now() < from) return false;
    return server.wall_at(until) <= std::max(key.there ? key.expires : 0, key.lost_expires);
}

void Cover::demand(Verdict& verdict, std::string_view lock, Time until, bool any_key) const {
    if (until <= world_.now()) return;
    const auto keys = keys_.find(lock);
    const auto count = std::ranges::count_if(
        std::span(servers_).first(plan_.nodes.size()), [&](const auto& server) {
            return keys != keys_.end() &&
                   covers(*server, keys->second.at(server->index()), until, any_key);
        });
    if (count >= plan_.quorum()) return;
    verdict.report("cover", std::string(lock) + " is promised until " + text_of(until) +
                                ", but only " + std::to_string(count) +
                                " servers would keep a rival out");
}

}  // namespace quorumlock::sim
