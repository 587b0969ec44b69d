// A password file that changes before the servers do. Rule N20.
#include <algorithm>
#include <map>

#include "lib/env/secrets.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class FormerPassword : public RedisNodeTest {
  protected:
    FormerPassword() {
        uri.password_file = "/pw";
        uri.secrets = std::make_shared<env::Secrets>();
        uri.secrets->warn_through([this](std::string_view text) { warnings.emplace_back(text); });
        redis.password = env.files["/pw"] = "hush1";
        remember_passwords(uri, env);
    }
    /// The passwords that were sent since the last call.
    std::vector<std::string> logins() {
        std::vector<std::string> passwords;
        for (const std::string& line : std::exchange(redis.handshakes, {})) {
            if (line.find(": AUTH ") != line.npos)
                passwords.push_back(line.substr(line.size() - 5));
        }
        return passwords;
    }
    std::vector<std::string> reconnect() {
        env.advance(s(2));
        logins();
        env.last().close();
        env.run();
        return logins();
    }

    std::vector<std::string> warnings;
};

TEST_F(FormerPassword, serves_until_the_server_has_the_new_one) {
    open();
    env.files["/pw"] = "hush2";
    for (int i = 0; i < 2; ++i) EXPECT_THAT(reconnect(), ElementsAre("hush2", "hush1"));
    EXPECT_EQ(std::ranges::count(ready_changes, false), 0) << "no call fails meanwhile";
    EXPECT_THAT(warnings, ElementsAre(AllOf(HasSubstr("file /pw"), Not(HasSubstr("hush")))));
    redis.password = "hush2";
    EXPECT_THAT(reconnect(), ElementsAre("hush2"));
    EXPECT_TRUE(node->ready());
}

TEST_F(FormerPassword, is_not_sent_to_a_server_that_has_had_the_new_one) {
    open();
    redis.password = env.files["/pw"] = "hush2";
    reconnect();
    redis.password = "hush3";
    EXPECT_THAT(reconnect(), ElementsAre("hush2"));
    EXPECT_THAT(warnings, IsEmpty());
}

TEST_F(FormerPassword, outlasts_several_changes_of_the_file) {
    open();
    for (const std::string next : {"hush2", "hush3", "hush4", "hush5"}) {
        env.files["/pw"] = next;
        EXPECT_THAT(reconnect(), ElementsAre(next, "hush1"));
    }
}

TEST_F(FormerPassword, serves_a_server_that_was_never_reached) {
    env.files["/pw"] = "hush2";
    open();
    EXPECT_TRUE(node->ready());
}

TEST_F(FormerPassword, does_not_shorten_the_pause_after_a_refusal) {
    env.files["/pw"] = "hush2";
    for (const bool is_accepted : {false, true}) {
        redis.password = is_accepted ? "hush1" : "other";
        redis.version = "5.0.0";
        open();
        for (int i = 0; i < 20; ++i) {
            node->reconnect();
            env.advance(ms(25));
        }
        EXPECT_EQ(cause_kind(), CauseClass::rejected);
        EXPECT_THAT(logins(), ElementsAre("hush2", "hush1"));
    }
}

TEST_F(FormerPassword, serves_the_connection_for_notifications) {
    open();
    env.files["/pw"] = "hush2";
    node->prepare_wake();
    env.run();
    EXPECT_THAT(logins(), ElementsAre("hush1", "hush2", "hush1"));
}

TEST_F(FormerPassword, does_not_hide_a_second_server_behind_the_name) {
    std::map<std::string, std::string> passwords;
    env.on_sent = [&, server = env.on_sent](testing::FakeConnection& connection) {
        redis.password = passwords.at(connection.to.address);
        server(connection);
    };
    uri.host = "redis.example";
    env.names[uri.host] = {"10.0.0.1", "10.0.0.2"};
    redis.run_ids["10.0.0.2"] = "run-2";
    env.files["/pw"] = "hush2";
    for (const bool first_is_new : {false, true}) {
        passwords = {{"10.0.0.1", first_is_new ? "hush2" : "hush1"},
                     {"10.0.0.2", first_is_new ? "hush1" : "hush2"}};
        open();
        EXPECT_THAT(cause(), HasSubstr("resolves to different servers"));
    }
}

/// The URI names a replica, which only the questions for the map reach.
class FormerPasswordOfACluster : public FormerPassword {
  protected:
    FormerPasswordOfACluster() {
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            const std::string sent = connection.take();
            if (sent.find("SLOTS") == sent.npos) return server(connection);
            const std::size_t at = sent.find("hush");
            if (at != sent.npos) {
                const std::string password = sent.substr(at, 5);
                redis.handshakes.push_back("map: AUTH " + password);
                if (password != redis.password) return connection.feed("-WRONGPASS no\r\n");
                connection.feed("+OK\r\n");
            }
            connection.feed("*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n" + testing::bulk("10.0.0.1") +
                            ":6379\r\n");
        };
        NodeUri members = parse_node_uri("redis+cluster://10.0.0.2?password_file=/pw").value();
        members.secrets = uri.secrets;
        cluster = std::make_unique<ClusterNode>(members, options, env);
        cluster->open(3, *this);
        env.advance(s(2));
    }
    void on_node_changed(int) override {}
    void change_password_to(const std::string& password) {
        redis.password = password;
        for (const auto& each : std::vector(env.connections)) {
            if (each->alive()) each->close();
        }
    }
    /// A service without a quorum urges its nodes.
    void urge_for(Nanos time) {
        for (const Instant end = env.now() + time; env.now() < end; env.advance(ms(150)))
            cluster->reconnect();
    }

    std::unique_ptr<ClusterNode> cluster;
};

TEST_F(FormerPasswordOfACluster, is_not_sent_with_each_question_for_the_map) {
    change_password_to(env.files["/pw"] = "hush2");
    urge_for(s(2));
    ASSERT_TRUE(cluster->ready());
    logins();
    change_password_to("hush3");
    urge_for(s(50));
    const std::vector<std::string> sent = logins();
    EXPECT_GT(std::ranges::count(sent, "hush2"), 10);
    EXPECT_LE(std::ranges::count(sent, "hush1"), 2) << "once for each server";
    env.files["/pw"] = "hush3";
    urge_for(s(1));
    EXPECT_TRUE(cluster->ready());
}

}  // namespace
}  // namespace quorumlock::nodes
