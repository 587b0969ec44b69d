// Servers that may evict a lock. Rule G6.
#include "tests/unit/service/guard_fixture.h"

namespace quorumlock::testing {
namespace {

class GuardEviction : public GuardTest {
  protected:
    void configure(std::string_view policy, int maxmemory = 1000, int evicted = 0) {
        server.info = std::format("maxmemory:{}\r\nmaxmemory_policy:{}\r\nevicted_keys:{}\r\n",
                                  maxmemory, policy, evicted);
    }
    /// Returns a lock whose key is gone, while the server counts this many evictions.
    Lock lose_key(Program& program, int evicted, const AcquireOptions& options = {}) {
        Lock lock = hold(program, options);
        server.run({"DEL", "r"});
        configure("allkeys-lru", 1000, evicted);
        return lock;
    }
    static auto names_evictions() { return ::testing::HasSubstr("has evicted keys"); }
};

TEST_F(GuardEviction, auto_refuses_only_a_server_that_evicts_locks_first_and_strict_any) {
    use_once();
    const struct {
        RestartGuard guard;
        const char* policy;
        int maxmemory;
        bool is_refused;
    } rows[] = {
        {RestartGuard::automatic, "volatile-ttl", 1000, true},
        {RestartGuard::automatic, "volatile-ttl", 0, false},
        {RestartGuard::automatic, "volatile-lru", 1000, false},
        {RestartGuard::automatic, "allkeys-lfu", 1000, false},
        {RestartGuard::strict, "volatile-ttl", 1000, true},
        {RestartGuard::strict, "allkeys-lru", 0, true},
        {RestartGuard::strict, "noeviction", 1000, false},
        {RestartGuard::off, "volatile-ttl", 1000, false},
    };
    for (const auto& row : rows) {
        SCOPED_TRACE(::testing::Message() << "row " << &row - rows + 1);
        configure(row.policy, row.maxmemory);
        Program& program = start({.restart_guard = row.guard});
        EXPECT_THAT(error_of(program->acquire("r")),
                    ::testing::HasSubstr(row.is_refused ? "Set maxmemory-policy to noeviction"
                                                        : "it has succeeded"));
        quit(program);
    }
}

TEST_F(GuardEviction, a_full_cache_gets_no_quarantine) {
    configure("allkeys-lru", 1000, /*evicted=*/500);
    Program& program = start_and_use();
    EXPECT_FALSE(finish(lose_key(program, /*evicted=*/600).extend(30s)));
    EXPECT_EQ(seconds_until_lock(program), 0);
    EXPECT_EQ(seconds_until_lock(start()), 0);
}

TEST_F(GuardEviction, an_extension_and_a_release_name_evictions_only_if_there_were_any) {
    configure("allkeys-lru");
    for (const bool extends : {true, false}) {
        Program& program = start();
        for (const int evicted : {0, 1}) {
            Lock lock = lose_key(program, evicted);
            const std::string error = error_of(extends ? lock.extend(30s) : lock.release());
            EXPECT_NE(error, "it has succeeded");
            EXPECT_EQ(::testing::Value(error, names_evictions()), evicted > 0) << error;
        }
    }
}

TEST_F(GuardEviction, a_loss_that_a_renewal_finds_is_reported_with_the_evictions) {
    configure("allkeys-lru");
    Program& program = start();
    Lock lock = lose_key(program, /*evicted=*/1, {.renew = true});
    env.advance(15s);
    ASSERT_FALSE(lock.held());
    EXPECT_THAT(program.warnings, ::testing::Contains(names_evictions()));
    EXPECT_THAT(error_of(lock.extend(30s)), names_evictions());
    EXPECT_THAT(error_of(detail::end_block(lock)), names_evictions());
}

TEST_F(GuardEviction, a_lock_that_has_expired_does_not_blame_evictions) {
    configure("allkeys-lru");
    Program& program = start();
    ASSERT_FALSE(finish(lose_key(program, /*evicted=*/1).extend(30s)));
    Lock lock = hold(program, {.ttl = 1s});
    env.advance(2s);
    EXPECT_THAT(error_of(lock.extend(30s)), ::testing::Not(names_evictions()));
    EXPECT_THAT(error_of(lock.release()), ::testing::Not(names_evictions()));
}

}  // namespace
}  // namespace quorumlock::testing
