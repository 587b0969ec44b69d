#include "lib/nodes/redis/redis_errors.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "lib/nodes/redis/cause_advice.h"

namespace quorumlock::nodes {
namespace {

struct Case {
    std::string_view text;
    ServerError what;
    CauseClass kind;
    bool not_applied;
};

constexpr Case kMeanings[] = {
    {"NOSCRIPT No matching script. Please use EVAL.", ServerError::noscript, CauseClass::busy,
     true},
    {"NOAUTH Authentication required.", ServerError::noauth, CauseClass::rejected, true},
    {"NOPERM this user has no permissions to run the 'set' command", ServerError::noperm,
     CauseClass::rejected, true},
    {"WRONGPASS invalid username-password pair or user is disabled.", ServerError::bad_credentials,
     CauseClass::rejected, true},
    {"ERR invalid password", ServerError::bad_credentials, CauseClass::rejected, true},
    {"ERR Client sent AUTH, but no password is set", ServerError::bad_credentials,
     CauseClass::rejected, true},
    {"ERR AUTH <password> called without any password configured for the default user.",
     ServerError::bad_credentials, CauseClass::rejected, true},
    {"DENIED Redis is running in protected mode", ServerError::denied, CauseClass::rejected, true},
    {"LOADING Redis is loading the dataset in memory", ServerError::loading, CauseClass::busy,
     true},
    {"BUSY Redis is busy running a script.", ServerError::busy, CauseClass::busy, true},
    {"ERR max number of clients reached", ServerError::max_clients, CauseClass::busy, true},
    {"MASTERDOWN Link with MASTER is down", ServerError::masterdown, CauseClass::busy, true},
    {"OOM command not allowed when used memory > 'maxmemory'.", ServerError::no_space,
     CauseClass::no_space, true},
    {"MISCONF Redis is configured to save RDB snapshots", ServerError::no_space,
     CauseClass::no_space, true},
    {"NOREPLICAS Not enough good replicas to write.", ServerError::no_replicas,
     CauseClass::no_space, true},
    {"READONLY You can't write against a read only replica.", ServerError::readonly,
     CauseClass::not_primary, true},
    {"MOVED 3999 127.0.0.1:6381", ServerError::moved, CauseClass::not_primary, true},
    {"ASK 3999 127.0.0.1:6381", ServerError::moved, CauseClass::not_primary, true},
    {"CLUSTERDOWN Hash slot not served", ServerError::cluster, CauseClass::busy, true},
    {"WRONGTYPE Operation against a key holding the wrong kind of value", ServerError::wrongtype,
     CauseClass::wrong_data, true},
    {"EXECABORT Transaction discarded", ServerError::execabort, CauseClass::broken, true},
    {"ERR unknown command 'evalsha'", ServerError::unknown_command, CauseClass::rejected, true},
    {"ERR Unknown Redis command called from script script: 0123, on @user_script:19.",
     ServerError::unknown_command, CauseClass::rejected, true},
    {"ERR Error running script (call to f_0123): @user_script:19: @user_script: 19: Unknown Redis "
     "command called from Lua script",
     ServerError::unknown_command, CauseClass::rejected, true},
    {"ERR The user executing the script can't run this command or subcommand script: 0123, on "
     "@user_script:26.",
     ServerError::noperm, CauseClass::rejected, true},
    {"ERR Error running script (call to f_0123): @user_script:2: @user_script: 2: The user "
     "executing the script can't access at least one of the keys mentioned in the command",
     ServerError::noperm, CauseClass::rejected, true},
    {"ERR ACL failure in script: User locks has no permissions to run the 'set' command script: "
     "0123, on @user_script:26.",
     ServerError::noperm, CauseClass::rejected, true},
    {"QLHALF no fencing counter was set: ERR The user executing the script can't access at least",
     ServerError::noperm, CauseClass::rejected, false},
    {"ERR DB index is out of range", ServerError::database, CauseClass::rejected, true},
    {"ERR invalid DB index", ServerError::database, CauseClass::rejected, true},
    {"ERR Error running script (call to f_0123): @user_script:1: WRONGTYPE Operation against",
     ServerError::wrongtype, CauseClass::wrong_data, true},
    {"ERR Error running script (call to f_0123): @user_script:6: @user_script: 6: -READONLY You",
     ServerError::readonly, CauseClass::not_primary, true},
    {"ERR Error running script (call to f_0123): @user_script:6: user_script:6: something else",
     ServerError::other, CauseClass::broken, false},
    {"ERR Error running script (call to f_0123): @user_script:", ServerError::other,
     CauseClass::broken, false},
    {"ERR Unknown command called from script", ServerError::unknown_command, CauseClass::rejected,
     true},
    {"ERR Unknown subcommand or wrong number of arguments for 'ID'", ServerError::unknown_command,
     CauseClass::rejected, true},
    {"unsupported command 'INFO'", ServerError::unknown_command, CauseClass::rejected, true},
    {"ERR CLIENT subcommand 'ID' is not supported by the proxy", ServerError::unknown_command,
     CauseClass::rejected, true},
    {"no upstream host", ServerError::busy, CauseClass::busy, true},
    {"upstream failure", ServerError::other, CauseClass::broken, false},
    {"ERR max number of clients + cluster connections reached", ServerError::max_clients,
     CauseClass::busy, true},
    {"REDIRECT 10.0.0.2:6379", ServerError::readonly, CauseClass::not_primary, true},
    {"TRYAGAIN Slot is being trimmed", ServerError::cluster, CauseClass::busy, true},
    {"ERR Script attempted to access a slot being trimmed", ServerError::cluster, CauseClass::busy,
     false},
    {"ERR Script attempted to access nonexistent global variable 'a'", ServerError::other,
     CauseClass::broken, false},
    {"ERR Error running script (call to f_0123): @user_script:6: @user_script: 6: Lua script "
     "attempted to access a non local key in a cluster node",
     ServerError::cluster, CauseClass::busy, false},
    {"@user_script: 6: Lua script attempted to execute a command while the cluster is down",
     ServerError::cluster, CauseClass::busy, false},
    {"ERR Unable to execute command 'get' in script because undeclared keys were accessed",
     ServerError::cluster, CauseClass::busy, false},
    {"@user_script: 2: The user executing the script is lacking the permissions for the command",
     ServerError::noperm, CauseClass::rejected, true},
    {"ERR syntax error", ServerError::other, CauseClass::broken, false},
    {"", ServerError::other, CauseClass::broken, false},
    {"ASKING", ServerError::other, CauseClass::broken, false},
};

TEST(RedisErrors, are_known_by_their_first_words) {
    for (const Case& one : kMeanings) {
        const ErrorMeaning& meaning = classify(one.text);
        EXPECT_EQ(meaning.what, one.what) << one.text;
        EXPECT_EQ(meaning.kind, one.kind) << one.text;
        EXPECT_EQ(meaning.not_applied, one.not_applied) << one.text;
        EXPECT_EQ(cause_of(one.text).kind, one.kind) << one.text;
    }
}

TEST(RedisErrors, advice_names_the_permission_that_is_missing) {
    const std::pair<std::string_view, std::string_view> cases[] = {
        {"NOPERM User a has no permissions to run the 'client|tracking' command",
         "(allow this user +client|tracking;"},
        {"ERR The user executing the script can't run this command or subcommand", "+getex"},
        {"NOPERM No permissions to access a key", "quorumlock:fence:*"},
        {"NOPERM No permissions to access a key", "quorumlock doctor --resource NAME"},
        {"NOPERM No permissions to access database", "(first check that the node URI has the"},
        {"NOPERM User a has no permissions to run the 'select' command", "(first check that the"},
        {"NOPERM this user has no permissions to access one of the channels used",
         "&__redis__:invalidate"}};
    for (const auto& [error, advice] : cases) {
        EXPECT_NE(cause_of(error).text.find(advice), std::string::npos) << cause_of(error).text;
    }
}

TEST(RedisErrors, names_of_users_and_keys_do_not_change_what_was_denied) {
    const std::pair<std::string_view, Denied> cases[] = {
        {"NOPERM User valkey has no permissions to run the 'incr' command", Denied::command},
        {"ERR ACL failure in script: User key-channel has no permissions to run the 'get' command "
         "script: 0123, on @user_script:2.",
         Denied::command},
        {"NOPERM User keys has no permissions to access the 'a key' channel", Denied::channel},
        {"NOPERM User a has no permissions to access the 'a channel' key", Denied::key},
        {"NOPERM this user has no permissions to access one of the keys used", Denied::key},
        {"ERR The user executing the script can't access at least one of the keys", Denied::key},
        {"NOPERM No permissions to access a channel", Denied::channel},
        {"NOPERM User valkey has no permissions to access database 2", Denied::database},
        {"NOPERM User a has no permissions to access the 'a database' key", Denied::key},
        {"NOPERM No permissions to access a function", Denied::other},
        {"WRONGTYPE Operation against a key holding the wrong kind of value", Denied::nothing}};
    for (const auto& [error, denied] : cases) EXPECT_EQ(denied_by(error), denied) << error;
}

TEST(RedisErrors, a_redirection_without_a_host_keeps_the_current_one) {
    EXPECT_EQ(refusal_of("MOVED 1 ::1:7001").target.host, "::1");
    for (const char* error : {"MOVED 1 :7001", "ASK 1 ?:7001"}) {
        EXPECT_EQ(refusal_of(error).target.host, "");
        EXPECT_EQ(refusal_of(error).target.port, 7001);
    }
}

TEST(RedisErrors, keep_the_servers_words_in_one_line_without_echoed_arguments) {
    const std::string advice = " (see the log of the server or proxy that sent this error)";
    EXPECT_EQ(cause_of("ERR syntax error").text, "ERR syntax error" + advice);
    EXPECT_EQ(cause_of("NOAUTH Authentication required.").text,
              "NOAUTH Authentication required. (give the node URI a password)");
    EXPECT_EQ(
        cause_of("ERR unknown command 'AUTH', with args beginning with: 'secret'").text,
        "ERR unknown command 'AUTH' (the server, and any proxy before it, must have the command)");
    EXPECT_EQ(cause_of("ERR a\nb\tc\x1b[0m").text, "ERR a\\x0ab\\x09c\\x1b[0m" + advice);
    EXPECT_EQ(cause_of("ERR " + std::string(5000, 'x')).text.size(), 500u + advice.size());
}

std::string facts_and_advice(const Cause& cause) {
    const Diagnosis found = diagnosis_of(cause, std::chrono::seconds(1));
    return found.facts + "|" + found.advice;
}

TEST(CauseAdvice, stays_apart_from_what_is_added_before_and_after_it) {
    CauseParts parts =
        CauseParts::of(advised(CauseClass::rejected, "bad (/CN=a b)", "renew it (or not)"));
    parts.append(" (db:1, ::1)");
    const Cause cause = with_lead("a: ", parts.cause());
    EXPECT_EQ(cause.text, "a: bad (/CN=a b) (renew it (or not)) (db:1, ::1)");
    EXPECT_EQ(facts_and_advice(cause), "a: bad (/CN=a b) (db:1, ::1)|renew it (or not)");
}

TEST(CauseAdvice, follows_the_failure_whatever_its_words_are) {
    Cause cause = connection_failure(FailureCode::refused, "no answer (so they say)");
    add_likely_causes(cause, std::chrono::seconds(1));
    EXPECT_EQ(cause.text, "no answer (so they say)");
    EXPECT_EQ(facts_and_advice(cause),
              "no answer (so they say)|start the server, or check its host and port, and "
              "that its bind setting has this address");
}

TEST(CauseAdvice, never_comes_from_the_words_of_a_server) {
    const auto limit = std::chrono::seconds(1);
    for (const std::string code : {"ERR", "LOADING", "NOPERM", "EXECABORT", "upstream"}) {
        for (const char* words : {" failed (os error 111)", " username not found", " no answer",
                                  " :-( a", " a) b", " map= in the URI leads to this address"}) {
            Cause cause = cause_of(code + words);
            add_likely_causes(cause, limit);
            EXPECT_EQ(diagnosis_of(cause, limit).facts, code + words);
            EXPECT_EQ(diagnosis_of(cause, limit).advice,
                      diagnosis_of(cause_of(code), limit).advice);
        }
    }
}

TEST(CauseAdvice, a_timeout_names_its_limit_once) {
    Cause cause = connection_failure(FailureCode::nothing_heard_yet, "has not answered yet");
    add_likely_causes(cause, std::chrono::milliseconds(700));
    EXPECT_TRUE(cause.text.ends_with(
        "raise connect_timeout (--connect-timeout), now 700 ms; it is an option of "
        "the service, and is ignored in a URI)"))
        << cause.text;
    const std::string once = cause.text;
    add_likely_causes(cause, std::chrono::milliseconds(700));
    EXPECT_EQ(cause.text, once);
}

TEST(CauseAdvice, a_cause_is_cut_to_one_line_with_its_failure) {
    const Cause escaped = one_line(advised(CauseClass::rejected, "a\nb", "do this"));
    EXPECT_EQ(facts_and_advice(escaped), "a\\x0ab|do this");
    const Cause cut = one_line(connection_failure(FailureCode::reset, std::string(600, 'x')));
    EXPECT_EQ(cut.text, std::string(500, 'x'));
    EXPECT_EQ(failure_of(cut), FailureCode::reset);
}

TEST(CauseAdvice, never_comes_from_a_path_or_from_the_words_of_a_password_provider) {
    for (const std::string text :
         {"no answer from the vault", "connection refused", "cannot open /run/a (b c)",
          "map= in the URI leads to this address"}) {
        Cause cause{CauseClass::unreachable, text};
        add_likely_causes(cause, std::chrono::seconds(1));
        EXPECT_EQ(facts_and_advice(cause), text + "|");
    }
}

}  // namespace
}  // namespace quorumlock::nodes
