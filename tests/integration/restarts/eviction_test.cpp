// Servers that evict keys: which of them are refused, and what a lost lock reports. Rule G6.
#include <future>
#include <string>

#include "tests/integration/restarts/programs.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

class Eviction : public ::testing::Test {
  protected:
    void configure(const std::string& name, const std::string& value) {
        ASSERT_EQ(server.command({"CONFIG", "SET", name, value}), "OK");
    }
    LockService open(RestartGuard guard = RestartGuard::automatic) {
        ServiceOptions options = patient();
        options.restart_guard = guard;
        return service_on({server.uri()}, options);
    }
    Result<void> new_program_locks(RestartGuard guard) {
        LockService service = open(guard);
        auto lock = service.try_acquire("r").get();
        if (!lock) return lock.error();
        return lock->release().get();
    }
    void evict(const std::string& key) {
        configure("maxmemory", "1");
        ASSERT_TRUE(eventually([&] { return server.command({"EXISTS", key}) == "0"; }));
        configure("maxmemory", "100mb");
    }

    RedisServer server{{.config = {"maxmemory 100mb", "maxmemory-policy volatile-lru"}}};
};

}  // namespace

TEST_F(Eviction, auto_refuses_only_volatile_ttl_with_a_maxmemory) {
    EXPECT_TRUE(is_ok(new_program_locks(RestartGuard::automatic)));
    configure("maxmemory-policy", "volatile-ttl");
    const Result<void> refused = new_program_locks(RestartGuard::automatic);
    ASSERT_TRUE(fails_with(Errc::rejected_by_server, refused));
    EXPECT_TRUE(says(refused.error(), {"volatile-ttl", "Set maxmemory-policy to noeviction"}));
    EXPECT_TRUE(is_ok(new_program_locks(RestartGuard::off)));
    configure("maxmemory", "0");
    EXPECT_TRUE(is_ok(new_program_locks(RestartGuard::automatic)));
}

TEST_F(Eviction, strict_refuses_every_policy_that_evicts) {
    for (const std::string policy :
         {"volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "allkeys-lru",
          "allkeys-lfu", "allkeys-random"}) {
        configure("maxmemory-policy", policy);
        const Result<void> refused = new_program_locks(RestartGuard::strict);
        ASSERT_TRUE(fails_with(Errc::rejected_by_server, refused)) << policy;
        EXPECT_TRUE(says(refused.error(), {policy, "strict refuses it"}));
    }
    configure("maxmemory-policy", "noeviction");
    LockService service = open(RestartGuard::strict);
    EXPECT_EQ(outcome_of(service.try_acquire("r").get()), "quarantined") << "as a new server";
}

TEST_F(Eviction, an_extension_that_finds_no_key_names_it) {
    LockService service = open();
    Lock lock = service.try_acquire("r").get().value();
    evict("r");
    const Result<void> extended = lock.extend(30s).get();
    ASSERT_TRUE(fails_with(Errc::lost, extended));
    EXPECT_TRUE(says(extended.error(), {"has evicted keys", "noeviction"}));
    EXPECT_EQ(new_program_tries({server.uri()}, "other"), "granted") << "it starts no quarantine";
}

TEST_F(Eviction, a_release_that_finds_no_key_names_it) {
    LockService service = open();
    Lock lock = service.try_acquire("r").get().value();
    evict("r");
    const Result<void> released = lock.release().get();
    ASSERT_FALSE(released);
    EXPECT_TRUE(says(released.error(), {"has evicted keys"}));
}

TEST_F(Eviction, the_warning_after_a_renewal_names_it) {
    std::promise<std::string> warning;
    std::future<std::string> warned = warning.get_future();
    ServiceOptions options = patient();
    options.on_warning = [&](std::string_view text) {
        if (text.contains("was lost")) warning.set_value(std::string(text));
    };
    LockService service = service_on({server.uri()}, options);
    const Lock lock = service.try_acquire("r", {.ttl = 60s, .renew = {100ms}}).get().value();
    evict("r");
    ASSERT_EQ(warned.wait_for(30s), std::future_status::ready);
    const std::string text = warned.get();
    EXPECT_TRUE(text.contains("has evicted keys")) << text;
}

TEST_F(Eviction, is_not_blamed_on_a_server_that_has_evicted_nothing) {
    LockService service = open();
    Lock lock = service.try_acquire("r").get().value();
    ASSERT_EQ(server.command({"DEL", "r"}), "1");
    const Result<void> extended = lock.extend(30s).get();
    ASSERT_TRUE(fails_with(Errc::lost, extended));
    EXPECT_FALSE(extended.error().to_string().contains("evict")) << extended.error();
}

}  // namespace quorumlock::testing
