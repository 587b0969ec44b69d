// URIs and secrets as environment files, editors and other clients write them.
#include "lib/nodes/uri_forms.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "lib/base/encoding.h"
#include "tests/support/fake_env.h"
#include "tests/support/temp_dir.h"
#include "tests/unit/nodes/parsed_uri.h"

namespace quorumlock::nodes {
namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(UriForms, a_list_may_be_quoted_and_have_any_separator) {
    for (const char* list :
         {"redis://a,redis://b", "\"redis://a,redis://b\"\r", "'redis://a', 'redis://b'",
          "\xEF\xBB\xBFredis://a\r\nredis://b\r\n", " redis://a \t redis://b ",
          "redis://a;redis://b;", "redis://a,\n  redis://b", "[\"redis://a\", \"redis://b\"]",
          "'[redis://a, redis://b]'"}) {
        EXPECT_THAT(split_uri_list(list), ElementsAre("redis://a", "redis://b")) << list;
    }
    EXPECT_THAT(split_uri_list("a:1, [::1]:2 c:3"), ElementsAre("a:1", "[::1]:2", "c:3"));
    EXPECT_THAT(split_uri_list("\"\"\r"), ElementsAre());
}

TEST(UriForms, separators_within_a_uri_stay_there) {
    EXPECT_THAT(split_uri_list("redis+cluster://a:1, b:2 redis://:p;w,'d@c"),
                ElementsAre("redis+cluster://a:1,b:2", "redis://:p;w,'d@c"));
    // The second server must not be reached without the TLS and the password of the first.
    EXPECT_THAT(refused(split_uri_list("rediss://:pw@a:1,b:2").at(0)), HasSubstr("a comma"));
}

TEST(UriForms, a_server_that_is_missing_from_a_list_is_noticed) {
    EXPECT_THAT(split_uri_list("memory:,,memory:"), ElementsAre("memory:", "", "memory:"));
    EXPECT_THAT(split_uri_list(",memory:"), ElementsAre("", "memory:"));
    EXPECT_THAT(split_uri_list("memory:, "), ElementsAre("memory:", ""));
}

TEST(UriForms, what_is_not_a_uri_is_named) {
    const std::vector<std::pair<std::string, std::string>> cases{
        {"${REDIS_URL}", "not expanded"},
        {"%REDIS_URL%", "not expanded"},
        {"{{ redis_url }}", "not expanded"},
        {"redis://${HOST}:6379", "not expanded"},
        {"redis://a,$OTHERS", "not expanded"},
        {"redis://a/${DB}", "not expanded"},
        {"QUORUMLOCK_NODES=redis://a", "give only the value"},
        {"export QUORUMLOCK_NODES=redis://a", "give only the value"},
        {"- redis://a\n- redis://b", "YAML"},
        {"(redis://a redis://b)", "begins with '('"},
        {"\\\"redis://a\\\"", "what stands around"},
        {"redis://a:1\\nredis://b:1", "a backslash"},
        {"redis://a,\\\nredis://b", "a backslash"},
        {"redis://a:1\xE2\x80\x8B", "invisible"},
        {"redis://a?password_file=~/pw", "write the full path"},
        {"rediss://a?ssl_ca_certs=$HOME/ca", "write the full path"},
        {"redis://a?password_env=$PW", "without '$'"},
        {"redis://a # production", "a comment"},
        {"redis://a\n# redis://old", "a comment"},
        {"\"redis://a", "quotes do not match"},
        {"\xE2\x80\x9Credis://a\xE2\x80\x9D", "typographic quote"},
        {"redis-cli --tls -u redis://a", "this is a command"},
        {"a:6380,password=x,ssl=True", "StackExchange.Redis"},
        {"redis://:pa?ss@a", "write it as %3F"},
        {"redis://a/1?db=2", "another database"},
        {"redis+cluster://a/1?db=2", "another database"},
        {"redis://:x@a?password=y", "the password is given twice"},
        {"rediss://a?ssl=false", "differ on TLS"},
        {"unix:///s?ssl=true", "differ on TLS"},
        {"redis://a?ssl=maybe", "true or false"},
        {"redis://a?ssl_cert_reqs=required", "needs TLS"},
        {"rediss://a?verify=full&ssl_cert_reqs=none", "given twice"}};
    for (const auto& [list, cause] : cases) {
        EXPECT_THAT(refused(split_uri_list(list).at(0)), HasSubstr(cause)) << list;
    }
}

TEST(UriForms, an_option_does_not_swallow_servers_or_other_options) {
    for (const char* list :
         {"redis://a?protocol=3,b:1,c:1", "redis://a?protocol=3,b,c", "redis://a?name=one,b:1",
          "redis://a?timeout=5\\nredis://b", "redis://a?timeout=5redis://b",
          "redis://a?timeout=5?db=3", "redis://a?name=one;db=3"}) {
        EXPECT_THAT(refused(split_uri_list(list).at(0)), HasSubstr("more follows the value"))
            << list;
    }
    EXPECT_EQ(parsed("redis://a?name=eu:1,west&client_name=shop:web").label, "eu:1,west");
    EXPECT_EQ(parsed("redis://:${p\\w}\xC3\xA4@a").password, "${p\\w}\xC3\xA4");
}

TEST(UriForms, other_clients_schemes_and_options) {
    for (const char* text :
         {"h:6379", "valkey://h", "tcp://h", "'redis://h'\n",
          "redis://h?socket_timeout=5&decode_responses=True&family=0",
          "redis://h?lib_name=x&lazyConnect=true",
          "tcp://h?keep_alive=true&connect_timeout=1s&socket_timeout=50ms&resp=3",
          "tcp://h?pool_size=3&pool_wait_timeout=1s&pool_connection_lifetime=1m",
          "tcp://h?pool_connection_idle_time=1m"}) {
        EXPECT_EQ(parsed(text).identity(), "tcp:h:6379") << text;
        EXPECT_FALSE(parsed(text).tls) << text;
    }
    for (const char* text : {"valkeys://h", "tls://h", "redis+ssl://h", "redis://h?ssl=True"}) {
        EXPECT_TRUE(parsed(text).tls) << text;
    }
    EXPECT_TRUE(parsed("valkey+cluster://a,b/0").is_cluster());
    for (const char* text :
         {"redis://h?db=3&username=me&password=pw", "redis+unix://me:pw@/s?db=3"}) {
        const NodeUri uri = parsed(text);
        EXPECT_EQ(std::to_string(uri.database) + uri.user + uri.password, "3mepw");
    }
    EXPECT_EQ(parsed("redis://h?ssl_ca_certs=/ca&ssl=1").tls->ca, "/ca");
    EXPECT_EQ(parsed("rediss://h?ssl_cert_reqs=CERT_NONE").tls->verify,
              env::TlsOptions::Verify::none);
    EXPECT_EQ(parsed("rediss://h?ssl_cert_reqs=optional").tls->verify,
              env::TlsOptions::Verify::full);
    EXPECT_EQ(parsed("rediss://h?skip_verify=false").tls->verify, env::TlsOptions::Verify::full);
    EXPECT_EQ(parsed("rediss://h?ssl_check_hostname=False").tls->verify,
              env::TlsOptions::Verify::chain);
}

TEST(UriForms, a_password_file_may_come_from_any_editor) {
    testing::FakeEnv env;
    const NodeUri uri = parsed("redis://h?password_file=/p");
    for (const std::string& bytes :
         {"p\xC3\xA4"s, "\xEF\xBB\xBFp\xC3\xA4\r\n"s, "\np\xC3\xA4\rmore"s,
          "\xFF\xFEp\0\xE4\0\r\0\n\0"s, "\xFE\xFF\0p\0\xE4"s, "\xFF\xFE\0\0p\0\0\0\xE4\0\0\0"s}) {
        env.files["/p"] = bytes;
        std::string secret;
        Cause why;
        EXPECT_TRUE(read_secret(uri, env, secret, why));
        EXPECT_EQ(secret, "p\xC3\xA4");
    }
    EXPECT_EQ(as_utf8("\xFF\xFE\x3D\xD8\x00\xDE\x3D\xD8"s), "\xF0\x9F\x98\x80\xEF\xBF\xBD");
    EXPECT_THAT(remark_about_password(uri, "pw "), HasSubstr("space"));
    EXPECT_THAT(remark_about_password(uri, "\"pw\""), HasSubstr("quotes"));
    EXPECT_THAT(remark_about_password(uri, "p\0w\0"s), HasSubstr("UTF-8"));
}

TEST(UriForms, missing_secrets_are_found_without_a_server) {
    const testing::TempDir dir;
    EXPECT_FALSE(check_secrets(parsed("redis://h?password_file=" + dir.write("p", "x"))));
    EXPECT_TRUE(check_secrets(parsed("redis://h?password_file=" + dir.write("p", "\r\n"))));
    EXPECT_TRUE(check_secrets(parsed("redis+sentinel://h/m?sentinel_password_file=/none/at/all")));
}

TEST(UriForms, pem_files_may_be_indented_and_joined) {
    const std::string one = "-----BEGIN A-----\nYQ==\n-----END A-----\n";
    EXPECT_EQ(plain_pem("\xEF\xBB\xBF  -----BEGIN A----- \r\n\r\n\tYQ==\r-----END A-----"
                        "\xEF\xBB\xBF-----BEGIN A-----\nYQ==\n-----END A-----"),
              one + one);
    EXPECT_EQ(plain_pem("DEK-Info: x\r\n\r\nYQ=="), "DEK-Info: x\n\nYQ==\n");
}

}  // namespace
}  // namespace quorumlock::nodes
