#include "tests/unit/nodes/parsed_uri.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

namespace quorumlock::nodes {
namespace {

using Kind = NodeUri::Kind;

TEST(NodeUri, a_host_is_enough) {
    const auto uri = parsed("redis://cache-1.example");
    EXPECT_EQ(uri.kind, Kind::redis_tcp);
    EXPECT_EQ(uri.host, "cache-1.example");
    EXPECT_EQ(uri.port, 6379);
    EXPECT_EQ(uri.database, 0);
    EXPECT_EQ(uri.user, "");
    EXPECT_EQ(uri.password, "");
    EXPECT_EQ(uri.label, "cache-1.example:6379");
}

TEST(NodeUri, every_part_of_a_tcp_node) {
    const auto uri = parsed("redis://me:se%3Acret%40%00%25@Host_1:7000/12?name=first");
    EXPECT_EQ(uri.host, "host_1");
    EXPECT_EQ(uri.port, 7000);
    EXPECT_EQ(uri.database, 12);
    EXPECT_EQ(uri.user, "me");
    EXPECT_EQ(uri.password, std::string("se:cret@\0%", 10));
    EXPECT_EQ(uri.label, "first");
}

TEST(NodeUri, user_and_password_may_each_be_left_out) {
    EXPECT_EQ(parsed("redis://:pw@h").password, "pw");
    EXPECT_EQ(parsed("redis://:pw@h").user, "");
    // With a user but no password, the client would silently be the default user.
    for (const char* text : {"redis://me@h", "redis://me:@h", "rediss://me@h"}) {
        EXPECT_THAT(refused(text),
                    ::testing::HasSubstr("***@h: a user without a password; write "));
    }
    EXPECT_EQ(parsed("redis://@h").host, "h");
    EXPECT_EQ(parsed("redis://:a:b@c@h").password, "a:b@c");
    EXPECT_EQ(parsed("redis://:a+b@h").password, "a+b");
}

TEST(NodeUri, ipv6_addresses_stand_in_brackets) {
    const auto uri = parsed("redis://:pw@[2001:DB8::1]:7000/3");
    EXPECT_EQ(uri.host, "2001:db8::1");
    EXPECT_EQ(uri.port, 7000);
    EXPECT_EQ(uri.database, 3);
    EXPECT_EQ(uri.label, "[2001:db8::1]:7000");
    EXPECT_EQ(parsed("redis://[::1]").label, "[::1]:6379");
    EXPECT_EQ(parsed("redis://[::ffff:10.0.0.1]").host, "::ffff:10.0.0.1");
    EXPECT_EQ(parsed("redis://[FE80::1%25Eth0]").host, "fe80::1%Eth0");
}

TEST(NodeUri, passwords_may_come_from_a_file_or_the_environment) {
    EXPECT_EQ(parsed("redis://h?password_file=/run/secrets/a%20b").password_file,
              "/run/secrets/a b");
    EXPECT_EQ(parsed("redis://me@h/1?password_env=REDIS_PW&name=n").password_env, "REDIS_PW");
}

TEST(NodeUri, a_unix_socket) {
    const auto uri = parsed("unix:///run/redis@1/s%20x.sock?db=4&user=me&password_file=/p&name=n");
    EXPECT_EQ(uri.kind, Kind::redis_unix);
    EXPECT_EQ(uri.path, "/run/redis@1/s x.sock");
    EXPECT_EQ(uri.database, 4);
    EXPECT_EQ(uri.user, "me");
    EXPECT_EQ(uri.password_file, "/p");
    EXPECT_EQ(uri.label, "n");
    EXPECT_EQ(parsed("unix:///tmp/r.sock").label, "/tmp/r.sock");
}

TEST(NodeUri, a_memory_node) {
    EXPECT_EQ(parsed("memory:").kind, Kind::memory);
    EXPECT_EQ(parsed("memory:").label, "memory");
    EXPECT_EQ(parsed("memory:?name=a%2Fb").label, "a/b");
}

TEST(NodeUri, schemes_are_the_same_in_any_case) {
    EXPECT_EQ(parsed("Redis://h").host, "h");
    EXPECT_EQ(parsed("MEMORY:").kind, Kind::memory);
}

TEST(NodeUri, bounds_are_inclusive) {
    EXPECT_EQ(parsed("redis://h:1").port, 1);
    EXPECT_EQ(parsed("redis://h:65535/").port, 65535);
    EXPECT_EQ(parsed("redis://h/0").database, 0);
    EXPECT_EQ(parsed("redis://h/1000000").database, 1'000'000);
    EXPECT_EQ(parsed("redis://" + std::string(253, 'h')).host.size(), 253U);
    EXPECT_EQ(parsed("unix:///" + std::string(106, 'p')).path.size(), 107U);
    EXPECT_EQ(parsed("memory:?name=" + std::string(128, 'n')).label.size(), 128U);
    const std::string head = "redis://:";
    const std::string tail = "@h";
    const auto fill = 4096 - head.size() - tail.size();
    EXPECT_EQ(parsed(head + std::string(fill, 'x') + tail).password.size(), fill);
}

TEST(NodeUri, the_same_server_has_the_same_identity) {
    const auto id = [](std::string_view text) { return parsed(text).identity(); };
    EXPECT_EQ(id("redis://h"), id("redis://me:pw@H:6379/5?name=other"));
    EXPECT_EQ(id("redis://[::1]"), id("redis://[::1]:6379"));
    EXPECT_NE(id("redis://h"), id("redis://h:6380"));
    EXPECT_NE(id("redis://h"), id("redis://g"));
    EXPECT_EQ(id("unix:///a?db=1"), id("unix:///a"));
    EXPECT_NE(id("unix:///a"), id("unix:///b"));
    EXPECT_EQ(id("memory:"), "");
    EXPECT_EQ(id("memory:?name=a"), id("memory:?name=a"));
    EXPECT_NE(id("memory:?name=a"), id("memory:?name=b"));
    EXPECT_NE(id("memory:?name=a"), "");
}

TEST(NodeUri, the_whole_text_is_checked_first) {
    const std::string known =
        "write redis://host[:port][/db], rediss:// (TLS), unix:///path, "
        "redis+sentinel://, redis+cluster://, redis+auto://, dapr://host:port/store or memory:";
    EXPECT_EQ(refused(""), "invalid_argument: node URI: it is empty; " + known);
    EXPECT_EQ(refused("redis://" + std::string(4089, 'h')),
              "invalid_argument: node URI: it has 4097 bytes, more than 4096");
    const std::string controls =
        "invalid_argument: node URI: it contains a space or a control character; remove it, or "
        "write it as %20, %0A, ...";
    EXPECT_EQ(refused("redis://h\nx"), controls);
    EXPECT_EQ(refused(std::string_view("redis://h\0", 10)), controls);
    EXPECT_EQ(refused("redis:// h"), controls);
    EXPECT_EQ(refused("redis://h#x"),
              "invalid_argument: node URI: a fragment (#...) has no meaning; a '#' in a password "
              "is written %23");
    for (const std::string_view text :
         {"localhost", "10.0.0.1", "//h", "redis:h", ":", "memory", "9x://h"}) {
        EXPECT_EQ(refused(text), "invalid_argument: node URI: it has no scheme; " + known) << text;
    }
    for (const std::string scheme : {"redis", "unix"}) {
        EXPECT_EQ(
            refused(scheme + ":/h"),
            "invalid_argument: node URI: a slash is missing after \"" + scheme + ":\"; " + known);
    }
    EXPECT_EQ(refused("http://h"),
              "invalid_argument: node URI: the scheme http:// is unknown; " + known);
}

TEST(NodeUri, several_uris_in_one_are_to_be_separated) {
    for (const std::string_view text :
         {"redis://a redis://b", "redis://a;redis://b", "redis://a,redis://b",
          "redis://a\nredis://b", "unix:///a;unix:///b", "redis://a?name=x;Redis://b?name=y",
          "redis://:hunter2@a redis://b"}) {
        EXPECT_THAT(refused(text), ::testing::HasSubstr("node URI: several URIs in one; separate "))
            << text;
    }
    EXPECT_EQ(parsed("redis://h?name=redis://a").label, "redis://a");
}

TEST(NodeUri, of_several_the_wrong_one_is_named) {
    const std::vector<std::string> uris{"redis://a", "redis://b:0", "redis://c"};
    EXPECT_TRUE(parse_node_uri(uris, 0));
    EXPECT_EQ(parse_node_uri(uris, 1).error().message(),
              "node URI 2 of 3: redis://b: the port is not within 1..65535");
    EXPECT_EQ(parse_node_uri({"redis://b:0"}, 0).error().message(),
              "node URI: redis://b: the port is not within 1..65535");
}

TEST(NodeUri, every_part_of_a_dapr_node) {
    const auto uri = parsed("dapr://Side:3600/my%20locks?name=n&token_env=T&independent=yes");
    EXPECT_EQ(uri.kind, Kind::dapr_tcp);
    EXPECT_TRUE(uri.is_dapr());
    EXPECT_EQ(uri.host, "side");
    EXPECT_EQ(uri.port, 3600);
    EXPECT_EQ(uri.store, "my locks");
    EXPECT_EQ(uri.password_env, "T");
    EXPECT_TRUE(uri.independent);
    EXPECT_EQ(uri.label, "n");
    EXPECT_EQ(uri.address(), "side:3600/my locks");
    const auto local = parsed("dapr+unix:///run/d.sock?store=locks&token_file=/t");
    EXPECT_EQ(local.kind, Kind::dapr_unix);
    EXPECT_EQ(local.path, "/run/d.sock");
    EXPECT_EQ(local.store, "locks");
    EXPECT_EQ(local.password_file, "/t");
    EXPECT_FALSE(local.independent);
    EXPECT_EQ(local.label, "/run/d.sock/locks");
    const auto open = parsed("dapr:///locks");
    EXPECT_EQ(open.host, "");
    EXPECT_EQ(open.port, 0);
    EXPECT_EQ(parsed("dapr://[::1]:3500/locks").label, "[::1]:3500/locks");
    EXPECT_EQ(parsed("dapr://h:1/a").identity(), parsed("dapr://H:1/a?name=x").identity());
    EXPECT_NE(parsed("dapr://h:1/a").identity(), parsed("dapr://h:1/b").identity());
}

TEST(NodeUri, a_bad_part_of_a_dapr_node_is_named) {
    const std::vector<std::pair<std::string, std::string>> cases = {
        {"dapr://h", "dapr://h: the store is missing; write dapr://host:port/store"},
        {"dapr://h/", "dapr://h: the store is missing; write dapr://host:port/store"},
        {"dapr://h/a/b",
         "dapr://h: the store must be one name of up to 253 bytes, without '/' and control "
         "characters"},
        {"dapr://:hunter2@h/s",
         "dapr://: an '@' is not allowed here; give a token by ?token_file= or ?token_env="},
        {"dapr://h/s?password_env=X",
         "dapr://h: the query key password_env is unknown; known keys: name, token_file, "
         "token_env, independent"},
        {"dapr://h/s?independent=maybe", "dapr://h: independent must be yes or no"},
        {"dapr://h/s?token_env=A&token_file=b",
         "dapr://h: both token_file and token_env; give one of them"},
        {"dapr+unix:///p", "dapr+unix://: the store is missing; write ?store=NAME"},
        {"dapr+unix://p?store=s",
         "dapr+unix://: write the path right after dapr+unix://, as in "
         "dapr+unix:///path?store=NAME"},
    };
    for (const auto& [text, why] : cases) {
        EXPECT_EQ(refused(text), "invalid_argument: node URI: " + why);
    }
}

TEST(NodeUri, a_bad_part_is_named_with_its_bound) {
    const std::vector<std::pair<std::string, std::string>> cases = {
        {"redis://", "redis://: the host is missing; write redis://host[:port][/db]"},
        {"redis://:6379", "redis://: the host is missing; write redis://host[:port][/db]"},
        {"redis:///1", "redis://: the host is missing; write redis://host[:port][/db]"},
        {"redis://u:p@/1", "redis://***@: the host is missing; write redis://host[:port][/db]"},
        {"redis://h:0", "redis://h: the port is not within 1..65535"},
        {"redis://h:65536", "redis://h: the port is not within 1..65535"},
        {"redis://h:70000", "redis://h: the port is not within 1..65535"},
        {"redis://h:", "redis://h: the port is not within 1..65535"},
        {"redis://h:x", "redis://h: the port is not within 1..65535"},
        {"redis://h:+1", "redis://h: the port is not within 1..65535"},
        {"redis://h:99999999999999", "redis://h: the port is not within 1..65535"},
        {"redis://h/x", "redis://h: the database (after the '/') is not within 0..1000000"},
        {"redis://h/-1", "redis://h: the database (after the '/') is not within 0..1000000"},
        {"redis://h/1000001", "redis://h: the database (after the '/') is not within 0..1000000"},
        {"redis://h/1/2", "redis://h: the database (after the '/') is not within 0..1000000"},
        {"redis://::1:6379", "redis://: the host is missing; write redis://host[:port][/db]"},
        {"redis://fe80::1",
         "redis://: more than one ':' in host:port; an IPv6 address is written in brackets"},
        {"redis://[::1", "redis://: the '[' of the host has no ']'"},
        {"redis://[::1]6379", "redis://[::1]: only :port may follow the ']'"},
        {"redis://[host]", "redis://: the host in brackets is not an IPv6 address"},
        {"redis://[]", "redis://: the host in brackets is not an IPv6 address"},
        {"redis://h%00", "redis://: the host may have only letters, digits, '-', '_' and '.'"},
        {"redis://" + std::string(254, 'h'), "redis://: the host has 254 bytes, more than 253"},
        {"redis://[::" + std::string(252, '1') + "]",
         "redis://: the host has 254 bytes, more than 253"},
        {"redis://h?prefix=x",
         "redis://h: the query key prefix is unknown; known keys: name, password_file, "
         "password_env"},
        {"redis://h?",
         "redis://h: the query must be key=value parts joined by '&'; known keys: name, "
         "password_file, password_env"},
        {"redis://h?name=a&name=b", "redis://h: the query key name is given twice"},
        {"redis://h?name=", "redis://h: name is empty"},
        {"redis://h?name=%0a", "redis://h: name contains a control character"},
        {"redis://h?name=%4", "redis://h: name has a '%' without two hex digits after it"},
        {"redis://h?password_env=A%3DB",
         "redis://h: password_env is not the name of an environment variable"},
        {"redis://h?password_file=/a&password_env=B",
         "redis://h: more than one of a password in the URI, password_file and password_env; give "
         "one of them"},
        {"redis://:p@h?password_file=/a",
         "redis://***@h: more than one of a password in the URI, password_file and password_env; "
         "give one of them"},
        {"memory://", "memory: nothing but ?name= may follow"},
        {"memory:x", "memory: nothing but ?name= may follow"},
        {"memory:?name=" + std::string(129, 'n'), "memory: name has 129 bytes, more than 128"},
        {"memory:?user=u", "memory: the query key user is unknown; known keys: name"},
        {"unix://",
         "unix://: write the path right after unix://, as in unix:///path; the user goes in "
         "?user=, the password in ?password_file= or ?password_env="},
        {"unix://host/path",
         "unix://: write the path right after unix://, as in unix:///path; the user goes in "
         "?user=, the password in ?password_file= or ?password_env="},
        {"unix:///", "unix://: the path is missing; write unix:///path/of/the.sock"},
        {"unix:///a%00", "unix://: the path contains a control character"},
        {"unix:///a%4", "unix://: the path has a '%' without two hex digits after it"},
        {"unix:///" + std::string(107, 'p'),
         "unix://: the path has 108 bytes; a unix socket takes 107"},
        {"unix:///a?db=x", "unix://: db is not within 0..1000000"},
        {"unix:///a?x=1",
         "unix://: the query key x is unknown; known keys: db, user, name, password_file, "
         "password_env"},
    };
    for (const auto& [text, message] : cases) {
        EXPECT_EQ(refused(text), "invalid_argument: node URI: " + message) << text;
    }
}

TEST(NodeUri, no_error_repeats_a_password) {
    // Each of these URIs has a password and an error. The message must not contain hunter2.
    for (const std::string_view text : {"redis://:hunter2@h:0",
                                        "redis://u:hunter2@h/x",
                                        "redis://:hunter2@",
                                        "redis://:hunter2",
                                        "redis://u:hunter2",
                                        "redis://:hunter2@[::1",
                                        "redis://:hunter2%@h",
                                        "redis://hunter2%4@h",
                                        "redis://:hunter/hunter2@h",
                                        "redis://:hunter2/x@h",
                                        "redis://hunter2/x@h",
                                        "redis://:hunter2?x@h",
                                        "redis://hunter2?x@h",
                                        "redis://hunter2?x=1@h",
                                        "redis://:a?hunter2@h",
                                        "redis://u?hunter2=1@h",
                                        "redis://:hunter2#x@h",
                                        "redis://:SE CRET@h",
                                        "redis://h?hunter2",
                                        "redis://h?password=hunter2&x=1",
                                        "h:1,password=hunter2",
                                        "rediss://:hunter2@h?verify=no",
                                        "dapr://:hunter2@h",
                                        "unix://:hunter2@/",
                                        "http://:hunter2@h",
                                        ":hunter2@h",
                                        "hunter2@h",
                                        "u:hunter2@h",
                                        "hunter2:x@h",
                                        "redis:hunter2@h",
                                        "redis://:hunter2@h?password_file=/p",
                                        "redis://:hunter2@h\x01"}) {
        const auto said = refused(text);
        EXPECT_NE(said, "accepted") << text;
        EXPECT_EQ(said.find("hunter2"), std::string::npos) << said;
        EXPECT_EQ(said.find('\n'), std::string::npos) << said;
    }
}

// ---- Sentinels and clusters ----

std::string places(const NodeUri& uri) {
    std::string text;
    for (const auto& place : uri.seeds) text += place.host + "|" + std::to_string(place.port) + " ";
    return text;
}

TEST(NodeUri, sentinels_and_the_name_of_their_primary) {
    const auto uri = parsed(
        "rediss+sentinel://me:pw@A,[::1]:7,c:8/main/3?sentinel_user=s&sentinel_password_env=P");
    EXPECT_EQ(places(uri), "a|26379 ::1|7 c|8 ");
    EXPECT_EQ(uri.primary, "main");
    EXPECT_EQ(uri.database, 3);
    EXPECT_EQ(uri.user, "me");
    EXPECT_EQ(uri.password, "pw");
    EXPECT_EQ(uri.sentinel_user, "s");
    EXPECT_EQ(uri.sentinel_password_env, "P");
    EXPECT_TRUE(uri.tls);
    EXPECT_EQ(uri.label, "main");
    EXPECT_THAT(refused("redis+sentinel://a,b"), ::testing::HasSubstr("name of the primary"));
    EXPECT_THAT(refused("redis+sentinel://a,,b/main"), ::testing::HasSubstr("host is missing"));
    EXPECT_THAT(refused("redis+sentinel://u:secret@a:x/main"),
                ::testing::Not(::testing::HasSubstr("secret")));
}

TEST(NodeUri, sentinels_with_a_password_of_their_own) {
    EXPECT_EQ(parsed("redis+sentinel://a/main?sentinel_password=a%26b").sentinel_password, "a&b");
    EXPECT_THAT(refused("redis+sentinel://a/main?sentinel_password=secret&sentinel_password_env=P"),
                ::testing::AllOf(::testing::HasSubstr("give one of them"),
                                 ::testing::Not(::testing::HasSubstr("secret"))));
}

TEST(NodeUri, endpoints_of_an_unknown_kind) {
    const auto several = parsed("rediss+auto://me:pw@A,[::1]:7,c:8/3");
    EXPECT_EQ(places(several), "a|6379 ::1|7 c|8 ");
    EXPECT_TRUE(several.locates_primary());
    EXPECT_FALSE(several.is_cluster());
    EXPECT_TRUE(several.tls);
    EXPECT_EQ(several.database, 3);
    EXPECT_EQ(several.label, "a:6379 and 2 more");
    const auto one = parsed("redis+auto://a:7?db=2");
    EXPECT_FALSE(one.locates_primary());
    EXPECT_EQ(one.label, "a:7");
    EXPECT_EQ(one.identity(), parsed("redis://a:7").identity());
    EXPECT_THAT(refused("redis+auto://a,,b"), ::testing::HasSubstr("host is missing"));
    EXPECT_THAT(refused("redis+auto://a,b/main"), ::testing::HasSubstr("the database"));
}

TEST(NodeUri, members_of_a_cluster) {
    const auto uri = parsed("redis+cluster://:pw@a,b:7");
    EXPECT_TRUE(uri.is_cluster());
    EXPECT_EQ(places(uri), "a|6379 b|7 ");
    EXPECT_EQ(uri.label, "cluster a:6379");
    EXPECT_EQ(parsed("redis+cluster://a/1").database, 1);
    EXPECT_EQ(parsed("redis+cluster://a,b?db=2").database, 2);
    EXPECT_THAT(refused("redis+cluster://a/main"), ::testing::HasSubstr("the database"));
}

}  // namespace
}  // namespace quorumlock::nodes
