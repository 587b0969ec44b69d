// A program that starts after a restart or failover learns of it from the servers, on one node and
// on three. Rules G1, G5 and G10.
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include "tests/integration/restarts/programs.h"
#include "tests/support/fault_proxy.h"
#include "tests/support/free_port.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

using ServerList = std::vector<std::unique_ptr<RedisServer>>;

/// The user that the manual of 0.14.1 creates, as a line of a configuration file.
std::string released_user() {
    constexpr std::string_view kStart = "0.14.1 ACL SETUSER ";
    std::ifstream samples(QUORUMLOCK_PROJECT "/tests/upgrade/samples/acl.txt");
    for (std::string line; std::getline(samples, line);) {
        if (line.starts_with(kStart)) return "user " + line.substr(kStart.size());
    }
    abandon_test("the samples lack the ACL of 0.14.1");
}

/// The parameter is the number of nodes. All programs have only the permissions of 0.14.1.
class Evidence : public ::testing::TestWithParam<int> {
  protected:
    static constexpr const char* kName = "orders:1";

    void start(std::vector<std::string> config = {}) {
        config.push_back(released_user());
        servers_ = start_servers(GetParam(), {.config = config});
    }
    void TearDown() override {
        for (const auto& each : servers_) EXPECT_EQ(each->command({"ACL", "LOG"}), "");
    }

    static std::string uri_at(const std::string& label) {
        return "redis://locks:PASSWORD@" + label;
    }
    std::vector<std::string> uris() const {
        std::vector<std::string> all;
        for (const auto& each : servers_) all.push_back(uri_at(each->label()));
        return all;
    }
    void on_all(const std::vector<std::string>& command) {
        for (const auto& each : servers_) ASSERT_EQ(each->command(command), "OK");
    }
    void restart_all() {
        for (const auto& each : servers_) each->kill9();
        for (const auto& each : servers_) each->restart();
    }
    /// Each server is replaced by a replica that has everything but the lock.
    void fail_over_and_lose_the_lock() {
        ASSERT_EQ(new_program_tries(uris(), "orders:earlier"), "granted");
        ServerList replicas;
        for (const auto& each : servers_) {
            replicas.push_back(std::make_unique<RedisServer>(
                RedisOptions{.config = {released_user()}, .replica_of = each->port()}));
        }
        for (const auto& each : replicas) {
            ASSERT_TRUE(eventually([&] {
                return each->command({"INFO", "replication"}).contains("link_status:up");
            }));
            ASSERT_EQ(each->command({"REPLICAOF", "NO", "ONE"}), "OK");
        }
        leave_lock(uris(), kName);
        servers_ = std::move(replicas);
    }
    /// The least time that a new program sees left of the servers' quarantines.
    Nanos quarantine_left() {
        LockService service = open_service(uris());
        Nanos least{0};
        (void)eventually([&] {
            const std::vector<NodeInfo> nodes = service.nodes().get().value();
            least = std::ranges::min(nodes, {}, &NodeInfo::quarantined).quarantined;
            return least > 0s;
        });
        return least;
    }

    ServerList servers_;
};

}  // namespace

TEST_P(Evidence, a_snapshot_from_before_the_lock_shows_the_restart) {
    start();
    leave_lock(uris(), "orders:earlier");
    on_all({"SAVE"});
    leave_lock(uris(), kName);
    restart_all();
    ASSERT_EQ(servers_[0]->command({"EXISTS", kName}), "0");
    EXPECT_EQ(new_program_tries(uris(), kName), "quarantined");
    EXPECT_EQ(new_program_tries(uris(), "orders:other"), "quarantined");
    EXPECT_LE(quarantine_left(), 62s);
}

TEST_P(Evidence, a_bystander_reports_an_empty_restart_to_later_programs) {
    start();
    leave_lock(uris(), kName);
    {
        LockService bystander = open_service(uris());
        ASSERT_TRUE(all_become_ready(bystander));
        restart_all();
        for (const auto& each : servers_) ASSERT_TRUE(is_reported(*each));
    }
    EXPECT_EQ(new_program_tries(uris(), kName), "quarantined");
}

TEST_P(Evidence, a_bystander_repeats_a_report_that_the_server_refuses) {
    start({"min-replicas-to-write 1"});
    on_all({"CONFIG", "SET", "min-replicas-to-write", "0"});
    leave_lock(uris(), kName);
    {
        LockService bystander = open_service(uris());
        ASSERT_TRUE(all_become_ready(bystander));
        restart_all();
        for (const auto& each : servers_) {
            ASSERT_TRUE(eventually([&] {
                return each->command({"INFO", "errorstats"}).contains("NOREPLICAS");
            }));
        }
        on_all({"CONFIG", "SET", "min-replicas-to-write", "0"});
        for (const auto& each : servers_) ASSERT_TRUE(is_reported(*each));
    }
    EXPECT_EQ(new_program_tries(uris(), kName), "quarantined");
}

TEST_P(Evidence, a_history_shows_the_failover) {
    start();
    ASSERT_NO_FATAL_FAILURE(fail_over_and_lose_the_lock());
    const Stopwatch watch;
    EXPECT_EQ(new_program_tries(uris(), kName), "quarantined");
    const Nanos left = quarantine_left();
    EXPECT_GT(left + watch.elapsed(), 75s) << "the former primary may have granted for 15 s more";
    EXPECT_LE(left, 77s);
}

TEST_P(Evidence, a_history_shows_the_failover_without_any_key) {
    start();
    ASSERT_NO_FATAL_FAILURE(fail_over_and_lose_the_lock());
    on_all({"FLUSHALL"});
    EXPECT_EQ(new_program_tries(uris(), kName), "quarantined");
}

TEST_P(Evidence, neither_a_new_program_nor_a_late_one_restarts_a_quarantine) {
    start();
    const ServiceOptions options = with_max_ttl(1s);
    std::vector<std::unique_ptr<FaultProxy>> ways;
    std::vector<std::string> by_proxy;
    for (const auto& each : servers_) {
        ways.push_back(std::make_unique<FaultProxy>(each->port()));
        by_proxy.push_back(uri_at(ways.back()->label()));
    }
    LockService late = service_on(by_proxy, options);
    ASSERT_TRUE(all_become_ready(late));
    on_all({"SAVE"});
    for (const auto& way : ways) way->forward_to(free_port());
    restart_all();
    LockService first = service_on(uris(), options);
    for (const auto& each : servers_) ASSERT_TRUE(is_reported(*each));
    ASSERT_TRUE(all_become_ready(first));
    const auto since = mark_of(*servers_[0])->since;

    for (std::size_t i = 0; i < ways.size(); ++i) ways[i]->forward_to(servers_[i]->port());
    ASSERT_TRUE(all_become_ready(late));
    // The mark has the server's start, which is only known to a second.
    EXPECT_LE(mark_of(*servers_[0])->since, since + 1s);
    EXPECT_EQ(outcome_of(first.try_acquire(kName).get()), "granted");
    EXPECT_EQ(new_program_tries(uris(), "orders:other", options), "granted");
}

TEST_P(Evidence, a_healthy_server_gets_no_quarantine) {
    start();
    LockService running = open_service(uris());
    ASSERT_TRUE(all_become_ready(running));
    const RedisServer replica({.replica_of = servers_[0]->port()});
    ASSERT_TRUE(eventually([&] {
        const std::string info = servers_[0]->command({"INFO"});
        return info.contains("state=online") && info.contains("rdb_bgsave_in_progress:0");
    }));
    const std::vector<std::vector<std::string>> chores{
        {"SAVE"}, {"DEBUG", "RELOAD"}, {"CONFIG", "RESETSTAT"}, {"FLUSHALL"}, {"SCRIPT", "FLUSH"}};
    for (const auto& chore : chores) {
        on_all(chore);
        for (const auto& each : servers_) each->command({"CLIENT", "KILL", "USER", "locks"});
        EXPECT_EQ(new_program_tries(uris(), "orders:new:" + chore[0]), "granted") << chore[0];
        EXPECT_TRUE(is_ok(running.acquire("orders:" + chore[0], {.wait = 20s}).get()));
    }
    for (const auto& each : servers_) {
        const auto mark = mark_of(*each);
        EXPECT_TRUE(mark && !mark->shows_loss());
    }
}

// The caller cannot know whether a surviving key is one that a holder has put back.
TEST_P(Evidence, an_extension_by_token_counts_a_quarantined_server_only_if_it_is_alone) {
    start();
    const std::string token = leave_lock(uris(), kName);
    on_all({"SAVE"});
    const auto extend = [&] { return open_service(uris()).extend(kName, token, 60s).get(); };
    servers_[0]->restart();
    EXPECT_TRUE(is_ok(extend()));
    if (GetParam() == 1) return;
    servers_[1]->restart();
    ASSERT_EQ(servers_[1]->command({"EXISTS", kName}), "1");
    EXPECT_TRUE(fails_with(Errc::no_quorum, extend()));
}

INSTANTIATE_TEST_SUITE_P(Nodes, Evidence, ::testing::Values(1, 3),
                         ::testing::PrintToStringParamName());

}  // namespace quorumlock::testing
