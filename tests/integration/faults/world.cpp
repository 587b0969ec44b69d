#include "tests/integration/faults/world.h"

#include <algorithm>
#include <cstdlib>
#include <sstream>

#include "tests/support/service_fixture.h"

namespace quorumlock::testing::faults {

namespace {

/// A request to leave a line or to remove a holder's note is sent once. If it is lost, the line
/// expires by rule U4, and the note a minute after its lock.
bool may_expire(const std::string& key, long ms) {
    if (ms == -1) return false;
    if (key.find("#quorumlock:holder:") != key.npos) return ms <= 121'000;
    return key.find("#quorumlock:line") != key.npos && ms <= 12'600;
}

/// Excludes counters, and the keys with which faults fill servers.
bool is_lock(const std::string& key) {
    return !key.empty() && key != "(nil)" && !key.starts_with("quorumlock:fence:") &&
           !key.starts_with("quorumlock:restarts") && !key.starts_with("filler:");
}

}  // namespace

World::World(const FaultCase& fault) {
    for (int i = 0; i < kNodes; ++i) {
        const RedisOptions options = fault.options ? fault.options(*this, i) : RedisOptions{};
        passwords[static_cast<std::size_t>(i)] = options.password;
        servers_.push_back(std::make_unique<RedisServer>(options));
        uris_.push_back(servers_.back()->uri());
        if (!fault.proxied) continue;
        proxies_.push_back(std::make_unique<FaultProxy>(servers_.back()->port()));
        uris_.back() = proxies_.back()->uri();
    }
}

std::string World::ask(int i, const std::vector<std::string>& args) {
    RespClient client(server(i).port());
    const std::string& password = passwords[static_cast<std::size_t>(i)];
    if (!password.empty()) (void)client.command({"AUTH", password});
    return client.command(args);
}

void World::send_command(int i, const std::vector<std::string>& args, const std::string& wanted) {
    const std::string said = ask(i, args);
    must(said.starts_with(wanted), args.front() + " is answered " + said);
}

int World::kill_clients(int i) {
    return std::atoi(ask(i, {"CLIENT", "KILL", "TYPE", "pubsub"}).c_str()) +
           std::atoi(ask(i, {"CLIENT", "KILL", "TYPE", "normal"}).c_str());
}

LockService& World::watcher() {
    if (!watcher_) {
        ServiceOptions options = for_short_ttls();
        options.max_ttl = kMaxTtl;
        watcher_ = std::make_unique<LockService>(service_on(uris_, options));
    }
    return *watcher_;
}

bool World::all_ready() {
    const auto nodes = watcher().nodes().get();
    return nodes && std::all_of(nodes->begin(), nodes->end(),
                                [](const NodeInfo& node) { return node.ready; });
}

void World::expect(int i, const std::function<bool(const NodeInfo&)>& is_so,
                   const std::string& what) {
    const auto seen = [&] {
        const auto nodes = watcher().nodes().get();
        return nodes && is_so((*nodes)[static_cast<std::size_t>(i)]);
    };
    must(eventually(seen), "server " + std::to_string(i) + " is not " + what);
}

void World::expect_quarantined(int i) {
    expect(
        i, [](const NodeInfo& node) { return node.quarantined > Nanos{0}; }, "quarantined");
}

void World::expect_out(int i) {
    expect(
        i, [](const NodeInfo& node) { return !node.ready; }, "out of use");
}

std::vector<std::string> World::left_behind() {
    using Words = std::vector<std::string>;
    std::vector<std::string> left;
    const auto look = [&left](const auto& command) {
        std::istringstream lines(command({"KEYS", "*"}));
        for (std::string key; std::getline(lines, key);) {
            if (!is_lock(key)) continue;
            const std::string ms = command({"PTTL", key});
            if (!may_expire(key, std::atol(ms.c_str()))) left.push_back(key);
        }
    };
    for (int i = 0; i < kNodes; ++i) {
        if (server(i).running()) look([&](const Words& words) { return ask(i, words); });
    }
    for (const auto& spare : spares) {
        look([&](const Words& words) { return spare->command(words); });
    }
    return left;
}

}  // namespace quorumlock::testing::faults
