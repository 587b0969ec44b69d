#include "tools/cli/locks/missing_locks.h"

#include <algorithm>
#include <string_view>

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

}  // namespace

std::optional<std::vector<NodeReport>> MissingLocks::look(const Settings& settings) {
    std::vector<NodeReport> lacking;
    if (quorum_of(settings.nodes.size()) == settings.nodes.size()) return lacking;
    nodes::FoundLocks found;
    // The locks of all prefixes, if this user may read them.
    auto servers = search_every_server(settings, true, found);
    if (servers.empty()) servers = search_every_server(settings, false, found);
    if (servers.empty()) return std::nullopt;
    std::set<Gap> gaps;
    std::set<std::size_t> reported;
    for (const auto& [name, lock] : found.by_name) {
        const std::string token(majority_token(lock.keys));
        for (std::size_t node = 0; node < lock.keys.size() && !token.empty(); ++node) {
            if (lock.keys[node].token() == token) continue;
            const Gap& gap = *gaps.emplace(node, token + name).first;
            if ((before_ && !before_->contains(gap)) || !reported.insert(node).second) continue;
            lacking.push_back({servers[node].label, NodeVote::failed,
                               "lacks the lock " + printable(name, 100) +
                                   ", whose holder has not put it back; if no program holds it, "
                                   "release it or wait until it expires"});
        }
    }
    before_ = std::move(gaps);
    return lacking;
}

}  // namespace quorumlock::cli
