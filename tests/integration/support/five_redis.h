// Five real servers on loopback, the usual deployment, and helpers for tests with them.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/lock_service.h>

#include "tests/support/first_start.h"
#include "tests/support/redis_server.h"
#include "tests/support/service_fixture.h"

namespace quorumlock::testing {

/// For tests that restart or promote servers, or have few voting servers, and need their votes at
/// once.
inline ServiceOptions unguarded() {
    ServiceOptions options;
    options.restart_guard = RestartGuard::off;
    return options;
}

class FiveRedis : public ::testing::Test {
  protected:
    static constexpr int kNodes = 5;
    static constexpr auto kLongTtl = std::chrono::seconds(30);

    void SetUp() override {
        servers_ = start_servers(kNodes);
        record_first_start(uris());
    }

    RedisServer& server(int i) { return *servers_[static_cast<std::size_t>(i)]; }
    std::vector<std::string> uris() const { return uris_of(servers_); }
    bool has(int i, std::string_view key) {
        return server(i).command({"EXISTS", std::string(key)}) == "1";
    }
    /// The number of running servers that have `key`.
    int holding(std::string_view key) {
        int count = 0;
        for (const auto& one : servers_) {
            if (!one->running()) continue;
            count += one->command({"EXISTS", std::string(key)}) == "1" ? 1 : 0;
        }
        return count;
    }
    /// The number of keys on server `i` that match, without the fencing counters of names that
    /// match.
    int count(int i, const std::string& pattern) {
        return std::atoi(server(i)
                             .command({"EVAL", "return #redis.call('KEYS', ARGV[1])", "0", pattern})
                             .c_str());
    }
    /// Copies a lock's key to the servers that lack it. `quorumlock acquire` may exit before it has
    /// reached a slow server, so a test that counts on all five votes calls this afterwards.
    void complete_votes(const std::string& key) {
        int source = 0;
        while (source < kNodes && !has(source, key)) ++source;
        ASSERT_LT(source, kNodes) << "no server has " << key;
        const std::string value = server(source).command({"GET", key});
        const std::string ttl = server(source).command({"PTTL", key});
        for (const auto& each : servers_) each->command({"SET", key, value, "NX", "PX", ttl});
    }
    /// The server to freeze while server `killed` is dead. A late server is preferred, because it
    /// would otherwise be a third faulty server, and too slow for a short TTL.
    RedisServer& second_victim(int killed) {
        constexpr int kLast = kNodes - 1;
        return server(is_late(kLast, kNodes) && killed != kLast ? kLast : (killed + 2) % kNodes);
    }
    /// Waits until no running server has the key. The time is far below kLongTtl.
    ::testing::AssertionResult clean(std::string_view key) {
        int count = -1;
        if (eventually([&] { return (count = holding(key)) == 0; })) {
            return ::testing::AssertionSuccess();
        }
        return ::testing::AssertionFailure() << count << " servers still hold " << key;
    }

    std::vector<std::unique_ptr<RedisServer>> servers_;
};

/// The entry of a node in nodes(). Fails the test if there is none.
inline NodeInfo info_of(LockService& service, const std::string& label) {
    auto nodes = service.nodes().get();
    if (nodes) {
        for (const NodeInfo& node : *nodes) {
            if (node.node == label) return node;
        }
    }
    ADD_FAILURE() << label << " is not listed: " << text_of(nodes);
    return {};
}

/// Waits until every node is ready. nodes() returns soon after a majority is.
inline bool all_become_ready(LockService& service) {
    return eventually([&] {
        const auto nodes = service.nodes().get();
        return nodes && std::ranges::all_of(*nodes, &NodeInfo::ready);
    });
}

/// The report of an error for a node. Fails the test if there is none.
inline NodeReport report_of(const Error& error, const std::string& label) {
    for (const NodeReport& node : error.nodes()) {
        if (node.node == label) return node;
    }
    ADD_FAILURE() << label << " is not in: " << error.to_string();
    return {};
}

}  // namespace quorumlock::testing
