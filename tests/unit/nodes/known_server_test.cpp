// When a node trusts that its connection still leads to the process of the handshake.
#include "lib/nodes/redis/connecting/known_server.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>

namespace quorumlock::nodes {
namespace {

class KnownServers : public ::testing::Test {
  protected:
    static Instant at(int second) { return Instant{} + std::chrono::seconds(second); }

    /// A primary without a proxy, whose connection became ready at second 100.
    static KnownServer connected(bool always_doubts = false) {
        KnownServer known(always_doubts);
        known.info().role = "master";
        known.info().run_id = "a";
        known.info().client_id = 7;
        known.info().replication_id = "x";
        known.on_admitted();
        known.on_ready(at(100));
        return known;
    }
    static ServerIdentity compared(const KnownServer& known, Instant now) {
        return known.former().compare(known.info(), /*promoted_at=*/std::nullopt,
                                      /*promotions_are_dated=*/false, now);
    }
};

TEST_F(KnownServers, votes_are_doubted_behind_a_proxy_and_under_strict) {
    const struct {
        const char* name;
        const char* run_id;
        const char* role;
        std::int64_t client_id;
        bool strict, behind_proxy, doubts;
    } rows[] = {
        {"direct", "a", "master", 7, false, false, false},
        {"strict", "a", "master", 7, true, false, true},
        {"no CLIENT ID", "a", "master", 0, false, true, true},
        {"no role", "a", "", 7, false, true, true},
        {"no run_id to compare", "", "", 0, true, true, false},
    };
    for (const auto& row : rows) {
        KnownServer known = connected(row.strict);
        known.info().run_id = row.run_id;
        known.info().role = row.role;
        known.info().client_id = row.client_id;
        EXPECT_EQ(known.behind_proxy(), row.behind_proxy) << row.name;
        EXPECT_EQ(known.doubts_identity(), row.doubts) << row.name;
    }
}

TEST_F(KnownServers, the_same_run_id_ends_a_doubt_and_any_other_reveals_a_proxy) {
    const struct {
        const char* info;
        bool same;
    } rows[] = {{"run_id:a", true}, {"run_id:b", false}, {"run_id:0", false}, {"", false}};
    for (const auto& row : rows) {
        SCOPED_TRACE(row.info);
        KnownServer known = connected();
        known.doubt_identity();
        EXPECT_TRUE(known.stayed_primary("master_replid:x", at(100)));
        EXPECT_TRUE(known.doubts_identity());
        EXPECT_EQ(known.same_process(row.info, at(110)), row.same);
        EXPECT_EQ(known.doubts_identity(), !row.same);
        EXPECT_EQ(known.identified_at(), at(row.same ? 110 : 100));
        known.on_ready(at(120));  // The next connection has the same proxy.
        EXPECT_EQ(known.behind_proxy(), !row.same);
    }
}

TEST_F(KnownServers, a_primary_that_lacks_its_replicas_does_not_count_as_granting) {
    KnownServer known = connected();
    EXPECT_TRUE(known.stayed_primary("master_replid:x\r\nmin_slaves_good_slaves:1", at(110)));
    EXPECT_TRUE(known.stayed_primary("master_replid:x\r\nmin_slaves_good_slaves:0", at(120)));
    EXPECT_TRUE(known.same_process("run_id:a", at(130)));
    EXPECT_EQ(known.granting_at(), at(110));
}

TEST_F(KnownServers, a_new_replication_id_raises_a_doubt_or_ends_the_connection) {
    const struct {
        const char* name;
        const char* run_id;
        std::int64_t uptime_s;
        const char* info;
        bool stayed, doubts;
        int identified_at;
        const char* remembered;
    } rows[] = {
        {"unchanged", "a", 5, "master_replid:x", true, false, 110, "x"},
        {"backup or restart", "a", 5, "master_replid:y\nmaster_replid2:0", true, true, 100, "y"},
        {"promoted", "a", 5, "master_replid:y\nmaster_replid2:x", false, true, 100, "x"},
        {"only its age shows a restart", "", 5, "master_replid:y", false, false, 100, "x"},
        {"nothing shows a restart", "", -1, "master_replid:y", true, false, 100, "y"},
    };
    for (const auto& row : rows) {
        SCOPED_TRACE(row.name);
        KnownServer known = connected();
        known.info().run_id = row.run_id;
        known.info().uptime_s = row.uptime_s;
        EXPECT_EQ(known.stayed_primary(row.info, at(110)), row.stayed);
        EXPECT_EQ(known.doubts_identity(), row.doubts);
        EXPECT_EQ(known.identified_at(), at(row.identified_at));
        EXPECT_EQ(known.former().replication_id(), row.remembered);
    }
}

// The next process starts after the last INFO, but before the connection ends.
TEST_F(KnownServers, only_a_trusted_connection_shows_that_its_process_was_alive) {
    const struct {
        const char* name;
        std::int64_t client_id;
        bool strict, doubted, restarted;
    } rows[] = {
        {"direct", 7, false, false, false},
        {"strict", 7, true, false, false},
        {"doubted", 7, false, true, true},
        {"proxy", 0, false, false, true},
    };
    for (const auto& row : rows) {
        KnownServer known = connected(row.strict);
        known.info().client_id = row.client_id;
        if (row.doubted) known.doubt_identity();
        known.on_lost(at(200));
        known.info().run_id = "b";
        known.info().uptime_s = 50;
        EXPECT_EQ(compared(known, at(200)).restarted, row.restarted) << row.name;
    }
}

TEST_F(KnownServers, a_server_that_was_a_replica_in_a_failed_handshake_counts_as_replaced) {
    for (const bool is_replica : {false, true}) {
        KnownServer known = connected();
        if (is_replica) known.info().role = "replica";
        known.on_handshake_failed();
        EXPECT_EQ(compared(known, at(200)).replaced, is_replica);
    }
}

TEST_F(KnownServers, the_identity_changes_only_when_another_server_is_admitted) {
    KnownServer known = connected();
    const std::uint64_t first = known.identity();
    known.info().run_id = "b";
    EXPECT_TRUE(known.admitted("a"));
    EXPECT_EQ(known.identity(), first);
    known.on_admitted();
    EXPECT_FALSE(known.admitted("a"));
    EXPECT_NE(known.identity(), first);
}

}  // namespace
}  // namespace quorumlock::nodes
