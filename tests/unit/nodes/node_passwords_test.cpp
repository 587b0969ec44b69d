// A connection uses the last password that could be read. Rule N24.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "lib/env/secrets.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/seed_question.h"
#include "tests/support/fake_env.h"

namespace quorumlock::nodes {
namespace {

using ::testing::HasSubstr;

class NodePasswords : public ::testing::Test {
  protected:
    NodeUri open(const std::string& text) {
        NodeUri uri = parse_node_uri(text).value();
        uri.secrets = std::make_shared<env::Secrets>();
        (void)make_node(uri, NodeOptions{}, env);
        return uri;
    }
    std::string read(const NodeUri& uri) {
        std::string secret;
        Cause why;
        return read_secret(uri, env, secret, why) ? secret : why.text;
    }

    testing::FakeEnv env;
};

TEST_F(NodePasswords, the_servers_and_the_sentinels_each_keep_their_own) {
    env.files = {{"/servers", "one\n"}};
    env.variables = {{"SENTINELS", "two"}};
    const NodeUri uri =
        open("redis+sentinel://h/m?password_file=/servers&sentinel_password_env=SENTINELS");
    env.files.clear();
    env.variables.clear();
    EXPECT_EQ(read(uri), "one");
    EXPECT_EQ(read(seed_access(uri)), "two");
}

TEST_F(NodePasswords, a_refusal_of_the_last_password_names_the_unreadable_file) {
    env.files = {{"/p", "hush"}};
    const NodeUri uri = open("redis://h?password_file=/p");
    env.files.clear();
    EXPECT_THAT(remark_about_password(uri, read(uri)), HasSubstr("/p cannot be read"));
    env.files = {{"/p", "next"}};
    EXPECT_THAT(remark_about_password(uri, read(uri)), HasSubstr("the whole first line"));
}

TEST_F(NodePasswords, a_file_that_was_never_read_is_an_error_until_it_appears) {
    const NodeUri uri = open("redis://h?password_file=/p");
    EXPECT_THAT(read(uri), HasSubstr("password_file /p cannot be read"));
    env.files = {{"/p", "hush"}};
    EXPECT_EQ(read(uri), "hush");
}

TEST_F(NodePasswords, the_token_that_dapr_sets_is_kept_too) {
    env.variables = {{"DAPR_API_TOKEN", "hush"}};
    const NodeUri uri = open("dapr://h:3500/store");
    env.variables.clear();
    EXPECT_EQ(read(uri), "hush");
}

}  // namespace
}  // namespace quorumlock::nodes
