// Programs that come and go, for the tests of the restart guard.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/lock_service.h>

#include "lib/protocol/server_mark.h"
#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {

/// "granted", "quarantined", or the name of another error.
inline std::string outcome_of(const Result<Lock>& lock) {
    if (lock) return "granted";
    const bool is_quarantined =
        lock.error().code() == Errc::no_quorum &&
        std::ranges::contains(lock.error().nodes(), CauseClass::quarantined, &NodeReport::kind);
    return is_quarantined ? "quarantined" : errc_name(lock.error().code());
}

/// What a program gets that starts now, tries once and exits.
inline std::string new_program_tries(const std::vector<std::string>& uris, const std::string& name,
                                     const ServiceOptions& options = patient()) {
    LockService service = service_on(uris, options);
    EXPECT_TRUE(is_ok(service.nodes().get()));
    return outcome_of(service.try_acquire(name).get());
}

/// Leaves a lock that no running program restores, like `quorumlock acquire`. Returns its token.
inline std::string leave_lock(const std::vector<std::string>& uris, const std::string& name,
                              const ServiceOptions& options = patient()) {
    LockService service = service_on(uris, options);
    EXPECT_TRUE(all_become_ready(service));
    Lock lock = service.try_acquire(name, {.ttl = std::chrono::seconds(60)}).get().value();
    EXPECT_TRUE(eventually([&] { return lock.votes() == std::ssize(uris); }));
    std::string token(lock.token());
    lock.detach();
    return token;
}

inline std::optional<protocol::ServerMark> mark_of(const RedisServer& server,
                                                   const std::string& prefix = "") {
    return protocol::ServerMark::parse(
        server.command({"GET", prefix + "quorumlock:restarts:mark"}));
}

/// Waits until a client has written into the mark that this process may have lost locks.
inline bool is_reported(const RedisServer& server) {
    return eventually(
        [&] {
            const auto mark = mark_of(server);
            return mark && mark->shows_loss() &&
                   server.command({"INFO", "server"}).contains(mark->server.run_id);
        },
        std::chrono::seconds(30));
}

/// A quarantine lasts for about one second more.
inline ServiceOptions with_max_ttl(Nanos max_ttl) {
    ServiceOptions options = for_short_ttls();
    options.max_ttl = max_ttl;
    return options;
}

}  // namespace quorumlock::testing
