// Servers that restart without their data, and servers that are named twice. Rules G1 and G2.
#include <algorithm>

#include "tests/integration/support/five_redis.h"
#include "tests/support/fault_proxy.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

ServiceOptions quarantined_by(RestartGuard mode) {
    ServiceOptions options = for_short_ttls();
    options.restart_guard = mode;
    return options;
}

class QuarantineTest : public ::testing::Test {
  protected:
    RedisServer& server(int i) { return *servers_[static_cast<std::size_t>(i)]; }

    std::vector<std::unique_ptr<RedisServer>> servers_ = start_servers(3);
};

int uptime(const RedisServer& server) {
    const std::string said = server.command({"INFO", "server"});
    return std::stoi(said.substr(said.find("uptime_in_seconds:") + 18));
}

/// Every operation except nodes() is refused, with an error that names both.
void expect_duplicate(LockService& service, const std::string& one, const std::string& other) {
    const std::string token(32, 'a');
    const auto refused = [&](const auto& result, const char* what) {
        EXPECT_TRUE(fails_with(Errc::duplicate_node, result)) << what;
        EXPECT_TRUE(!result && says(result.error(), {one, other})) << what;
    };
    refused(service.acquire("r", {.ttl = 30s, .wait = 30s}).get(), "acquire");
    refused(service.try_acquire("r").get(), "try_acquire");
    refused(service.extend("r", token, 10s).get(), "extend");
    refused(service.release("r", token).get(), "release");
    refused(service.inspect("r").get(), "inspect");
    EXPECT_TRUE(is_ok(service.nodes().get())) << "which says which";
}

}  // namespace

// Two of three servers hold the lock. One of them hangs, and the other has forgotten the lock.
TEST_F(QuarantineTest, a_server_restarted_empty_does_not_vote_for_another) {
    // It does not put its key back.
    LockService holder = service_on(uris_of(servers_), quarantined_by(RestartGuard::off));
    LockService other = service_on(uris_of(servers_), quarantined_by(RestartGuard::automatic));
    LockService careless = service_on(uris_of(servers_), quarantined_by(RestartGuard::off));
    for (LockService* service : {&other, &careless}) ASSERT_TRUE(is_ok(service->nodes().get()));
    auto lock = holder.acquire("r", {.ttl = 30s}).get();
    ASSERT_TRUE(is_ok(lock));
    // Even this holder sends its key again to a server that has not confirmed it (rule H3).
    ASSERT_TRUE(eventually([&] { return lock->votes() == 3; }));
    ASSERT_EQ(server(2).command({"DEL", "r"}), "1");
    server(0).freeze();
    server(1).restart();
    ASSERT_TRUE(eventually([&] { return info_of(other, server(1).label()).quarantined > 0s; }));
    EXPECT_GT(info_of(other, server(1).label()).quarantined, 30s) << "max_ttl is a minute";
    for (int i = 0; i < 5; ++i) {
        auto stolen = other.try_acquire("r", {.ttl = 30s}).get();
        ASSERT_TRUE(fails_with(Errc::no_quorum, stolen));
        EXPECT_TRUE(says(stolen.error(), {"started recently, and may have lost its locks"}));
    }
    EXPECT_TRUE(lock->held());
    // Without the quarantine there are now two holders.
    ASSERT_TRUE(eventually([&] { return info_of(careless, server(1).label()).ready; }));
    EXPECT_TRUE(is_ok(careless.acquire("r", {.ttl = 30s, .wait = 10s}).get()));
    EXPECT_TRUE(lock->held());
}

TEST_F(QuarantineTest, the_first_start_of_all_works_at_once_unless_strict) {
    LockService service = service_on(uris_of(servers_), quarantined_by(RestartGuard::automatic));
    EXPECT_TRUE(is_ok(service.try_acquire("r").get()));
    ServiceOptions options = quarantined_by(RestartGuard::strict);
    options.max_ttl = 1s;  // for a quarantine of a little more than two seconds
    LockService strict = service_on(uris_of(servers_), options);
    auto lock = strict.try_acquire("s", {.ttl = 1s}).get();
    ASSERT_TRUE(fails_with(Errc::no_quorum, lock));
    EXPECT_TRUE(says(lock.error(), {"started recently, and may have lost its locks"}));
    for (const auto& one : servers_) {
        EXPECT_FALSE(info_of(strict, one->label()).ready);
        EXPECT_GT(info_of(strict, one->label()).quarantined, 0s);
    }
    EXPECT_TRUE(is_ok(strict.acquire("s", {.ttl = 1s, .wait = 20s}).get())) << "when it is over";
    const auto votes = [&](const auto& one) {
        return info_of(strict, one->label()).quarantined == 0s;
    };
    EXPECT_GE(std::ranges::count_if(servers_, votes), 2);
    EXPECT_TRUE(eventually([&] { return std::ranges::all_of(servers_, votes); }));
}

TEST_F(QuarantineTest, an_application_may_start_before_its_servers) {
    for (const auto& one : servers_) one->kill9();
    LockService service = service_on(uris_of(servers_), quarantined_by(RestartGuard::automatic));
    EXPECT_TRUE(fails_with(Errc::no_quorum, service.try_acquire("r").get()));
    auto waiting = service.acquire("r", {.ttl = 10s, .wait = 30s});
    for (const auto& one : servers_) one->restart();
    EXPECT_TRUE(is_ok(waiting.get())) << "no quarantine, which lasts 61 s";
}

TEST_F(QuarantineTest, the_only_server_grants_nothing_after_a_restart_unless_the_guard_is_off) {
    const std::vector<std::string> one{server(0).uri()};
    LockService service = service_on(one, quarantined_by(RestartGuard::automatic));
    LockService strict = service_on(one, quarantined_by(RestartGuard::strict));
    LockService careless = service_on(one, quarantined_by(RestartGuard::off));
    ASSERT_TRUE(is_ok(service.try_acquire("before").get()));
    server(0).restart();
    EXPECT_TRUE(is_ok(careless.acquire("s", {.ttl = 30s, .wait = 10s}).get()));
    for (LockService* each : {&service, &strict}) {
        ASSERT_TRUE(eventually([&] { return info_of(*each, server(0).label()).quarantined > 0s; }));
        auto stolen = each->try_acquire("r").get();
        ASSERT_TRUE(fails_with(Errc::no_quorum, stolen));
        EXPECT_TRUE(says(stolen.error(), {"and may have lost its locks"}));
    }
}

// All servers restart at once, as after a power failure, with the data kept by `appendfsync
// always`.
TEST(QuarantineWithData, a_lock_outlives_the_restart_of_all_servers) {
    const auto servers = start_servers(3, {.config = {"appendonly yes", "appendfsync always"}});
    LockService service = service_on(uris_of(servers), quarantined_by(RestartGuard::automatic));
    LockService other = service_on(uris_of(servers), quarantined_by(RestartGuard::strict));
    auto lock = service.acquire("r", {.ttl = 6s, .wait = 10s, .renew = true}).get();
    ASSERT_TRUE(is_ok(lock));
    const Instant first_end = lock->validity_end();
    for (const auto& one : servers) one->kill9();
    for (const auto& one : servers) one->restart();
    ASSERT_TRUE(eventually([&] { return lock->validity_end() > first_end + 2s; }, 10s));
    EXPECT_TRUE(lock->held());
    EXPECT_FALSE(other.try_acquire("s").get()) << "new locks have to wait";
}

// As in an upgrade of all replicas that ends with their promotion.
TEST_F(QuarantineTest,
       a_replica_that_has_been_up_for_long_does_not_vote_at_once_in_its_primarys_place) {
    FaultProxy address(server(0).port());
    ServiceOptions options = quarantined_by(RestartGuard::automatic);
    options.max_ttl = 1s;  // for a quarantine of a little more than two seconds
    LockService service = service_on({address.uri(), server(1).uri(), server(2).uri()}, options);
    ASSERT_TRUE(eventually([&] { return info_of(service, address.label()).ready; }));
    // Uptimes are in whole seconds. This makes sure that the replica starts after the first
    // connection.
    const int first_seen = uptime(server(1));
    ASSERT_TRUE(eventually([&] { return uptime(server(1)) >= first_seen + 3; }, 30s));
    const RedisServer replica({.replica_of = server(0).port()});
    ASSERT_TRUE(eventually([&] { return uptime(replica) >= 4; }, 30s))
        << "longer than a quarantine";
    server(0).kill9();
    ASSERT_EQ(replica.command({"REPLICAOF", "NO", "ONE"}), "OK");
    address.forward_to(replica.port());
    address.reset_clients();
    // The old primary may still grant locks for some time if it was only cut off.
    EXPECT_TRUE(eventually([&] { return info_of(service, address.label()).quarantined > 15s; }));
}

TEST_F(QuarantineTest, a_server_by_two_names_is_refused_naming_both) {
    const std::string port = std::to_string(server(0).port());
    LockService service =
        service_on({"redis://localhost:" + port, "redis://127.0.0.1:" + port, server(1).uri()});
    expect_duplicate(service, "localhost:" + port, "127.0.0.1:" + port);
    EXPECT_EQ(server(0).dbsize(), "0");
    EXPECT_EQ(server(1).dbsize(), "0");
}

TEST_F(QuarantineTest, a_forwarded_port_of_the_same_server_is_refused_naming_both) {
    FaultProxy twin(server(0).port());
    LockService service = service_on({server(0).uri(), server(1).uri(), twin.uri()});
    expect_duplicate(service, server(0).label(), twin.label());
}

TEST_F(QuarantineTest, one_that_turns_into_another_later_only_loses_its_vote) {
    FaultProxy moving(server(1).port());
    LockService service = service_on({server(0).uri(), moving.uri(), server(2).uri()});
    ASSERT_TRUE(is_ok(service.try_acquire("before").get()));
    ASSERT_TRUE(nothing_left(service, "before"));
    moving.forward_to(server(0).port());
    moving.reset_clients();
    ASSERT_TRUE(eventually([&] {
        const NodeInfo info = info_of(service, moving.label());
        return !info.ready && info.cause.find(server(0).label()) != std::string::npos;
    }));
    {
        auto lock = service.acquire("r", {.ttl = 30s, .wait = 10s}).get();
        ASSERT_TRUE(is_ok(lock));
        EXPECT_TRUE(eventually([&] { return lock->votes() == 2; }));
    }
    EXPECT_TRUE(nothing_left(service, "r"));
    server(2).kill9();
    EXPECT_TRUE(fails_with(Errc::no_quorum, service.try_acquire("r").get()))
        << "one server has one vote";
}

}  // namespace quorumlock::testing
