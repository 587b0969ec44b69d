// Connecting: look-up, addresses, handshake, refusals, and the pauses after them. Rules N1 and N8.
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using quorumlock::testing::bulk;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

using RedisNodeHandshake = RedisNodeTest;

TEST_F(RedisNodeHandshake, everything_is_asked_in_one_write_and_nothing_else_before_it_answered) {
    // Rule N1
    uri.user = "joe";
    uri.password = "secret";
    uri.database = 5;
    redis.password = "secret";
    redis.answers = false;
    open();
    const auto handshakes = redis.handshakes;
    ASSERT_EQ(handshakes.size(), 11u);
    EXPECT_EQ(handshakes[0], "1: AUTH joe secret");
    EXPECT_EQ(handshakes[1], "1: SELECT 5");
    EXPECT_EQ(handshakes[2], "1: CLIENT SETNAME ql");
    EXPECT_EQ(handshakes[3], "1: CLIENT ID");
    EXPECT_EQ(handshakes[4], "1: INFO server");
    EXPECT_EQ(handshakes[5], "1: INFO replication");
    EXPECT_EQ(handshakes[6], "1: INFO memory");
    EXPECT_THAT(handshakes[7], HasSubstr("1: SCRIPT LOAD "));
    EXPECT_THAT(handshakes[8], HasSubstr("PEXPIRE"));
    EXPECT_THAT(handshakes[9], HasSubstr("INCR"));
    EXPECT_THAT(handshakes[10], HasSubstr("1: SCRIPT LOAD "));
    acquire('a', 1);
    undo('b');
    env.run();
    EXPECT_THAT(redis.seen, IsEmpty());
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::failed, 0, CauseClass::unreachable}));
    EXPECT_FALSE(node->ready());
    EXPECT_FALSE(node->settled());
    EXPECT_THAT(ready_changes, IsEmpty());
}

TEST_F(RedisNodeHandshake, a_ready_node_reports_what_it_learned) {
    redis.server_lines = "valkey_version:8.0.1\r\n";
    redis.answers = false;
    open();
    redis.answers = true;
    env.advance(ms(3));
    const std::string all =  // arrives 3 ms later, byte by byte
        "+OK\r\n:9\r\n" + bulk("redis_version:7.2.4\r\nvalkey_version:8.0.1\r\nrun_id:abcd\r\n") +
        bulk("role:master\r\n") + bulk("") + bulk(kReleaseSha) + bulk(kExtendSha) +
        bulk(kAcquireSha) + bulk(kRaiseSha);
    for (const char byte : all) env.last().feed(std::string_view(&byte, 1));
    env.run();
    EXPECT_TRUE(node->ready());
    EXPECT_TRUE(node->settled());
    EXPECT_THAT(ready_changes, ElementsAre(true));
    const NodeStatus status = node->status();
    EXPECT_EQ(status.kind, "redis");
    EXPECT_EQ(status.label, "10.0.0.1:6379");
    EXPECT_EQ(status.version, "7.2.4 (valkey 8.0.1)");
    EXPECT_EQ(status.role, "master");
    EXPECT_EQ(status.run_id, "abcd");
    EXPECT_EQ(status.round_trip, ms(3));
    EXPECT_EQ(status.cause.kind, CauseClass::none);
    EXPECT_EQ(status.cause.text, "");
}

struct ErrorCase {
    const char* name;
    const char* command;  // the command whose reply is replaced
    std::string reply;
    CauseClass kind;
    const char* text;
    bool slow;  // uses the long pauses for errors that a person must correct
};

void PrintTo(const ErrorCase& refusal, std::ostream* out) { *out << refusal.name; }

class RedisNodeRefused : public RedisNodeTest, public ::testing::WithParamInterface<ErrorCase> {};

TEST_P(RedisNodeRefused, is_named_and_tried_again_after_a_pause) {
    uri.password = "p";
    uri.database = 99;
    redis.password = "p";
    redis.instead[GetParam().command] = GetParam().reply;
    open();
    EXPECT_FALSE(node->ready());
    EXPECT_TRUE(node->settled());
    EXPECT_THAT(ready_changes, ElementsAre(false));
    EXPECT_EQ(cause_kind(), GetParam().kind);
    EXPECT_THAT(cause(), HasSubstr(GetParam().text));
    EXPECT_THAT(cause(), Not(HasSubstr("\n")));
    const bool is_loading = cause().starts_with("LOADING");  // It keeps its connection.
    EXPECT_EQ(env.last().dropped_by_client(), !is_loading);
    acquire('a', 1);
    env.run();
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::failed, 0, GetParam().kind}));
    redis.instead.clear();
    env.advance(GetParam().slow ? ms(749) : ms(37));
    EXPECT_EQ(env.connections.size(), 1u);
    env.advance(GetParam().slow ? ms(502) : ms(26));
    EXPECT_EQ(env.connections.size(), is_loading ? 1U : 2U);
    EXPECT_TRUE(node->ready());
}

const ErrorCase kRefusals[] = {
    {"wrong_password", "AUTH", "-WRONGPASS invalid username-password pair\r\n",
     CauseClass::rejected, "WRONGPASS invalid username-password pair (", true},
    {"old_wrong_password", "AUTH", "-ERR invalid password\r\n", CauseClass::rejected,
     "ERR invalid password (", true},
    {"no_password_set", "AUTH",
     "-ERR AUTH <password> called without any password configured for the default user. Are you "
     "sure your configuration is correct?\r\n",
     CauseClass::rejected, "without any password configured", true},
    {"database", "SELECT", "-ERR DB index is out of range\r\n", CauseClass::rejected,
     "ERR DB index is out of range (check the database", true},
    {"no_password_given", "CLIENT SETNAME", "-NOAUTH Authentication required.\r\n",
     CauseClass::rejected, "NOAUTH Authentication required. (give", true},
    {"max_clients", "CLIENT SETNAME", "-ERR max number of clients reached\r\n", CauseClass::busy,
     "ERR max number of clients reached (raise maxclients", false},
    {"protected_mode", "AUTH", "-DENIED Redis is running in protected mode\r\n",
     CauseClass::rejected, "DENIED Redis is running in protected mode", true},
    {"old_version", "INFO server", bulk("redis_version:5.0.14\r\n"), CauseClass::rejected,
     "version 5.0.14 is too old (6.0", true},
    {"older_version", "INFO server", bulk("redis_version:5.9.9\r\n"), CauseClass::rejected,
     "version 5.9.9 is too old", true},
    {"cluster", "INFO server", bulk("redis_version:7.0.15\r\nredis_mode:cluster\r\n"),
     CauseClass::not_primary, "write redis+cluster://", true},
    {"cluster_of_valkey", "INFO server", bulk("redis_version:7.2.4\r\nserver_mode:cluster\r\n"),
     CauseClass::not_primary, "write redis+cluster://", true},
    {"sentinel", "INFO server", bulk("redis_version:7.0.15\r\nredis_mode:sentinel\r\n"),
     CauseClass::not_primary, "write redis+sentinel://", true},
    {"replica", "INFO replication",
     bulk("role:slave\r\nmaster_host:10.9.8.7\r\nmaster_port:6380\r\n"), CauseClass::not_primary,
     "is a replica of 10.9.8.7:6380; replicas never vote", true},
    {"loading", "SCRIPT LOAD", "-LOADING Redis is loading the dataset in memory\r\n",
     CauseClass::busy, "LOADING Redis is loading the dataset in memory (", false},
    {"another_type", "CLIENT ID", "+PONG\r\n", CauseClass::broken,
     "CLIENT ID got a reply of the wrong type", false},
    {"no_sha", "SCRIPT LOAD", ":1\r\n", CauseClass::broken,
     "SCRIPT LOAD got a reply of the wrong type", false},
    {"no_section", "INFO server", "-ERR section (server) is not supported\r\n", CauseClass::broken,
     "INFO failed: ERR section (server) is not supported (", false},
    {"no_redis", "AUTH", "HTTP/1.1 400 Bad Request\r\n", CauseClass::broken,
     "not understood: ", false},
    {"tls_alert", "AUTH", "\x15\x03\x01", CauseClass::rejected,
     "the server seems to want TLS; use rediss://", true},
};
INSTANTIATE_TEST_SUITE_P(All, RedisNodeRefused, ::testing::ValuesIn(kRefusals),
                         [](const auto& tested) { return std::string(tested.param.name); });

TEST_F(RedisNodeHandshake, an_unknown_auth_does_not_show_the_password_it_echoes) {
    uri.password = "secret";
    redis.instead["AUTH"] = "-ERR unknown command `AUTH`, with args beginning with: `secret`, \r\n";
    open();
    EXPECT_EQ(
        cause(),
        "ERR unknown command `AUTH` (the server, and any proxy before it, must have the command)");
}

TEST_F(RedisNodeHandshake, versions_from_6_2_on_will_do) {
    for (const char* version : {"6.2.0", "7.4.1", "10.0.0", "255.255.255"}) {
        redis.version = version;
        open();
        EXPECT_TRUE(node->ready()) << version;
    }
}

TEST_F(RedisNodeHandshake, a_refused_name_or_id_or_info_is_not_a_hindrance) {
    redis.instead["CLIENT SETNAME"] = "-ERR unknown command `CLIENT`\r\n";
    redis.instead["CLIENT ID"] = "-NOPERM this user has no permissions\r\n";
    redis.instead["INFO"] = "-NOPERM this user may not run info\r\n";
    open();
    EXPECT_TRUE(node->ready());
    EXPECT_EQ(cause_kind(), CauseClass::none);
    EXPECT_THAT(cause(), HasSubstr("CLIENT ID is refused, so after a broken connection a lock may "
                                   "be left for up to its TTL: NOPERM"));
    EXPECT_THAT(cause(), HasSubstr("INFO is refused, so version, role and run_id are not checked"));
    EXPECT_EQ(node->status().run_id, "");
    acquire('a', 1);
    env.run();
    redis.reply("+OK\r\n");
    EXPECT_THAT(take_heard(), ElementsAre(Heard{1, NodeVote::granted, 0}));
}

TEST_F(RedisNodeHandshake, an_unresponsive_handshake_is_reported_at_its_own_limit) {
    redis.answers = false;
    open();
    env.advance(ms(999));
    EXPECT_FALSE(node->settled());
    env.advance(ms(1));
    EXPECT_TRUE(node->settled());
    EXPECT_EQ(cause_kind(), CauseClass::unreachable);
    EXPECT_THAT(cause(), HasSubstr("handshake was not answered in time"));
    env.advance(s(29));
    EXPECT_TRUE(env.connections[0]->dropped_by_client());
}

TEST_F(RedisNodeHandshake, a_late_timer_blames_this_process_and_not_the_server) {
    redis.answers = false;
    open();
    env.skip(ms(1500));
    env.advance(ms(0));
    EXPECT_THAT(cause(), HasSubstr("this process was paused for at least 500 ms"));
    env.advance(s(20));
    EXPECT_THAT(cause(), HasSubstr("handshake was not answered in time"));
}

TEST_F(RedisNodeHandshake, a_connection_closed_without_a_word_hints_at_tls) {
    redis.auto_pings = false;
    redis.answers = false;
    open();
    env.last().close("closed by the server");
    env.run();
    env.last().close("closed by the server");  // It does not reply to PING either.
    EXPECT_THAT(cause(),
                HasSubstr("closed during the handshake (does the server want TLS? then use "
                          "rediss://): closed by the server"));
}

TEST_F(RedisNodeHandshake, a_proxy_that_closes_at_the_handshake_is_not_taken_for_tls) {
    redis.answers = false;
    redis.answers_probes = true;
    open();
    env.last().close("closed by the server");
    env.run();
    EXPECT_THAT(cause(), AllOf(HasSubstr("twemproxy"), Not(HasSubstr("TLS"))));
}

TEST_F(RedisNodeHandshake, without_script_load_scripts_are_sent_as_text) {
    for (const char* error :
         {"-unsupported command 'SCRIPT'\r\n", "-NOPERM no\r\n", "-ERR no\r\n"}) {
        redis.instead["SCRIPT LOAD"] = error;
        open();
        ASSERT_TRUE(node->ready()) << error;
        const Token mine = token('a');
        node->ask(
            {.step = Step::acquire, .resource = "r", .token = &mine, .ttl = s(1), .fence = true},
            *this, 1);
        undo('b');
        env.run();
        EXPECT_THAT(redis.take(),
                    ElementsAre(HasSubstr("ACQUIRE_TEXT"), HasSubstr("RELEASE_TEXT")));
    }
}

TEST_F(RedisNodeHandshake, a_run_id_of_zeros_identifies_nothing) {
    redis.run_id = "0";
    open();
    EXPECT_TRUE(node->ready());
    EXPECT_EQ(node->status().run_id, "");
}

// Rule G6
TEST_F(RedisNodeHandshake, strict_refuses_a_server_that_may_hide_a_restart_or_a_promotion) {
    options.refuses_unguarded = true;
    const auto expect_refused = [&](const std::string& field) {
        open();
        EXPECT_EQ(cause_kind(), CauseClass::rejected);
        EXPECT_THAT(cause(),
                    AllOf(HasSubstr("does not report " + field), HasSubstr("--restart-guard")));
    };
    expect_refused("uptime_in_seconds");
    redis.server_lines = "uptime_in_seconds:9999\r\n";
    redis.replication = "role:master\r\nmaster_replid:1\r\n";
    expect_refused("master_replid2");
    redis.replication += "master_replid2:0\r\n";
    open();
    EXPECT_TRUE(node->ready());

    redis.instead["INFO"] = "-NOPERM no\r\n";
    env.advance(s(60));
    EXPECT_FALSE(node->ready()) << "INFO was taken away from an open connection";
    expect_refused("run_id");
}

TEST_F(RedisNodeHandshake, a_second_connection_closed_without_a_word_hints_at_it_too) {
    open();
    redis.answers = false;
    env.last().close();
    env.advance(ms(63));
    env.last().close();
    EXPECT_THAT(cause(), HasSubstr("does the server want TLS?"));
}

TEST_F(RedisNodeHandshake, unreachable_is_tried_again_after_doubling_pauses_up_to_5_s) {
    redis.accepts = false;
    open();
    EXPECT_EQ(cause(), "connection refused");
    EXPECT_EQ(cause_kind(), CauseClass::unreachable);
    EXPECT_TRUE(node->settled());
    std::vector<double> pauses;
    Instant last = env.now();
    while (pauses.size() < 10) {
        const std::size_t before = env.connections.size();
        while (env.connections.size() == before) env.advance(ms(1));
        pauses.push_back(std::chrono::duration<double, std::milli>(env.now() - last).count());
        last = env.now();
    }
    double expected = 50;
    for (const double pause : pauses) {
        EXPECT_GE(pause, expected * 0.75 - 1);
        EXPECT_LE(pause, expected * 1.25 + 1);
        expected = std::min(expected * 2, 5000.0);
    }
    // If a connection that was ready breaks, the node reconnects at once, and the pauses start
    // again with the shortest.
    redis.accepts = true;
    env.advance(s(7));
    ASSERT_TRUE(node->ready());
    redis.accepts = false;
    const std::size_t before = env.connections.size();
    env.last().close();
    env.advance(ms(63));
    EXPECT_EQ(env.connections.size(), before + 2);
}

TEST_F(RedisNodeHandshake, what_needs_a_person_is_tried_again_after_1_s_up_to_10_s) {
    redis.instead["SCRIPT LOAD"] = "-NOAUTH no\r\n";
    open();
    std::size_t seen = 1;
    for (const int expected : {1000, 2000, 4000, 8000, 10000, 10000}) {
        env.advance(ms(expected * 3 / 4 - 1));
        EXPECT_EQ(env.connections.size(), seen) << expected;
        const Instant begin = env.now();
        while (env.connections.size() == seen) env.advance(ms(1));
        ++seen;
        EXPECT_LE(env.now() - begin, ms(expected / 2 + 2));
    }
}

TEST_F(RedisNodeHandshake, names_are_looked_up_again_and_every_address_is_tried) {
    uri.host = "db";
    env.names["db"] = {"::1", "127.0.0.1"};
    std::vector<std::string> tried;
    env.on_connect = [&](testing::FakeConnection& c) {
        tried.push_back(c.to.address + "," + std::to_string(c.to.port));
        c.close("connection refused");
    };
    open();
    EXPECT_THAT(tried, ElementsAre("::1,6379", "127.0.0.1,6379"));
    EXPECT_THAT(env.looked_up, ElementsAre("db"));
    EXPECT_EQ(cause(), "connection refused (db:6379, 127.0.0.1)");
    env.names["db"] = {"10.0.0.9"};
    tried.clear();
    env.advance(ms(63));
    EXPECT_THAT(tried, ElementsAre("10.0.0.9,6379"));
    EXPECT_THAT(env.looked_up, ElementsAre("db", "db"));
}

TEST_F(RedisNodeHandshake, the_clock_of_redis_6_0_is_read_before_it_votes) {
    redis.version = "6.0.16";
    open();
    EXPECT_THAT(redis.take(), ::testing::ElementsAre("1: TIME"));
    EXPECT_FALSE(node->ready());
    const s shown = std::chrono::floor<s>(env.wall_now()) + s(7);
    redis.reply("*2\r\n" + bulk(std::to_string(shown.count())) + bulk("0"));
    EXPECT_TRUE(node->ready());
    EXPECT_EQ(node->status().clock_ahead, shown - env.wall_now());
}

TEST_F(RedisNodeHandshake, an_address_that_does_not_answer_gives_way_to_the_next) {
    uri.host = "db";
    env.names["db"] = {"10.0.0.1", "10.0.0.2"};
    env.on_connect = [&](testing::FakeConnection& c) {
        if (c.to.address == "10.0.0.2") c.open();
    };
    open();
    env.advance(ms(199));
    EXPECT_EQ(env.connections.size(), 1u);
    env.advance(ms(1));
    EXPECT_EQ(env.connections.size(), 3u);
    EXPECT_TRUE(env.connections[0]->dropped_by_client());
    env.advance(ms(99));
    EXPECT_FALSE(node->ready()) << "the first one may lead to another server";
    env.advance(ms(1));
    EXPECT_TRUE(node->ready());
}

TEST_F(RedisNodeHandshake, a_server_that_is_named_as_a_sentinel_is_told_apart) {
    uri = parse_node_uri("redis+sentinel://10.0.0.1:6379/mymaster").value();
    open();
    redis.reply("-ERR unknown command 'SENTINEL', with args beginning with: \r\n");
    EXPECT_THAT(cause(), HasSubstr("10.0.0.1:6379: is a server, not a Sentinel"));
}

TEST_F(RedisNodeHandshake, a_name_that_leads_to_two_servers_has_no_vote) {
    // Rule G2
    uri.host = "db";
    env.names["db"] = {"10.0.0.1", "10.0.0.2", "10.0.0.3"};
    redis.run_ids["10.0.0.3"] = "run-2";
    open();
    EXPECT_FALSE(node->ready());
    EXPECT_EQ(cause_kind(), CauseClass::rejected);
    EXPECT_THAT(cause(),
                AllOf(HasSubstr("db resolves to different servers"), HasSubstr("10.0.0.3")));
    redis.run_ids.clear();
    env.advance(s(2));
    EXPECT_TRUE(node->ready());
    EXPECT_EQ(identities.size(), 1u);
}

TEST_F(RedisNodeHandshake, an_unresponsive_address_of_the_name_takes_no_time_from_the_handshake) {
    uri.host = "db";
    env.names["db"] = {"10.0.0.1", "10.0.0.2"};
    env.on_connect = [&](testing::FakeConnection& c) {
        if (c.to.address == "10.0.0.2") c.open();
    };
    options.connect_timeout = ms(50);
    open();
    env.advance(ms(50) + ms(100));
    EXPECT_TRUE(node->ready());
}

TEST_F(RedisNodeHandshake, a_name_may_lead_to_one_server_by_several_addresses) {
    uri.host = "localhost";
    env.names["localhost"] = {"::1", "127.0.0.1"};
    open();
    EXPECT_TRUE(node->ready()) << "at once";
    EXPECT_EQ(env.connections.size(), 2u);
    EXPECT_TRUE(env.connections[1]->dropped_by_client());
}

TEST_F(RedisNodeHandshake, the_most_informative_addresss_cause_is_kept) {
    uri.host = "db";
    uri.password = "wrong";
    redis.password = "right";
    env.names["db"] = {"10.0.0.1", "10.0.0.2"};
    env.on_connect = [&](testing::FakeConnection& c) {
        c.to.address == "10.0.0.1" ? c.open() : c.close("connection refused");
    };
    open();
    EXPECT_EQ(env.connections.size(), 2u);
    EXPECT_EQ(cause_kind(), CauseClass::rejected);
    EXPECT_THAT(cause(), HasSubstr("WRONGPASS"));
}

TEST_F(RedisNodeHandshake, a_name_without_address_and_an_unresponsive_name_service_are_told_apart) {
    uri.host = "nowhere";
    env.name_errors["nowhere"] = "name not found";
    open();
    EXPECT_EQ(cause(), "name not found (nowhere:6379)");
    env.hold_lookups = true;
    env.advance(ms(63) + s(1));
    EXPECT_THAT(cause(), HasSubstr("no answer from the name service within 1000 ms (nowhere:6379) "
                                   "(check this machine's DNS"));
    EXPECT_THAT(env.connections, IsEmpty());
}

TEST_F(RedisNodeHandshake, unix_sockets_need_no_look_up) {
    uri.kind = NodeUri::Kind::redis_unix;
    uri.path = "/run/redis.sock";
    redis.accepts = false;
    open();
    EXPECT_EQ(env.last().to.path, "/run/redis.sock");
    EXPECT_THAT(env.looked_up, IsEmpty());
    EXPECT_EQ(cause(), "connection refused (/run/redis.sock)");
}

TEST_F(RedisNodeHandshake, the_password_file_is_read_again_at_each_connect) {
    uri.password_file = "/etc/pw";
    redis.password = "new";
    open();
    EXPECT_EQ(cause_kind(), CauseClass::rejected);
    EXPECT_EQ(cause(),
              "password_file /etc/pw cannot be read: no such file or directory (the node "
              "URI names it)");
    EXPECT_THAT(env.connections, IsEmpty());
    env.files["/etc/pw"] = "old\n";
    env.advance(ms(1251));
    EXPECT_THAT(redis.handshakes[0], "1: AUTH old");
    env.files["/etc/pw"] = "new\r\nmore\n";
    env.advance(ms(2501));
    EXPECT_TRUE(node->ready());
}

TEST_F(RedisNodeHandshake, the_password_variable_will_do_too_but_not_empty) {
    uri.password_env = "PW";
    redis.password = "new";
    env.variables["PW"] = "";
    open();
    EXPECT_EQ(
        cause(),
        "the variable that password_env names is empty (write its name in the node URI, not its "
        "value)");
    env.variables["PW"] = "new";
    env.advance(ms(1251));
    EXPECT_TRUE(node->ready());
}

}  // namespace
}  // namespace quorumlock::nodes
