#include "tools/cli/locks/missing_locks.h"

#include <algorithm>
#include <chrono>
#include <string_view>

#include <quorumlock/token.h>

#include "lib/base/shell_word.h"
#include "lib/base/text.h"
#include "tools/cli/common/own_loop.h"
#include "tools/cli/servers/lock_searches.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

/// Returns no servers if one of them could not be searched.
std::vector<LockSearches::Server> search_every_server(const Settings& settings, bool every_key,
                                                      nodes::FoundLocks& found) {
    found.by_name.clear();
    OwnLoop loop;
    if (!loop.open()) return {};
    nodes::LockSearchOptions options;
    options.time_limit = settings.service.connect_timeout;
    options.client_name = settings.service.client_name;
    options.every_key = every_key;
    if (!every_key) options.prefix = settings.service.prefix;
    LockSearches searches(std::move(options), found, [&loop] { loop.end(); });
    if (!searches.start(settings.nodes, loop.env())) return {};
    loop.run();
    std::vector<LockSearches::Server> servers = searches.servers();
    const auto has_failed = [](const auto& each) { return each.cause.kind != CauseClass::none; };
    if (std::any_of(servers.begin(), servers.end(), has_failed)) servers.clear();
    return servers;
}

/// Empty if no token has a majority. A key that never expires is not one of our locks.
std::string_view majority_token(const std::vector<nodes::LockKey>& keys) {
    for (const nodes::LockKey& key : keys) {
        const auto same = std::count_if(keys.begin(), keys.end(), [&](const auto& other) {
            return other.end && other.token() == key.token();
        });
        if (static_cast<std::size_t>(same) >= quorum_of(keys.size())) return key.token();
    }
    return {};
}

struct AllPrefixes {
    std::vector<LockSearches::Server> servers;
    std::string omitted;  ///< The prefix that the names lack.
};

AllPrefixes search_all_prefixes(const Settings& settings, nodes::FoundLocks& found, int& searches) {
    ++searches;
    auto servers = search_every_server(settings, true, found);
    if (!servers.empty()) return {std::move(servers), ""};
    ++searches;
    // This user may read only the locks of its own prefix.
    return {search_every_server(settings, false, found), settings.service.prefix};
}

/// The command that removes this key and no other. `prefix` is the configured one.
std::string removal_of(std::string_view key, std::string_view token, std::string_view prefix) {
    std::string options = " --token " + shell_word(token, "TOKEN");
    if (!prefix.empty()) {
        if (!key.starts_with(prefix)) prefix = "";
        key.remove_prefix(prefix.size());
        options += " --prefix " + shell_word(prefix, "PREFIX");
    }
    const std::string name = shell_word(key, "NAME", std::string::npos);
    return "quorumlock break" +
           (key.starts_with('-') ? options + " -- " + name : " " + name + options);
}

bool survives_no_restart(const Settings& settings) {
    return quorum_of(settings.nodes.size()) == settings.nodes.size();
}

/// A server without any lock may have just been added, so that no holder knows it. It is not waited
/// for if a restart leaves the others enough keys to block the lock.
bool may_be_added(const nodes::FoundLocks& found, const nodes::FoundLock& lock, std::size_t node) {
    const std::string_view token = majority_token(lock.keys);
    const auto holders = std::ranges::count(lock.keys, token, &nodes::LockKey::token);
    return holders >= 3 && holders + 1 == std::ssize(lock.keys) &&
           std::ranges::all_of(found.by_name, [node](const auto& each) {
               return each.second.keys[node].value.empty();
           });
}

}  // namespace

void MissingLocks::look_early(const Settings& settings) {
    if (std::exchange(looked_early_, true)) return;
    nodes::FoundLocks found;
    if (!survives_no_restart(settings) &&
        !search_all_prefixes(settings, found, searches_).servers.empty())
        note_locks(found);
}

void MissingLocks::note_locks(const nodes::FoundLocks& found) {
    for (const auto& [name, lock] : found.by_name) {
        const auto is_ours = [](const auto& key) {
            return key.counter != 0 || !key.note().empty();
        };
        const auto free = std::ranges::count(lock.keys, std::string(), &nodes::LockKey::value);
        if (std::ranges::any_of(lock.keys, is_ours) ||
            static_cast<std::size_t>(free) < quorum_of(lock.keys.size())) {
            known_locks_.insert(name);
        }
    }
}

bool MissingLocks::is_leftover(const std::string& name, const nodes::FoundLock& lock,
                               std::size_t node, Instant long_after) {
    const nodes::LockKey& key = lock.keys[node];
    if (key.value.empty() || !key.end || *key.end <= long_after || !known_locks_.contains(name))
        return false;
    // A key that is renewed has a holder, whose list of servers is a different one.
    const auto first = first_ends_.emplace(Gap{node, std::string(key.token()) + name}, *key.end);
    return *key.end < first.first->second + std::chrono::seconds(1);
}

std::optional<std::vector<NodeReport>> MissingLocks::look(const Settings& settings) {
    std::vector<NodeReport> obstacles;
    if (survives_no_restart(settings)) return obstacles;
    nodes::FoundLocks found;
    const AllPrefixes searched = search_all_prefixes(settings, found, searches_);
    const auto& servers = searched.servers;
    if (servers.empty()) return std::nullopt;
    note_locks(found);
    std::set<Gap> gaps;
    std::set<std::size_t> reported;
    const auto report = [&](std::size_t node, std::string key, std::string text) {
        const Gap& gap = *gaps.emplace(node, std::move(key)).first;
        if ((before_ && !before_->contains(gap)) || !reported.insert(node).second) return;
        obstacles.push_back({servers[node].label, NodeVote::failed, std::move(text)});
    };
    for (const auto& [name, lock] : found.by_name) {
        const std::string token(majority_token(lock.keys));
        // A shorter key expires before the next server has a vote again.
        const Instant long_after = lock.seen + settings.service.max_ttl;
        for (std::size_t node = 0; node < lock.keys.size(); ++node) {
            const nodes::LockKey& key = lock.keys[node];
            if (key.token() == token) continue;
            const bool in_the_way = !token.empty() && key.end && *key.end > long_after &&
                                    (Token::parse(key.token()) || key.token() == kReaders.view());
            if (in_the_way || (token.empty() && is_leftover(name, lock, node, long_after))) {
                report(
                    node, std::string(key.token()) + name,
                    "has a key of the lock " + printable(name, 100) + " for " +
                        rough_duration(*key.end - lock.seen) +
                        " more, which no majority has; if no program holds that key, remove "
                        "it with: " +
                        removal_of(searched.omitted + name, key.token(), settings.service.prefix));
            } else if (!token.empty() && !may_be_added(found, lock, node)) {
                report(node, token + name,
                       "lacks the lock " + printable(name, 100) +
                           ", whose holder has not put it back; if no program holds it, release it "
                           "or wait until it expires");
            }
        }
    }
    before_ = std::move(gaps);
    return obstacles;
}

}  // namespace quorumlock::cli
