// What a node reports about a promoted server, and about the members of a cluster. Rules G1 and
// G10.
#include <format>
#include <map>
#include <set>

#include "lib/base/text.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

class PromotedServer : public RedisNodeTest {
  protected:
    static constexpr const char* kFormerReplica =
        "role:master\r\nmaster_replid:promoted\r\nmaster_replid2:former\r\n";

    PromotedServer() {
        options.guard = RestartGuard::automatic;
        options.record_key = "quorumlock:restarts";
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            server(connection);
            for (const std::string& command : redis.take()) connection.feed(reply_to(command));
        };
    }
    virtual std::string reply_to(const std::string& command) {
        if (command.contains(": DIGEST")) return "-ERR no sha1hex\r\n";
        if (command.contains(": SERVER_MARK")) return swap_mark(split(command, '|'));
        if (command.contains(": PROBATION")) return testing::bulk("served");
        if (command.contains(": GET ")) return read(command.substr(command.find("quorumlock")));
        if (command.find(": PROMOTION") == std::string::npos) return vote;
        dated.push_back(command.substr(command.find("quorumlock")));
        return date;
    }
    void use_marks() {
        options.mark_key = "quorumlock:restarts:mark";
        options.quarantine = s(60);
    }
    std::string read(const std::string& key) {
        if (key.contains(":mark") && !mark_error.empty()) return mark_error;
        return marks.contains(key) ? testing::bulk(marks[key]) : "$-1\r\n";
    }
    std::string swap_mark(const std::vector<std::string_view>& words) {
        if (!mark_error.empty()) return mark_error;
        std::string& mark = marks[std::string(words.at(1))];
        if (mark == words.at(2)) mark = words.at(3);
        return testing::bulk(mark);
    }

    std::string date = ":5000\r\n", vote = "+OK\r\n";
    std::vector<std::string> dated;
    std::map<std::string, std::string> marks;  ///< By key. All servers share them.
    std::string mark_error;
};

TEST_F(PromotedServer, is_dated_in_a_key_of_its_own_only_for_strict) {
    redis.replication = kFormerReplica;
    open();
    EXPECT_FALSE(identities.back().replaced);
    EXPECT_THAT(dated, ::testing::IsEmpty());
    options.guard = RestartGuard::strict;
    open();
    EXPECT_EQ(identities.back().replaced_at, env.now() - s(5));
    EXPECT_THAT(dated, ::testing::ElementsAre("quorumlock:promoted promoted"));
}

TEST_F(PromotedServer, counts_as_just_promoted_for_strict_while_it_refuses_writes) {
    options.guard = RestartGuard::strict;
    redis.replication = kFormerReplica;
    date = "-NOREPLICAS Not enough good replicas to write.\r\n";
    open();
    EXPECT_EQ(identities.at(0).replaced_at, env.now());
}

/// Each reply takes 0.9 of connect_timeout.
class DistantPromotedServer : public PromotedServer {
  protected:
    static constexpr auto kRoundTrip = ms(900);

    DistantPromotedServer() : server_(std::exchange(env.on_sent, nullptr)) {
        redis.replication = kFormerReplica;
        use_marks();
    }
    void pass_round_trip() {
        env.advance(kRoundTrip);
        const auto wall = std::chrono::duration_cast<std::chrono::microseconds>(env.wall_now());
        redis.server_lines =
            "uptime_in_seconds:1000\r\nserver_time_usec:" + std::to_string(wall.count()) + "\r\n";
        server_(**std::ranges::find_if(env.connections, &testing::FakeConnection::alive));
        env.run();
    }

  private:
    std::function<void(testing::FakeConnection&)> server_;
};

TEST_F(DistantPromotedServer, needs_one_handshake_and_its_clock_and_age_are_exact) {
    redis.replication += "second_repl_offset:1\r\nrepl_backlog_first_byte_offset:1\r\n";
    redis.instead["INFO stats"] = testing::bulk("total_net_repl_input_bytes:5\r\n");
    for (const RestartGuard mode : {RestartGuard::automatic, RestartGuard::strict}) {
        options.guard = mode;
        node.reset();
        env.advance(s(1));
        open();
        pass_round_trip();
        const Instant started = env.now() - s(1000);
        std::vector<const char*> questions{"its statistics", "its mark, or else its date"};
        if (mode == RestartGuard::automatic) questions.push_back("its memo");
        for (const char* const question : questions) {
            EXPECT_EQ(cause_kind(), CauseClass::busy) << question;
            pass_round_trip();
        }
        ASSERT_TRUE(node->ready()) << cause();
        EXPECT_THAT(std::exchange(ready_changes, {}), ::testing::ElementsAre(true));
        EXPECT_EQ(identities.back().started, started);
        EXPECT_LT(std::chrono::abs(identities.back().clock_ahead.value()), ms(1));
    }
}

TEST_F(DistantPromotedServer, repeats_the_handshake_after_a_stall) {
    open();
    pass_round_trip();
    env.advance(ms(1100));
    EXPECT_EQ(cause_kind(), CauseClass::unreachable);
    pass_round_trip();
    pass_round_trip();  // It is asked for a memo.
    EXPECT_FALSE(node->ready());
    pass_round_trip();
    EXPECT_TRUE(node->ready());
}

/// The cluster begins with one primary, which the node has reached.
class PromotedMember : public PromotedServer {
  protected:
    static constexpr const char* kFirst = "10.0.0.1";
    static constexpr const char* kSecond = "10.0.0.2";
    static constexpr const char* kThird = "10.0.0.3";

    PromotedMember() {
        redis.run_ids = {{kSecond, "run-2"}, {kThird, "run-3"}};
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            if (connection.received().find("SLOTS") != std::string::npos) {
                ++map_requests;
                if (!connection.take().empty() && !map.empty()) connection.feed(map);
            } else if (!silent.contains(connection.to.address)) {
                server(connection);
            }
        };
    }
    static std::string range(int first, int last, const std::string& host) {
        return "*3\r\n:" + std::to_string(first) + "\r\n:" + std::to_string(last) + "\r\n*2\r\n" +
               testing::bulk(host) + ":6379\r\n";
    }
    static std::string all_at(const std::string& host) { return "*1\r\n" + range(0, 16383, host); }
    void on_node_changed(int) override {}
    void open_cluster() {
        cluster = std::make_unique<ClusterNode>(parse_node_uri("redis+cluster://10.0.0.9").value(),
                                                options, env);
        cluster->open(3, *this);
        env.advance(s(2));
    }
    /// The node learns of the new map because the first primary stops replying.
    void change_to(const std::string& new_map) {
        silent.insert(kFirst);
        map = new_map;
        for (const auto& each : std::vector(env.connections)) {
            if (each->alive()) each->close();
        }
        env.advance(s(3));
    }
    /// What the node has said at the first handshake of this process.
    const Handshake& first_sight_of(const std::string& run_id) {
        const auto found = std::ranges::find(identities, run_id, &Handshake::run_id);
        return identities.at(static_cast<std::size_t>(found - identities.begin()));
    }

    std::string map = all_at(kFirst);
    int map_requests = 0;
    std::set<std::string> silent;
    std::unique_ptr<ClusterNode> cluster;
};

TEST_F(PromotedMember, replaces_the_primary_whose_slots_it_has_if_it_can_have_no_mark) {
    open_cluster();
    redis.replication = kFormerReplica;
    change_to(all_at(kSecond));
    EXPECT_TRUE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, replaces_it_also_after_a_successor_that_never_replied) {
    open_cluster();
    silent.insert(kSecond);
    change_to(all_at(kSecond));
    redis.replication = kFormerReplica;
    change_to(all_at(kThird));
    EXPECT_TRUE(first_sight_of("run-3").replaced);
}

TEST_F(PromotedMember, replaces_it_also_after_a_resharding_that_the_node_has_missed) {
    open_cluster();
    redis.replication = kFormerReplica;
    change_to("*2\r\n" + range(0, 16382, kSecond) + range(16383, 16383, kThird));
    EXPECT_TRUE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, replaces_it_also_if_the_slots_had_no_owner_meanwhile) {
    open_cluster();
    silent.insert(kThird);
    change_to("*1\r\n" + range(0, 0, kThird));
    redis.replication = kFormerReplica;
    change_to("*2\r\n" + range(0, 0, kThird) + range(1, 16383, kSecond));
    EXPECT_TRUE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, is_found_by_the_ping_of_an_idle_connection) {
    redis.replication = "role:master\r\nmaster_replid:former\r\nmaster_replid2:0\r\n";
    open_cluster();
    map = all_at(kSecond);
    env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
        redis.replication = connection.to.address == kFirst ? "role:slave\r\n" : kFormerReplica;
        server(connection);
    };
    env.advance(s(15));
    EXPECT_TRUE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, is_found_by_an_update_of_the_restart_record) {
    open_cluster();
    map = all_at(kSecond);
    redis.replication = kFormerReplica;
    env.on_sent = [server = env.on_sent](testing::FakeConnection& connection) {
        if (connection.received().find("quarantine-ms") == std::string::npos)
            return server(connection);
        connection.feed("-MOVED 16383 10.0.0.2:6379\r\n");
    };
    const RecordEntry use[] = {{"quarantine-ms 2000", env.now(), env.now() + s(4)}};
    cluster->update_record(use);
    env.advance(s(1));
    EXPECT_TRUE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, is_checked_as_soon_as_a_failback_gives_it_slots_again) {
    redis.replication = "role:master\r\nmaster_replid:former\r\nmaster_replid2:0\r\n";
    open_cluster();
    std::string primary = kSecond;
    env.on_sent = [&, server = env.on_sent](testing::FakeConnection& connection) {
        redis.replication = connection.to.address == primary ? kFormerReplica : "role:slave\r\n";
        server(connection);
    };
    map = all_at(primary);
    env.advance(s(15));
    const std::size_t before = identities.size();
    primary = kFirst;
    map = all_at(primary);
    silent.insert(kSecond);
    for (const auto& each : std::vector(env.connections)) {
        if (each->alive() && each->to.address == kSecond) each->close();
    }
    env.advance(s(3));
    ASSERT_EQ(identities.size(), before + 1);
    EXPECT_TRUE(identities.back().replaced);
}

TEST_F(PromotedMember, has_no_vote_between_a_redirection_and_the_map) {
    open_cluster();
    map.clear();
    redis.replication = kFormerReplica;
    vote = "-MOVED " + std::to_string(cluster_slot("r")) + " 10.0.0.2:6379\r\n";
    const Token mine = token('a');
    cluster->ask({.step = Step::release, .resource = "r", .token = &mine, .ttl = s(9)}, *this, 1);
    env.advance(ms(10));
    EXPECT_THAT(cluster->status().cause.text, ::testing::HasSubstr("the map does not show yet"));
    EXPECT_EQ(identities.size(), 1U);
    vote = ":1\r\n";
    change_to(all_at(kSecond));
    EXPECT_TRUE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, has_no_vote_while_only_a_stale_map_or_none_follows_the_redirection) {
    open_cluster();
    redis.replication = kFormerReplica;
    const Token mine = token('a');
    for (const std::string redirection : {"-ASK ", "-MOVED "}) {
        vote = redirection + std::to_string(cluster_slot("r")) + " 10.0.0.2:6379\r\n";
        cluster->ask({.step = Step::release, .resource = "r", .token = &mine, .ttl = s(9)}, *this,
                     1);
        env.advance(s(1));
        EXPECT_EQ(identities.size(), 1U) << redirection;
    }
    EXPECT_LT(map_requests, 20);
    vote = ":1\r\n";
    change_to(all_at(kSecond));
    EXPECT_TRUE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, causes_no_requests_for_the_map_during_its_quarantine) {
    open_cluster();
    redis.replication = kFormerReplica;
    admission.quarantined_until = env.now() + s(60);
    change_to(all_at(kSecond));
    map_requests = 0;
    env.advance(s(30));
    EXPECT_FALSE(cluster->ready());
    EXPECT_EQ(map_requests, 0);
    env.advance(s(30));
    EXPECT_TRUE(cluster->ready());
}

TEST_F(PromotedMember, is_watched_for_another_failover_in_a_strict_quarantine) {
    options.guard = RestartGuard::strict;
    admission.quarantined_until = env.now() + s(60);
    open_cluster();
    map = all_at(kSecond);
    env.advance(s(1));
    EXPECT_EQ(identities.back().run_id, "run-2");
}

TEST_F(PromotedMember, that_a_resharding_leads_to_votes_as_soon_as_a_new_map_shows_it) {
    open_cluster();
    redis.replication = kFormerReplica;
    map = "*2\r\n" + range(0, 0, kSecond) + range(1, 16383, kFirst);
    vote = "-ASK " + std::to_string(cluster_slot("r")) + " 10.0.0.2:6379\r\n";
    const Token mine = token('a');
    cluster->ask({.step = Step::extend, .resource = "r", .token = &mine, .ttl = s(9)}, *this, 1);
    env.advance(ms(10));
    vote = ":1\r\n";
    env.advance(s(2));
    EXPECT_FALSE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, a_former_replica_that_gets_some_slots_replaces_nobody) {
    open_cluster();
    redis.replication = kFormerReplica;
    change_to("*2\r\n" + range(0, 99, kFirst) + range(100, 16383, kSecond));
    EXPECT_FALSE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, a_new_shard_that_gets_all_slots_replaces_nobody) {
    open_cluster();
    change_to(all_at(kSecond));
    EXPECT_FALSE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, replaces_nobody_if_its_primary_was_never_reached) {
    silent.insert(kFirst);
    open_cluster();
    redis.replication = kFormerReplica;
    change_to(all_at(kSecond));
    EXPECT_FALSE(first_sight_of("run-2").replaced);
}

TEST_F(PromotedMember, replaces_nobody_without_the_guard) {
    options.guard = RestartGuard::off;
    open_cluster();
    redis.replication = kFormerReplica;
    change_to(all_at(kSecond));
    EXPECT_FALSE(first_sight_of("run-2").replaced);
    EXPECT_THAT(dated, ::testing::IsEmpty());
}

/// The maps have ids, and name the second server as a replica. ASK leads to it as a primary.
class RedirectedMember : public PromotedServer {
  protected:
    static constexpr const char* kSource = "10.0.0.1";
    static constexpr const char* kTarget = "10.0.0.2";

    RedirectedMember() {
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            const bool is_target = connection.to.address == kTarget;
            slots = is_target ? own_map : shard(kSource, kTarget);
            redis.replication = is_target ? kFormerReplica : "role:master\r\n";
            vote = is_target ? ":1\r\n"
                             : "-ASK " + std::to_string(cluster_slot("r")) + " 10.0.0.2:6379\r\n";
            server(connection);
        };
    }
    std::string reply_to(const std::string& command) override {
        if (command.ends_with("ASKING")) return "+OK\r\n";
        return command.ends_with("SLOTS") ? slots : PromotedServer::reply_to(command);
    }
    static std::string shard(const char* primary, const char* replica) {
        std::string map = "*1\r\n*4\r\n:0\r\n:16383\r\n";
        for (const char* host : {primary, replica})
            map += "*3\r\n" + testing::bulk(host) + ":6379\r\n" + testing::bulk(host);
        return map;
    }
    void on_node_changed(int) override {}
    void on_answer(std::uint32_t, const Answer& answer) override { votes.push_back(answer.vote); }
    /// The first request only opens the connection (rule N1).
    void extend_twice() {
        ClusterNode cluster(parse_node_uri("redis+cluster://10.0.0.1").value(), options, env);
        cluster.open(3, *this);
        env.advance(s(2));
        const Token mine = token('a');
        for (const std::uint32_t tag : {1U, 2U}) {
            cluster.ask({.step = Step::extend, .resource = "r", .token = &mine, .ttl = s(9)}, *this,
                        tag);
            env.advance(s(1));
        }
    }

    std::string own_map, slots;
    std::vector<NodeVote> votes;
};

TEST_F(RedirectedMember, that_receives_its_first_slot_renews_its_locks) {
    own_map = shard(kSource, "10.0.0.3");
    extend_twice();
    EXPECT_THAT(votes, ::testing::ElementsAre(NodeVote::failed, NodeVote::granted));
    EXPECT_FALSE(identities.at(1).replaced);
}

TEST_F(RedirectedMember, whose_own_map_shows_a_failover_replaces_the_primary) {
    own_map = shard(kTarget, kSource);
    extend_twice();
    EXPECT_TRUE(identities.at(1).replaced);
}

/// The maps have ids, and the servers show what a mark needs.
class MarkedMember : public PromotedServer {
  protected:
    static constexpr const char* kFirst = "10.0.0.1";
    static constexpr const char* kSecond = "10.0.0.2";

    MarkedMember() {
        use_marks();
        redis.run_ids = {{kSecond, "run-2"}};
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            redis.server_lines = std::format("uptime_in_seconds:30\r\nserver_time_usec:{}\r\n",
                                             env.wall_now() / std::chrono::microseconds(1));
            redis.replication = replication[connection.to.address];
            server(connection);
        };
    }
    std::string reply_to(const std::string& command) override {
        return command.ends_with("SLOTS") ? map : PromotedServer::reply_to(command);
    }
    /// Each range names the other server as a replica, so both belong to the cluster.
    static std::string range(int first, int last, std::string_view owner) {
        std::string text = std::format("*4\r\n:{}\r\n:{}\r\n", first, last);
        for (const std::string_view host :
             {owner, std::string_view(owner == kFirst ? kSecond : kFirst)})
            text += "*3\r\n" + testing::bulk(host) + ":6379\r\n" + testing::bulk(id_of(host));
        return text;
    }
    static std::string id_of(std::string_view host) { return std::format("id{}", host.back()); }
    static std::string key_of(std::string_view host, std::size_t slot) {
        return std::format("quorumlock:restarts:mark:{}:{}", id_of(host), tag_of_slot(slot));
    }
    void on_node_changed(int) override {}
    void open_cluster() {
        cluster = std::make_unique<ClusterNode>(parse_node_uri("redis+cluster://10.0.0.1").value(),
                                                options, env);
        cluster->open(3, *this);
        env.advance(s(2));
    }
    void change_to(const std::string& new_map) {
        map = new_map;
        redis.accepts = false;
        for (const auto& each : std::vector(env.connections)) {
            if (each->alive()) each->close();
        }
        env.advance(ms(100));
        redis.accepts = true;
        env.advance(s(5));
    }
    std::optional<ServerLoss> loss_of(const std::string& run_id) {
        const auto found = std::ranges::find(identities, run_id, &Handshake::run_id);
        return identities.at(static_cast<std::size_t>(found - identities.begin())).loss;
    }

    std::string map = "*1\r\n" + range(0, 16383, kFirst);
    std::map<std::string, std::string> replication{
        {kFirst, "role:master\r\nmaster_replid:former\r\nmaster_replid2:0\r\n"},
        {kSecond, "role:master\r\nmaster_replid:new\r\nmaster_replid2:0\r\n"}};
    std::unique_ptr<ClusterNode> cluster;
};

TEST_F(MarkedMember, takes_no_mark_that_has_come_with_a_slot_for_a_restart) {
    open_cluster();
    map = "*2\r\n" + range(0, 99, kFirst) + range(100, 16383, kSecond);
    open_cluster();
    EXPECT_TRUE(cluster->ready());
    EXPECT_FALSE(loss_of("run-2"));
    EXPECT_THAT(marks[key_of(kFirst, 16383)], ::testing::StartsWith("run-1 - open"));
    EXPECT_THAT(marks[key_of(kSecond, 16383)], ::testing::StartsWith("run-2 - open"));
}

TEST_F(MarkedMember, gets_its_mark_again_when_its_highest_slot_changes) {
    map = "*2\r\n" + range(0, 99, kFirst) + range(100, 16383, kSecond);
    open_cluster();
    replication[kSecond] = "role:slave\r\n";
    change_to("*1\r\n" + range(0, 16383, kFirst));
    EXPECT_THAT(marks[key_of(kFirst, 16383)], ::testing::StartsWith("run-1 - open"));
}

TEST_F(MarkedMember, serves_its_other_slots_while_that_of_its_mark_moves) {
    mark_error = "-ASK 16383 10.0.0.2:6379\r\n";
    open_cluster();
    EXPECT_TRUE(cluster->ready()) << cluster->status().cause.text;
}

TEST_F(MarkedMember, that_was_promoted_shows_a_failover_to_a_new_program) {
    replication[kSecond] = kFormerReplica;
    map = "*1\r\n" + range(0, 16383, kSecond);
    open_cluster();
    EXPECT_TRUE(loss_of("run-2").value().in_failover);
    EXPECT_THAT(marks[key_of(kSecond, 16383)],
                ::testing::MatchesRegex("run-2 promoted failover [0-9]+"))
        << "it cannot have the mark of its primary, so that is no sign of a loss";
}

TEST_F(MarkedMember, is_reported_by_a_client_of_the_primary_that_it_has_replaced) {
    open_cluster();
    replication[kSecond] = kFormerReplica;
    replication[kFirst] = "role:slave\r\n";
    marks[key_of(kSecond, 16383)] = "run-2 promoted open 1000 granted";
    change_to("*1\r\n" + range(0, 16383, kSecond));
    const ServerLoss loss = loss_of("run-2").value();
    EXPECT_TRUE(loss.in_failover);
    EXPECT_GT(loss.at, env.now() - s(10));
}

}  // namespace
}  // namespace quorumlock::nodes
