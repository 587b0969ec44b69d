// The members of a simulated and of a real cluster give the same replies: while slots stay, move or
// have no owner, and during and after a planned failover.
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <string>
#include <thread>
#include <vector>

#include "lib/nodes/redis/redis_commands.h"
#include "tests/sim/truth/raw_socket.h"
#include "tests/sim/truth/twins.h"
#include "tests/support/free_port.h"

namespace quorumlock::sim::truth {
namespace {

using quorumlock::testing::RedisOptions;
using quorumlock::testing::RedisServer;

/// Member 0 has the slot of "{b}", and member 1 that of "{a}". Member 2 has none.
class TruthCluster : public ::testing::Test {
  protected:
    static constexpr int kMembers = 3;
    static constexpr int kSlotOfB = 3300;

    void SetUp() override {
        for (int index = 0; index < kMembers; ++index) {
            const std::string bus = std::to_string(quorumlock::testing::free_port());
            const RedisServer& added = servers_.emplace_back(RedisOptions{
                .config = {"cluster-enabled yes", "cluster-port " + bus,
                           "cluster-announce-ip 127.0.0.1", "repl-diskless-sync-delay 0"}});
            view_.members.push_back(
                {"127.0.0.1", added.command({"CLUSTER", "MYID"}), added.port()});
            operate(index, {"CLUSTER", "SET-CONFIG-EPOCH", std::to_string(index + 1)});
            for (int other = 0; other < index; ++other)
                operate(other, {"CLUSTER", "MEET", "127.0.0.1", std::to_string(added.port()), bus});
            real_.emplace_back(added.port());
            sim_.emplace_back(wall_now()).redis.state.cluster.emplace().self = index;
        }
        operate(0, {"CLUSTER", "ADDSLOTSRANGE", "0", "8191"});
        operate(1, {"CLUSTER", "ADDSLOTSRANGE", "8192", "16383"});
        view_.owners.assign(0, 8191, 0);
        view_.owners.assign(8192, 16383, 1);
        for (int member = 0; member < kMembers; ++member) {
            await(member, {"CLUSTER", "INFO"}, "cluster_state:ok");
            await(member, {"CLUSTER", "INFO"}, "cluster_known_nodes:3");
            learn(member);
        }
    }

    void operate(int member, const Command& words) {
        EXPECT_EQ(servers_.at(member).command(words), "OK") << readable(Step{member, words});
    }
    void await(int member, const Command& words, const std::string& part) {
        const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(60);
        while (servers_.at(member).command(words).find(part) == std::string::npos) {
            ASSERT_LT(std::chrono::steady_clock::now(), end) << part;
            std::this_thread::sleep_for(std::chrono::milliseconds(20));
        }
    }
    const std::string& id_of(int member) const { return view_.members.at(member).id; }
    ClusterView& view_of(int member) { return *sim_.at(member).redis.state.cluster; }
    void learn(int member) {
        view_of(member) = view_;
        view_of(member).self = member;
        sim_.at(member).redis.state.readonly = view_.members.at(member).primary != kNoMember;
    }

    /// Returns the reply.
    std::string same(int member, const Command& words) {
        const std::string real = real_.at(member).ask(1, words);
        EXPECT_EQ(sim_.at(member).ask(1, words), real) << readable(Step{member, words});
        return real;
    }
    /// Sends each member commands with one or two of these keys, also after ASKING. None of them
    /// changes which keys exist.
    void all_same(const std::string& one, const std::string& two) {
        const std::string reads = "return redis.call('EXISTS', KEYS[1])";
        const std::vector<Command> commands{
            {"GET", one},
            {"PTTL", two},
            {"SET", one, "v", "XX"},
            {"EXISTS", one, two},
            {"EXISTS", one, "{c}"},
            {"EVAL", reads, "1", one},
            {"EVAL", reads, "2", one, two},
            {"EVAL", reads, "2", two, two},
            {"EVAL", "return redis.pcall('EXISTS', ARGV[1])", "1", one, two},
            {"EVAL", "return 1", "0"},
            {"EVAL", std::string(nodes::kReleaseScript), "1", one, "another token"},
            {"EVALSHA", std::string(40, '0'), "1", two},
        };
        for (int member = 0; member < kMembers; ++member) {
            for (const Command& words : commands) {
                same(member, {"ASKING"});
                same(member, words);
                same(member, words);  // ASKING counts for one command.
            }
        }
    }

    std::deque<RedisServer> servers_;
    std::deque<RealSide> real_;
    std::deque<SimSide> sim_;
    ClusterView view_;
};

TEST_F(TruthCluster, a_slot_moves_key_by_key_and_then_loses_its_owner) {
    for (const std::string key : {"{b}", "a{b}c{d}", "{}b", "a{b", "}{b", "", "\xff\x80"})
        EXPECT_EQ(std::to_string(hash_slot(key)), servers_[0].command({"CLUSTER", "KEYSLOT", key}));
    for (int member = 0; member < kMembers; ++member) same(member, {"CLUSTER", "SLOTS"});
    same(0, {"SET", "{b}1", "v"});
    same(0, {"SET", "{b}2", "v"});
    all_same("{b}1", "{b}2");

    const std::string slot = std::to_string(kSlotOfB);
    operate(1, {"CLUSTER", "SETSLOT", slot, "IMPORTING", id_of(0)});
    operate(0, {"CLUSTER", "SETSLOT", slot, "MIGRATING", id_of(1)});
    view_of(1).importing[kSlotOfB] = 0;
    view_of(0).migrating[kSlotOfB] = 1;
    all_same("{b}1", "{b}2");
    for (const std::string key : {"{b}2", "{b}1"}) {
        operate(0, {"MIGRATE", "127.0.0.1", std::to_string(servers_[1].port()), key, "0", "60000"});
        sim_[1].redis.put_key(*sim_[0].redis.key(key, sim_[0].now), sim_[1].now);
        sim_[0].redis.delete_key(key, sim_[0].now);
        all_same("{b}1", "{b}2");
        all_same("{b}1", "{b}absent");
    }
    EXPECT_TRUE(same(0, {"GET", "{b}1"}).starts_with("-ASK "));

    view_.owners.assign(kSlotOfB, kSlotOfB, 1);
    for (const int member : {1, 0, 2}) {
        operate(member, {"CLUSTER", "SETSLOT", slot, "NODE", id_of(1)});
        learn(member);
    }
    all_same("{b}1", "{b}2");
    same(0, {"CLUSTER", "SLOTS"});

    // The owner would claim the slot again, so only its own view is compared.
    operate(1, {"CLUSTER", "DELSLOTS", slot});
    await(1, {"CLUSTER", "INFO"}, "cluster_state:fail");
    view_of(1).owners.assign(kSlotOfB, kSlotOfB, kNoMember);
    view_of(1).down = true;
    for (const std::string key : {"{a}", "{b}1", "{c}"})
        EXPECT_TRUE(same(1, {"GET", key}).starts_with("-CLUSTERDOWN "));
    same(1, {"CLUSTER", "SLOTS"});
}

TEST_F(TruthCluster, a_paused_primary_redirects_the_writes_that_have_waited_for_its_failover) {
    operate(2, {"CLUSTER", "REPLICATE", id_of(0)});
    await(2, {"INFO", "replication"}, "master_link_status:up");
    same(0, {"SET", "{b}1", "v"});
    view_.members[2].primary = 0;
    for (int member = 0; member < kMembers; ++member) {
        await(member, {"CLUSTER", "SLOTS"}, id_of(2));
        learn(member);
        same(member, {"CLUSTER", "SLOTS"});
    }
    all_same("{b}1", "{b}2");

    // This is the pause of CLUSTER FAILOVER, which is too short for a test. A read and a
    // redirection do not wait, and the PING waits only because it follows a script.
    operate(0, {"CLIENT", "PAUSE", "600000", "WRITE"});
    sim_[0].redis.state.pauses_writes = true;
    same(0, {"GET", "{b}1"});
    same(0, {"SET", "{a}", "v"});
    const std::string waiting = encoded({"EVAL", "return 1", "1", "{b}1"}) + encoded({"PING"});
    RawSocket socket(servers_[0].port());
    socket.send(waiting);
    await(0, {"INFO", "clients"}, "blocked_clients:1");
    EXPECT_EQ(sim_[0].exchange(2, {waiting}, 0), "");

    operate(2, {"CLUSTER", "FAILOVER", "TAKEOVER"});
    await(0, {"ROLE"}, "slave");
    operate(0, {"CLIENT", "UNPAUSE"});
    view_.members[2].primary = kNoMember;
    view_.members[0].primary = 2;
    view_.owners.replace(0, 2);
    learn(0);
    sim_[0].redis.state.pauses_writes = false;
    const std::string first = socket.reply();
    EXPECT_TRUE(first.starts_with("-MOVED "));
    EXPECT_EQ(sim_[0].exchange(2, {""}, 0), first + socket.reply());
    same(0, {"SET", "{b}1", "w"});  // On a connection from before the failover.
}

}  // namespace
}  // namespace quorumlock::sim::truth
