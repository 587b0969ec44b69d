// Fencing counters, repairing, and the server that may not vote. Rules F1, F2, F5, F6, H1, G1, G2.
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr std::string_view kNoScript = "-NOSCRIPT No matching script. Please use EVAL.\r\n";

class RedisNodeFence : public RedisNodeTest {
  protected:
    RedisNodeFence() { options.fence_retention = s(7200); }

    void acquire_fenced(char who, std::uint32_t tag) {
        const Token mine = token(who);
        node->ask(
            {.step = Step::acquire, .resource = "r", .token = &mine, .ttl = s(10), .fence = true},
            *this, tag);
    }
    /// This machine's wall clock as it appears in a command.
    std::string seconds(Nanos behind = Nanos{0}) const {
        return std::to_string((env.wall_now() - behind).count() / 1'000'000'000);
    }
    /// The arguments after the TTL, if the server must check its clock against this machine's.
    /// By default the scripted server hides its age, so every counter starts again (rule F10).
    std::string counting(Nanos behind = Nanos{0},
                         const std::string& from = "9007199254740991") const {
        return seconds(behind) + " " + from + " 0 14400000";
    }
    void raise(char who, std::uint32_t tag, std::int64_t counter) {
        const Token mine = token(who);
        node->ask({.step = Step::raise, .resource = "r", .token = &mine, .counter = counter}, *this,
                  tag);
    }
};

TEST_F(RedisNodeFence, an_acquire_asks_for_the_counter_and_reports_it) {
    open();
    for (std::uint32_t tag = 1; tag <= 4; ++tag) acquire_fenced('a', tag);
    env.run();
    EXPECT_EQ(redis.take()[0],
              "1: ACQUIRE r quorumlock:fence:{r} " + word('a') + " 10000 " + counting());
    redis.reply(":41\r\n*3\r\n:0\r\n:77\r\n$0\r\n\r\n*2\r\n:0\r\n:-1\r\n-OOM x\r\n");
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::granted, 0, CauseClass::none, "", 41},
                            Heard{2, NodeVote::refused, 77},
                            Heard{3, NodeVote::refused, -1, CauseClass::wrong_data},
                            Heard{4, NodeVote::failed, 0, CauseClass::no_space}));
}

TEST_F(RedisNodeFence, what_is_not_an_answer_to_an_acquire_ends_the_connection) {
    for (const char* const reply :
         {"+OK\r\n", ":1\r\n", ":0\r\n", "*1\r\n:1\r\n", "*2\r\n:2\r\n:5\r\n",
          "*2\r\n:1\r\n$1\r\n5\r\n", ":-5\r\n", ":9007199254740992\r\n"}) {
        open();
        acquire_fenced('a', 1);
        env.run();
        redis.reply(reply);
        EXPECT_THAT(take_outcomes(),
                    ElementsAre(Heard{1, NodeVote::unknown, 0, CauseClass::broken}))
            << reply;
        node->close();
    }
}

TEST_F(RedisNodeFence, a_raise_names_token_and_counter) {
    open();
    for (std::uint32_t tag = 1; tag <= 3; ++tag) raise('a', tag, 42);
    env.run();
    EXPECT_EQ(redis.take()[0], "1: RAISE r quorumlock:fence:{r} " + word('a') + " 42 14400000");
    redis.reply(":1\r\n:0\r\n-LOADING x\r\n");
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::granted}, Heard{2, NodeVote::absent},
                            Heard{3, NodeVote::failed, 0, CauseClass::busy}));
}

TEST_F(RedisNodeFence, after_noscript_the_text_goes_out_only_before_its_undo) {
    // Rule N9
    open();
    acquire_fenced('a', 1);
    acquire_fenced('b', 2);
    env.run();
    redis.take();
    undo('b');
    env.run();
    redis.take();
    redis.reply(std::string(kNoScript) + std::string(kNoScript));
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{2, NodeVote::failed, 0, CauseClass::busy}))
        << "the undo of b is on its way already";
    EXPECT_THAT(redis.take(), ElementsAre(HasSubstr("ACQUIRE_TEXT r quorumlock:fence:{r} " +
                                                    word('a') + " 10000 " + counting())));
    redis.reply(":0\r\n:8\r\n");
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::granted, 0, CauseClass::none, "", 8}));
}

/// Rule F5
TEST_F(RedisNodeFence, requests_from_before_a_jump_of_our_clock_blame_no_server) {
    open();
    env.advance(s(1));
    env.wall_offset += s(60);
    for (std::uint32_t tag = 1; tag <= 2; ++tag) acquire_fenced('a', tag);
    env.advance(ms(1));
    redis.take();
    redis.reply("-QLCLOCK its clock is 60 s off\r\n-QLCLOCK its clock is 60 s off\r\n");
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::failed, 0, CauseClass::busy},
                                             Heard{2, NodeVote::failed, 0, CauseClass::busy}));
    EXPECT_THAT(redis.take(), IsEmpty()) << "no request is sent twice (rule N2)";

    acquire_fenced('b', 3);
    env.advance(ms(1));
    redis.reply("-QLCLOCK its clock is -60 s off\r\n");
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{3, NodeVote::failed, 0, CauseClass::rejected}))
        << "this request had the current time";
}

/// Rule F5
TEST_F(RedisNodeFence, a_request_that_has_waited_in_a_stall_blames_no_server) {
    open();
    env.advance(s(1));
    acquire_fenced('a', 1);
    env.run();
    const auto connection = env.connections.back();
    redis.accepts = false;  // Otherwise a new connection would replace the silent one.
    env.advance(s(12));
    connection->feed("-QLCLOCK its clock is 12 s off\r\n");
    env.run();
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::failed, 0, CauseClass::busy}));
}

TEST_F(RedisNodeFence, a_clock_that_is_off_starts_no_counter_unless_others_agree) {
    // Rule F5
    redis.server_lines = "server_time_usec:90000000\r\n";
    open();
    ASSERT_EQ(identities.size(), 1u);
    EXPECT_EQ(identities[0].clock_ahead, s(90) - env.wall_now());
    EXPECT_EQ(node->status().clock_ahead, s(90) - env.wall_now());
    acquire_fenced('a', 1);
    env.run();
    redis.take();
    redis.reply("-QLCLOCK its clock is 90 s off\r\n");
    const auto all = take_heard();
    ASSERT_EQ(all.size(), 1u);
    EXPECT_EQ(all[0].vote, NodeVote::failed);
    EXPECT_EQ(all[0].cause, CauseClass::rejected);
    EXPECT_THAT(all[0].text, HasSubstr("correct the clock"));
    env.wall_offset += s(3600);  // this machine's clock and the server's were both set
    acquire_fenced('b', 2);
    env.run();
    redis.take();
    redis.reply("-QLCLOCK its clock is 3600 s off\r\n");
    acquire_fenced('b', 2);
    env.run();
    EXPECT_THAT(redis.take(), ElementsAre(HasSubstr(" 10000 " + counting())))
        << "read again after the refusal";
    redis.reply(":8\r\n");
    env.wall_offset += s(3600);
    acquire_fenced('b', 2);
    env.run();
    EXPECT_THAT(redis.take(), ElementsAre(HasSubstr(" 10000 " + counting(s(3600)))))
        << "setting this machine's clock does not make a server wrong";
    redis.reply(":9\r\n");
    node->trust_clock(true);
    acquire_fenced('b', 2);
    env.run();
    EXPECT_THAT(redis.take(),
                ElementsAre(EndsWith(seconds(s(3600)) + " 9007199254740991 1 14400000")));
}

TEST_F(RedisNodeFence, a_counter_stands_in_the_same_cluster_slot_as_its_lock) {
    // Rule F6
    const auto key = [](std::string_view resource) { return counter_key(resource); };
    EXPECT_EQ(key("plain"), "quorumlock:fence:{plain}");
    EXPECT_EQ(key("{tag}name"), "quorumlock:fence:{tag}name");
    EXPECT_EQ(key("a{b}c"), "quorumlock:fence:a{b}c");
    EXPECT_EQ(key("a{}c"), "quorumlock:fence:{a{}c}");
    EXPECT_EQ(key("a{c"), "quorumlock:fence:{a{c}");
    EXPECT_EQ(key("a}c"), "quorumlock:fence:{a}c}");
}

TEST_F(RedisNodeFence, a_repair_is_a_set_that_counts_nothing) {
    // Rule H1
    open();
    for (std::uint32_t tag = 1; tag <= 3; ++tag) ask(Step::repair, 'a', tag);
    env.run();
    EXPECT_THAT(redis.take(),
                ElementsAre(set(1, 'a', 10000), set(1, 'a', 10000), set(1, 'a', 10000)));
    redis.reply("+OK\r\n$-1\r\n-READONLY x\r\n");
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::granted, -1}, Heard{2, NodeVote::refused, -1},
                            Heard{3, NodeVote::failed, 0, CauseClass::busy}));
}

TEST_F(RedisNodeFence, an_unanswered_repair_makes_its_undo_unsure_where_nothing_can_be_killed) {
    // Rule N6 applies to every command that sets the key.
    redis.instead["CLIENT ID"] = "-NOPERM no\r\n";
    open();
    redis.answers = false;  // not even the INFO after it
    ask(Step::repair, 'a', 1);
    env.run();
    redis.answers = true;
    env.last().close("reset");
    env.run();
    redis.take();
    undo('a');
    env.advance(ms(100));
    EXPECT_THAT(redis.take(), ElementsAre(release(2, 'a')));
    redis.reply(":0\r\n");
    env.advance(s(1));
    EXPECT_THAT(redis.take(), ElementsAre(release(2, 'a'))) << "repeated";
}

TEST_F(RedisNodeFence, no_time_that_a_server_reports_about_itself_overflows) {
    constexpr auto kHundredYears = std::chrono::hours(24 * 365 * 100);
    redis.server_lines =
        "uptime_in_seconds:9223372036854775807\r\nserver_time_usec:9223372036854775807\r\n";
    open();
    ASSERT_EQ(identities.size(), 1u);
    EXPECT_EQ(identities[0].started, env.now() - kHundredYears);
    EXPECT_EQ(identities[0].clock_ahead, kHundredYears - env.wall_now());
}

TEST_F(RedisNodeFence, a_quarantined_server_lets_no_reader_in) {
    admission.quarantined_until = env.now() + s(60);
    open();
    const Token reader = token('a').for_reader();
    node->ask({.step = Step::acquire, .resource = "r", .token = &reader, .ttl = s(10)}, *this, 1);
    ASSERT_EQ(node->status().backlog, 0U);
    env.run();
    EXPECT_THAT(redis.take(), IsEmpty());
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::failed, 0, CauseClass::quarantined}));
}

TEST_F(RedisNodeFence, a_quarantine_is_over_on_time_although_its_timer_is_late) {
    admission.quarantined_until = env.now() + ms(50);
    open();
    env.skip(ms(50) - Nanos{1});
    EXPECT_FALSE(node->ready());
    env.skip(Nanos{1});
    EXPECT_TRUE(node->ready());
    acquire('a', 1);
    env.run();
    EXPECT_THAT(take_outcomes(), IsEmpty()) << "it was refused without asking the server";
    EXPECT_EQ(redis.take().size(), 1U);
}

TEST_F(RedisNodeFence, a_quarantined_server_has_no_vote_of_any_kind_until_its_time_is_over) {
    // Rule G1
    redis.server_lines = "uptime_in_seconds:7\r\n";
    admission.quarantined_until = env.now() + s(60);
    open();
    ASSERT_EQ(identities.size(), 1u);
    EXPECT_EQ(identities[0].started, env.now() - s(7));
    EXPECT_FALSE(node->ready());
    EXPECT_TRUE(node->settled());
    EXPECT_THAT(cause(), HasSubstr("grants no new ones for 60.0 s more"));
    EXPECT_EQ(node->status().quarantined, s(60));
    acquire('a', 1);
    ask(Step::extend, 'b', 2);
    ask(Step::repair, 'c', 3);
    raise('d', 4, 5);
    env.run();
    EXPECT_THAT(redis.take(), IsEmpty());
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::failed, 0, CauseClass::quarantined},
                            Heard{2, NodeVote::failed, 0, CauseClass::quarantined},
                            Heard{3, NodeVote::failed, 0, CauseClass::quarantined},
                            Heard{4, NodeVote::failed, 0, CauseClass::quarantined}));
    undo('e');
    ask(Step::release, 'f', 5);
    env.run();
    EXPECT_THAT(redis.take(), ElementsAre(release(1, 'e'), release(1, 'f')));
    redis.reply(":0\r\n:0\r\n");
    ready_changes.clear();
    env.advance(s(59));
    EXPECT_FALSE(node->ready());
    env.advance(s(1));
    EXPECT_TRUE(node->ready());
    EXPECT_THAT(ready_changes, ElementsAre(true));
    EXPECT_EQ(node->status().quarantined, Nanos{0});
}

TEST_F(RedisNodeFence, a_restarted_server_counts_where_it_still_has_the_key) {
    // Rule G1
    admission.quarantined_until = env.now() + s(60);
    admission.renews = true;
    open();
    acquire('a', 1);
    ask(Step::extend, 'b', 2);
    ask(Step::extend, 'c', 3);
    ask(Step::extend, 'd', 4);
    env.run();
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::failed, 0, CauseClass::quarantined}));
    redis.reply(":1\r\n:0\r\n:-1\r\n");
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{2, NodeVote::granted, -1, CauseClass::quarantined},
                            Heard{3, NodeVote::failed, 0, CauseClass::quarantined},
                            Heard{4, NodeVote::refused, -1}))
        << "a lost key is not a sign of a lost lock, but another client's key is";
}

TEST_F(RedisNodeFence, a_server_that_ran_beside_the_former_one_has_replaced_it) {
    redis.server_lines = "uptime_in_seconds:100\r\n";
    open();
    env.advance(s(10));
    redis.run_id = "run-2";
    redis.server_lines = "uptime_in_seconds:9\r\n";
    env.last().close("reset");
    env.advance(s(1));
    redis.run_id = "run-3";
    redis.server_lines = "uptime_in_seconds:0\r\n";
    env.last().close("reset");
    env.advance(s(1));
    ASSERT_EQ(identities.size(), 3u);
    EXPECT_TRUE(identities[1].replaced && !identities[1].restarted);
    EXPECT_TRUE(identities[2].restarted && !identities[2].replaced);
}

// A server that starts at 11.9 s reports at 12.1 s that it has been up for a second.
TEST_F(RedisNodeFence, an_uptime_that_is_a_second_too_long_hides_no_restart) {
    open();
    env.advance(s(10));
    redis.run_id = "run-2";
    redis.server_lines = "uptime_in_seconds:1\r\n";
    env.last().close("reset");
    env.advance(s(1));
    ASSERT_EQ(identities.size(), 2u);
    EXPECT_TRUE(identities[1].restarted && !identities[1].replaced);
}

TEST_F(RedisNodeFence, a_quarantine_can_be_lifted) {
    admission.quarantined_until = env.now() + s(60);
    open();
    EXPECT_FALSE(node->ready());
    node->end_quarantine();
    env.run();
    EXPECT_TRUE(node->ready());
    EXPECT_THAT(ready_changes, ElementsAre(false, true));
}

// The INFO replication of a server with the replication id `now`, and `before` as the earlier one.
std::string history(const std::string& now, const std::string& before = "0000") {
    return "role:master\r\nmaster_replid:" + now + "\r\nmaster_replid2:" + before + "\r\n";
}

TEST_F(RedisNodeFence, a_restart_a_promotion_and_a_backup_are_told_apart) {
    redis.replication = history("one");
    open();
    const auto again = [&] {
        env.last().close("reset");
        env.advance(s(1));
    };
    again();
    redis.replication = history("after-a-backup");
    again();
    redis.replication = history("promoted", "of-the-primary");
    again();
    redis.run_id = "run-2";
    again();
    ASSERT_EQ(identities.size(), 5u);
    for (int i = 0; i < 3; ++i) {
        EXPECT_FALSE(identities[i].restarted || identities[i].replaced) << i;
    }
    EXPECT_TRUE(identities[3].replaced);
    EXPECT_FALSE(identities[3].restarted);
    EXPECT_TRUE(identities[4].restarted);
    EXPECT_EQ(identities[4].run_id, "run-2");
}

TEST_F(RedisNodeFence, a_replica_that_is_promoted_is_recognised_by_a_service_that_saw_no_other) {
    redis.replication = "role:slave\r\nmaster_replid:of-the-primary\r\n";
    open();
    EXPECT_TRUE(identities.empty());
    redis.replication = history("promoted", "of-the-primary");
    env.advance(s(2));
    env.last().close("reset");
    env.advance(s(2));
    ASSERT_EQ(identities.size(), 2u);
    EXPECT_TRUE(identities[0].replaced);
    EXPECT_FALSE(identities[1].replaced) << "that was reported before";
}

TEST_F(RedisNodeFence, a_promotion_before_its_time_is_dated_by_the_record_on_the_server) {
    // Rule G1
    options.guard = RestartGuard::strict;
    redis.replication = history("promoted", "of-the-primary");
    open();
    EXPECT_TRUE(identities.empty());
    EXPECT_THAT(redis.take(), ElementsAre("1: PROMOTION_TEXT quorumlock:promoted promoted"));
    admission.quarantined_until = env.now() + s(30);
    redis.reply(":70000\r\n");
    ASSERT_EQ(identities.size(), 1u);
    EXPECT_TRUE(identities[0].replaced);
    EXPECT_EQ(identities[0].replaced_at, env.now() - s(70));
    EXPECT_FALSE(node->ready());
    // If the node connects to the same process again, the earlier decision stays.
    admission = {};
    env.last().close("reset");
    env.advance(s(1));
    redis.reply(":71000\r\n");
    ASSERT_EQ(identities.size(), 2u);
    EXPECT_TRUE(identities[1].again);
    EXPECT_FALSE(identities[1].replaced);
    EXPECT_FALSE(node->ready());
    env.advance(s(29));
    EXPECT_TRUE(node->ready());
}

TEST_F(RedisNodeFence, a_server_at_a_moved_address_may_have_forgotten_its_promotion) {
    options.guard = RestartGuard::strict;
    redis.server_lines = "uptime_in_seconds:100000\r\n";
    open();
    redis.run_id = "run-2";
    env.last().close("reset");
    env.advance(s(1));
    ASSERT_EQ(identities.size(), 2u);
    EXPECT_TRUE(identities[1].replaced);
    EXPECT_EQ(identities[1].replaced_at, Instant::max()) << "now";
}

TEST_F(RedisNodeFence, a_promotion_that_cannot_be_dated_counts_as_new) {
    options.guard = RestartGuard::strict;
    redis.replication = history("promoted", "of-the-primary");
    open();
    redis.reply("-NOPERM this user has no permissions to access one of the keys\r\n");
    ASSERT_EQ(identities.size(), 1u);
    EXPECT_TRUE(identities[0].replaced);
    EXPECT_EQ(identities[0].replaced_at, env.now());
    EXPECT_THAT(cause(), HasSubstr("allow the key quorumlock:promoted"));
}

TEST_F(RedisNodeFence, a_promoted_server_takes_no_counter_from_before) {
    // Rule F3
    redis.replication = history("promoted", "of-the-primary");
    redis.server_lines = "server_time_usec:90000000\r\nuptime_in_seconds:30\r\n";
    open();
    acquire_fenced('a', 1);
    env.run();
    EXPECT_THAT(redis.take(), ElementsAre(EndsWith(counting({}, "105000000"))))
        << "its primary may count on for 15 s";
}

// A server that restarts with its data may lack the last increments.
TEST_F(RedisNodeFence, a_server_that_has_restarted_takes_no_counter_from_before) {
    redis.replication = history("one");
    redis.server_lines = "server_time_usec:90000000\r\nuptime_in_seconds:30\r\n";
    open();
    acquire_fenced('a', 1);
    env.run();
    EXPECT_THAT(redis.take(), ElementsAre(EndsWith(counting({}, "61000000"))));
}

// Rule F10
TEST_F(RedisNodeFence, an_old_server_keeps_its_counters_only_if_it_would_show_a_promotion) {
    redis.server_lines = "uptime_in_seconds:100000\r\n";
    for (const bool shows : {false, true}) {
        if (shows) redis.replication = history("one");
        open();
        acquire_fenced('a', 1);
        env.run();
        EXPECT_THAT(redis.take(), ElementsAre(EndsWith(shows ? counting({}, "0") : counting())));
    }
}

TEST_F(RedisNodeFence, a_primary_without_its_replicas_is_looked_for_anew) {
    uri.host = "endpoint";
    env.names["endpoint"] = {"10.0.0.1"};
    open();
    env.advance(s(2));
    acquire('a', 1);
    env.run();
    redis.reply("-NOREPLICAS Not enough good replicas to write.\r\n");
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::failed, 0, CauseClass::no_space}));
    env.advance(s(1));
    EXPECT_EQ(identities.size(), 2u);
}

TEST_F(RedisNodeFence, a_promotion_is_noticed_though_the_connection_stays_open) {
    // Rule G1. The server was demoted, emptied and promoted between two of our commands.
    redis.replication = history("one");
    open();
    acquire('a', 1);
    env.run();
    redis.reply("+OK\r\n");
    env.advance(ms(2));
    redis.replication = history("promoted", "of-the-primary");
    acquire('b', 2);
    env.run();
    env.connections[0]->feed("+OK\r\n");
    env.advance(s(1));
    EXPECT_THAT(take_heard(),
                ElementsAre(Heard{1, NodeVote::granted},
                            Heard{2, NodeVote::unknown, 0, CauseClass::busy,
                                  "was a replica meanwhile, and may have lost its locks"}));
    ASSERT_EQ(identities.size(), 2u);
    EXPECT_TRUE(identities[1].replaced);
}

TEST_F(RedisNodeFence, a_replica_that_is_promoted_before_it_reads_the_acquire_gives_no_vote) {
    // Rule G1. Its primary's data replaced its locks, and a part of our write arrived late.
    redis.replication = history("one");
    open();
    env.advance(ms(2));
    redis.replication = "role:slave\r\nmaster_host:h\r\nmaster_port:1\r\n";
    acquire('a', 1);
    env.run();
    redis.replication = history("promoted", "of-the-primary");
    env.connections[0]->feed("+OK\r\n");
    env.advance(s(2));
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::unknown, 0, CauseClass::busy}));
    ASSERT_EQ(identities.size(), 2u);
    EXPECT_TRUE(identities[1].replaced);
}

TEST_F(RedisNodeFence, a_promotion_is_noticed_by_an_idle_connection_too) {
    // The quarantine begins now, and not when somebody asks for a lock an hour later.
    redis.replication = history("one");
    open();
    env.advance(s(1));
    redis.replication = history("promoted", "of-the-primary");
    env.advance(s(15));
    ASSERT_EQ(identities.size(), 2u);
    EXPECT_TRUE(identities[1].replaced);
    EXPECT_THAT(redis.take(), IsEmpty()) << "INFO is as good as a PING";
}

TEST_F(RedisNodeFence, a_backup_costs_an_open_connection_nothing) {
    redis.replication = history("one");
    open();
    env.advance(ms(2));
    redis.replication = history("after-a-backup");
    redis.instead["INFO server"] = "";  // Its reply follows that to the acquire.
    acquire('a', 1);
    env.run();
    redis.reply("+OK\r\n$12\r\nrun_id:run-1\r\n");
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::granted}));
    EXPECT_EQ(identities.size(), 1u);
}

TEST_F(RedisNodeFence, a_busy_connection_asks_for_the_history_once_in_a_millisecond) {
    redis.replication = history("one");
    open();
    redis.handshakes.clear();
    for (int i = 0; i < 30; ++i) {
        acquire('a', 1);
        env.run();
        redis.reply("+OK\r\n");
        env.advance(std::chrono::microseconds(101));
    }
    EXPECT_THAT(redis.handshakes, ElementsAre("1: INFO replication", "1: INFO replication"));
    ask(Step::release, 'a', 1);
    env.advance(ms(2));
    ask(Step::release, 'a', 1);
    EXPECT_EQ(redis.handshakes.size(), 2u) << "a release needs no vote";
}

TEST_F(RedisNodeFence, a_server_that_is_refused_is_left_and_asked_again_later) {
    // Rule G2
    admission.refused = {CauseClass::rejected, "is the same server as x"};
    open();
    EXPECT_FALSE(node->ready());
    EXPECT_TRUE(node->settled());
    EXPECT_EQ(cause(), "is the same server as x");
    EXPECT_TRUE(env.last().dropped_by_client());
    admission = {};
    env.advance(s(2));
    EXPECT_TRUE(node->ready());
}

}  // namespace
}  // namespace quorumlock::nodes
