#include "tests/sim/cluster/cluster_judge.h"

#include <algorithm>
#include <ranges>

#include "lib/nodes/redis/redis_scripts.h"
#include "lib/protocol/server_mark.h"

namespace quorumlock::sim {

namespace {

/// A ping may reveal a failback much later. Then a program connects again, and reads the map.
constexpr int kRequestsOfOneReconnect = 10;

Plan with_one_server_for_each_node(Plan plan) {
    plan.nodes.resize(plan.voters());
    return plan;
}

}  // namespace

ClusterJudge::ClusterJudge(const Plan& plan, Stage& stage, SimCluster& cluster)
    : plan_(plan),
      of_nodes_(with_one_server_for_each_node(plan)),
      stage_(stage),
      cluster_(cluster) {
    stage.watcher = this;
}

// ---- what the servers do ----

SimServer& ClusterJudge::as_node(SimServer& server) {
    return SimCluster::member_of(server) == kNoMember ? server : cluster_.server(0);
}

std::string_view ClusterJudge::lock_of(std::string_view key) const {
    key.remove_prefix(plan_.prefix.size());
    return key.starts_with("quorumlock:") ? std::string_view() : key;
}

void ClusterJudge::on_command(SimServer& server, Link* link, std::int64_t /*written*/,
                              const std::vector<std::string_view>& words) {
    fences.read(words);
    in_acquire_ =
        words.size() > 1 && (words[1] == nodes::kAcquireSha || words[1] == nodes::kAcquireScript);
    const bool is_first = first_commands_.emplace(link->number(), stage_.world.now()).second;
    const bool is_ping = words[0] == "PING" || words[0] == "INFO";
    const bool is_handshake = words[0] == "CLIENT" || words[0] == "SCRIPT";
    if (!must_be_quiet_ || (!is_first && (is_ping || is_handshake))) return;
    // No mark can be read or written while the cluster is down, so programs keep asking.
    const auto has_changed = [this](int member) { return has_restarted_or_was_promoted(member); };
    const bool is_for_mark =
        (words.size() > 3 && words[3].contains(kMarkKey)) ||
        std::ranges::any_of(std::views::iota(0, SimCluster::kMembers), has_changed);
    if (!is_first && cluster_.is_down() && is_for_mark) return;
    if (++idle_requests_[link->process().index()] <= kRequestsOfOneReconnect) return;
    verdict.report("quiet", link->process().name() + " is idle, but keeps sending " +
                                std::string(words[0]) + " to " + server.name());
}

void ClusterJudge::on_key_set(SimServer& server, Link* link, std::string_view key,
                              std::string_view value, WallMicros expires) {
    if (cluster_.is_copying()) return;
    const std::string_view lock = lock_of(key);
    const int member = SimCluster::member_of(server);
    // A key can expire on a member that no longer has its slot, where nobody notices.
    if (member != kNoMember && std::exchange(expiries_[std::string(key)], expires) <= server.wall())
        fences.key_gone(as_node(server), key, /*expired=*/true);
    fences.key_set(as_node(server), key, value, expires);
    if (!lock.empty()) cover.key_set(as_node(server), lock, expires);
    if (std::ranges::count(plan_.resources, lock) > 0) labels.key_set(value);
    if (member == kNoMember) return;
    cluster_.replicate(member, key, server.redis().key(key, server.wall()));
    if (key.contains(kMarkKey)) check_mark(member, value);
    if (lock.empty()) return;
    writers_[std::string(lock)].emplace(link->process().index(), link->service);
    if (in_acquire_) check_quarantine(member, *link);
}

void ClusterJudge::on_key_gone(SimServer& server, Link* link, std::string_view key,
                               std::string_view value, Gone why) {
    if (cluster_.is_copying() || why == Gone::overwritten) return;
    const std::string_view lock = lock_of(key);
    const int member = SimCluster::member_of(server);
    const bool is_stale =
        member != kNoMember && why == Gone::expired && member != cluster_.owner(hash_slot(key));
    if (is_stale) return;
    fences.key_gone(as_node(server), key, why == Gone::expired);
    if (!lock.empty()) cover.key_gone(as_node(server), lock, why == Gone::deleted);
    if (member == kNoMember || why != Gone::deleted) return;
    cluster_.replicate(member, key, nullptr);
    writers_.erase(std::string(lock));
    if (!lock.empty() && link != nullptr)
        deletions_.emplace(value, Deletion{stage_.world.now(), link});
}

void ClusterJudge::check_quarantine(int member, Link& link) {
    const Service service{link.process().index(), link.service};
    const Promotion& promotion = promotions_.at(member);
    reached_.at(member).insert(service);
    // On an older connection, the server executes the acquire that follows the revealing INFO.
    if (first_commands_.at(link.number()) < promotion.at) return;
    const Nanos max_ttl = plan_.processes.front().options.max_ttl;
    if (stage_.world.now() > promotion.at + max_ttl.count()) return;
    if (misses_failovers() && !promotion.reached_former.contains(service)) return;
    verdict.report("quarantines", cluster_.server(member).name() + " was promoted at " +
                                      text_of(promotion.at) + ", and grants a lock to " +
                                      link.process().name());
}

bool ClusterJudge::has_restarted_or_was_promoted(int member) const {
    return cluster_.server(member).redis().started() > plan_.nodes.front().server.wall ||
           promotions_.at(member).at != kNever;
}

void ClusterJudge::check_mark(int member, std::string_view text) {
    if (has_restarted_or_was_promoted(member)) return;
    SimServer& server = cluster_.server(member);
    if (protocol::ServerMark::parse(text).value().shows_loss())
        verdict.report("quarantines", "the healthy " + server.name() + " gets a quarantine");
}

void ClusterJudge::promoted(int former, int successor, const std::vector<std::string>& lost) {
    promotions_.at(successor) = {stage_.world.now(), reached_.at(former)};
    SimServer& its = cluster_.server(successor);
    SimServer& node = as_node(its);
    for (const std::string& key : lost) {
        lost_writes_[hash_slot(key)] = stage_.world.now();
        fences.key_gone(node, key, /*expired=*/false);
        if (!lock_of(key).empty()) cover.key_gone(node, lock_of(key), /*released=*/false);
        const Key* const older = its.redis().key(key, its.wall());
        if (older == nullptr) continue;
        expiries_[key] = its.redis().expires(key, its.wall()).value_or(kNoExpiry);
        fences.key_loaded(node, key, older->value);
        if (lock_of(key).empty()) continue;
        cover.key_loaded(node, lock_of(key));
        const std::string* const newer = cluster_.server(former).redis().value(key, its.wall());
        if (newer == nullptr || *newer != older->value)
            stale_keys_[std::string(lock_of(key))] = stage_.world.now();
    }
}

// ---- what the programs see ----

Sharing& ClusterJudge::holders_of(std::string_view name) {
    const std::string key(name);
    const auto [place, is_new] = holders_.try_emplace(key, of_nodes_, fences, cover, verdict, key);
    if (is_new) {
        place->second.excuses = [this, key](const Share& one, const Share& other) {
            return excuses_overlap(key, one, other);
        };
    }
    return place->second;
}

bool ClusterJudge::excuses_overlap(const std::string& name, const Share& one, const Share& other) {
    const Time first_began = std::min(one.begin, other.begin);
    if (!misses_failovers() || !has_lost_write(first_began - kSecond, name)) return false;
    excuse(excuse::kNoMark);
    return true;
}

void ClusterJudge::poll(SimProcess& process) {
    for (auto& [name, holders] : holders_) holders.poll(process);
}

bool ClusterJudge::has_lost_write(Time since, std::string_view name) const {
    since = std::max(since, stage_.world.now() - kClusterTtl.count());
    const int slot = hash_slot(plan_.key(std::string(name)));
    return std::ranges::any_of(lost_writes_, [&](const auto& each) {
        return each.second >= since && (name.empty() || each.first == slot);
    });
}

bool ClusterJudge::deleted_on_ended_connection(const SimProcess& process, std::string_view token,
                                               Time since) const {
    const auto found = deletions_.lower_bound(token);  // A value begins with its token.
    if (found == deletions_.end() || !found->first.starts_with(token)) return false;
    const auto [at, link] = found->second;
    return at >= since && &link->process() == &process && !link->has_client();
}

void ClusterJudge::lost(const SimProcess& process, std::string_view name, Time asked) {
    if (has_lost_write(asked, name)) return excuse("a failover loses a lock");
    verdict.report("loss", process.name() + " has lost " + std::string(name) +
                               ", for which it asked at " + text_of(asked));
}

void ClusterJudge::holder_lost(const SimProcess& process, std::string_view name, Time asked) {
    const auto stale = stale_keys_.find(name);
    const bool restores = plan_.trusts_holders() && !misses_failovers();
    if (!restores || (stale != stale_keys_.end() && stale->second >= asked))
        return lost(process, name, asked);
    verdict.report("loss", process.name() + " has not restored " + std::string(name) +
                               ", for which it asked at " + text_of(asked));
}

void ClusterJudge::closed(const SimProcess& process, const Result<void>& result, bool all_is_well) {
    if (!result && all_is_well)
        verdict.report("closing", process.name() + ": " + result.error().to_string());
    // A close does not wait long for a minority (rule R6).
    if (!result || plan_.voters() > 1) gave_up_.emplace(process.index(), process.service);
}

bool ClusterJudge::excuses_leftover(const std::string& lock) {
    const auto gave_up = [this](const Service& writer) { return gave_up_.contains(writer); };
    const auto other_node_has_it = [&](int index) {
        SimServer& server = *stage_.servers.at(index);
        return server.redis().key(plan_.key(lock), server.wall()) != nullptr;
    };
    if (has_lost_write(0, lock)) {
        excuse("a failover loses a release");
    } else if (std::ranges::any_of(writers_[lock], gave_up)) {
        excuse("a close in an outage");
    } else if (abandoned_.contains(lock)) {
        excuse("nobody adopts a lock");
    } else if (plan_.voters() > 1 && !other_node_has_it(1) && !other_node_has_it(2)) {
        excuse("a key on a minority");
    } else {
        return false;
    }
    return true;
}

void ClusterJudge::demand_no_locks() {
    if (cluster_.is_down()) return;
    for (int shard = 0; shard < SimCluster::kShards; ++shard) {
        SimServer& server = cluster_.server(cluster_.primary(shard));
        for (const std::string& key : server.redis().key_names(server.wall())) {
            const std::string lock(lock_of(key));
            if (lock.empty() || cluster_.owner(hash_slot(key)) == kNoMember) continue;
            if (excuses_leftover(lock)) continue;
            verdict.report("released", server.name() + " still has " + key + " for token " +
                                           server.redis().value(key, server.wall())->substr(0, 6));
        }
    }
}

}  // namespace quorumlock::sim
