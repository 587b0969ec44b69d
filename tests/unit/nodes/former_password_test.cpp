// A password file that changes before the servers do. Rule N20.
#include <algorithm>
#include <map>

#include "lib/env/secrets.h"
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

}  // namespace
}  // namespace quorumlock::nodes
