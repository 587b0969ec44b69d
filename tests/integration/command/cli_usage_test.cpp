// Wrong usage: exit code 64, and one line that names the option and its limit.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <sstream>

#include "tests/integration/support/cli_program.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

struct Wrong {
    std::string name;
    std::vector<std::string> args;
    std::string names;  ///< The text that the line must contain.
};

void PrintTo(const Wrong& wrong, std::ostream* out) { *out << wrong.name; }

class CliUsage : public ::testing::TestWithParam<Wrong> {};

TEST_P(CliUsage, is_one_line_and_exit_code_64) {
    const CliEnd end = cli(GetParam().args);
    EXPECT_EQ(end.how, "exit code 64");
    EXPECT_EQ(end.out, "");
    EXPECT_EQ(end.lines_of_err(), 1U) << end.err;
    EXPECT_THAT(end.err, StartsWith("quorumlock: "));
    EXPECT_THAT(end.err, HasSubstr(GetParam().names));
}

TEST_P(CliUsage, is_one_json_object_with_json) {
    std::vector<std::string> args{"--json"};
    args.insert(args.end(), GetParam().args.begin(), GetParam().args.end());
    const CliEnd end = cli(args);
    EXPECT_EQ(end.how, "exit code 64");
    const auto object = nlohmann::json::parse(end.err, nullptr, false);
    ASSERT_TRUE(object.is_object()) << end.err;
    EXPECT_EQ(object["exit_code"], 64);
    EXPECT_THAT(object["message"].get<std::string>(), HasSubstr(GetParam().names));
}

const std::string kLong(5000, 'x');

INSTANTIATE_TEST_SUITE_P(
    , CliUsage,
    ::testing::Values(
        Wrong{"no_verb", {}, "no subcommand"}, Wrong{"unknown_verb", {"grab", "x"}, "grab"},
        Wrong{"no_resource", {"acquire", "--nodes", "memory:"}, "RESOURCE"},
        Wrong{"empty_resource", {"acquire", "", "--nodes", "memory:"}, "1 to 4096 bytes"},
        Wrong{"long_resource", {"acquire", kLong, "--nodes", "memory:"}, "5000 bytes"},
        Wrong{"long_resource_of_run", {"run", kLong, "--nodes", "memory:", "--", "true"}, "5000"},
        Wrong{"long_resource_to_inspect", {"inspect", kLong, "--nodes", "memory:"}, "5000 bytes"},
        Wrong{"ttl_zero", {"acquire", "x", "--ttl", "0", "--nodes", "memory:"}, "10ms to 24h"},
        Wrong{"ttl_negative", {"acquire", "x", "--ttl", "-1s", "--nodes", "memory:"}, "--ttl: -1s"},
        Wrong{"ttl_short", {"acquire", "x", "--ttl", "9ms", "--nodes", "memory:"}, "10ms to 24h"},
        Wrong{"ttl_above_max_ttl_under_strict",
              {"acquire", "x", "--ttl", "6s", "--max-ttl", "5s", "--restart-guard", "strict",
               "--nodes", "memory:"},
              "max_ttl, which is 5 s"},
        Wrong{"ttl_without_unit", {"acquire", "x", "--ttl", "5", "--nodes", "memory:"}, "unit"},
        Wrong{"ttl_in_parsecs",
              {"acquire", "x", "--ttl", "5 parsecs", "--nodes", "memory:"},
              "--ttl: 5 parsecs"},
        Wrong{"ttl_that_overflows",
              {"acquire", "x", "--ttl", "99999999999999999999999h", "--nodes", "memory:"},
              "out of bounds"},
        Wrong{"empty_value", {"acquire", "x", "--ttl=", "--nodes", "memory:"}, "--ttl="},
        Wrong{"empty_once_per",
              {"run", "x", "--once-per", "", "--nodes", "memory:", "--", "true"},
              "--once-per: no value"},
        Wrong{"empty_also",
              {"run", "x", "--also", "", "--nodes", "memory:", "--", "true"},
              "--also: no value"},
        Wrong{"min_validity_above_ttl",
              {"acquire", "x", "--min-validity", "40s", "--nodes", "memory:"},
              "--min-validity: 40s is not less than --ttl, which is 30s"},
        Wrong{"wait_of_years", {"acquire", "x", "--wait", "9000h", "--nodes", "memory:"}, "--wait"},
        Wrong{"max_ttl_of_days", {"nodes", "--max-ttl", "25h", "--nodes", "memory:"}, "24h"},
        Wrong{"restart_guard",
              {"nodes", "--restart-guard", "on", "--nodes", "memory:"},
              "--restart-guard: on is not one of auto, strict, off"},
        Wrong{"fence_retention",
              {"nodes", "--fence-retention", "1s", "--nodes", "memory:"},
              "--fence-retention: 1s is out of bounds: 0, or 2m to 365d"},
        Wrong{"fence_retention_of_max_ttl",
              {"nodes", "--fence-retention", "3m", "--max-ttl", "2m", "--nodes", "memory:"},
              "--fence-retention: 3m is out of bounds: 0, or 4m to 365d"},
        Wrong{"fence_retention_of_years",
              {"nodes", "--fence-retention", "8761h", "--nodes", "memory:"},
              "to 365d"},
        Wrong{"drift_factor", {"nodes", "--drift-factor", "0.6", "--nodes", "memory:"}, "0 to 0.5"},
        Wrong{"backlog", {"nodes", "--max-backlog", "15", "--nodes", "memory:"}, "16 to 1000000"},
        Wrong{"client_name", {"nodes", "--client-name", "a b", "--nodes", "memory:"}, "ASCII"},
        Wrong{"no_nodes", {"acquire", "x"}, "set QUORUMLOCK_NODES"},
        Wrong{"no_nodes_for_a_trial", {"nodes"}, "quorumlock cluster up --export"},
        Wrong{"ttl_of_a_long_run",
              {"run", "x", "--ttl", "25h", "--nodes", "memory:", "--", "a"},
              "10ms to 24h"},
        Wrong{"again_without_a_period",
              {"run", "x", "--again", "--nodes", "memory:", "--", "a"},
              "--again needs --once-per"},
        Wrong{"empty_uri", {"acquire", "x", "--nodes", "memory:,"}, "--nodes"},
        Wrong{"uri_without_host", {"acquire", "x", "--nodes", "redis://"}, "host"},
        Wrong{"unknown_scheme", {"acquire", "x", "--nodes", "http://a"}, "scheme"},
        Wrong{"port_zero", {"acquire", "x", "--nodes", "redis://a:0"}, "1..65535"},
        Wrong{"port_too_large", {"acquire", "x", "--nodes", "redis://a:70000"}, "1..65535"},
        Wrong{"missing_password_file",
              {"lead", "x", "--nodes", "redis://127.0.0.1:1?password_file=/nowhere", "--", "a"},
              "password_file /nowhere cannot be read"},
        Wrong{"one_dash",
              {"list", "-holder", "x"},
              "-holder: there is no such option; did you mean --holder?"},
        Wrong{"option_as_value",
              {"run", "x", "--also", "--quiet", "--nodes", "memory:", "--", "true"},
              "--also has no value"},
        Wrong{
            "letter_option_as_value",
            {"run", "x", "--once-per", "1h", "--run-key", "-q", "--nodes", "memory:", "--", "true"},
            "--run-key has no value"},
        Wrong{"typographic_dash",
              {"list",
               "\xE2\x80\x93"
               "all"},
              "--all is written with a typographic dash"},
        Wrong{"duration_in_two_words",
              {"run", "x", "--ttl", "5", "min", "--", "true"},
              "--ttl: write the duration as one word: 5min"},
        Wrong{"option_of_flock", {"acquire", "x", "-w", "5"}, "write --wait"},
        Wrong{"second_uri_of_three",
              {"acquire", "x", "--nodes", "redis://a,redis://b:0,redis://c"},
              "node URI 2 of 3: redis://b: "},
        Wrong{"one_uri_twice", {"acquire", "x", "--nodes", "redis://a,redis://a:6379"}, "twice"},
        Wrong{"unknown_option", {"acquire", "x", "--bogus", "--nodes", "memory:"}, "--bogus"},
        Wrong{"token_not_hex", {"release", "x", "TOKEN", "--nodes", "memory:"}, "token"},
        Wrong{"run_without_command", {"run", "x", "--nodes", "memory:"}, "-- COMMAND"},
        Wrong{"run_without_dashes",
              {"run", "x", "--nodes", "memory:", "sleep", "5"},
              "\"--\" is missing before the command; write: quorumlock run RESOURCE [OPTIONS] -- "
              "sleep"},
        Wrong{"background",
              {"run", "x", "--background", "no", "--nodes", "memory:", "--", "a"},
              "--background: no is not one of wait, kill, leave"},
        Wrong{"exit_code_file",
              {"run", "x", "--exit-code-file", "/nowhere/x", "--nodes", "memory:", "--", "a"},
              "/nowhere/x: No such file"},
        Wrong{"unknown_global_option",
              {"--bogus", "run", "x", "--nodes", "memory:", "--", "a"},
              "--bogus: there is no such global option"},
        Wrong{"help_without_dashes", {"help"}, "help: unknown subcommand; did you mean --help?"},
        Wrong{"mistyped_option",
              {"run", "x", "--wiat", "5s", "--nodes", "memory:", "--", "a"},
              "--wiat: there is no such option; did you mean --wait?"},
        Wrong{"run_with_nothing_after_dashes", {"run", "x", "--nodes", "memory:", "--"}, "COMMAND"},
        Wrong{"kill_after",
              {"run", "x", "--ttl", "10s", "--kill-after", "6s", "--nodes", "memory:", "--", "a"},
              "0 to 5s"},
        Wrong{
            "conflict_exit_code", {"nodes", "--conflict-exit-code", "126"}, "--conflict-exit-code"},
        Wrong{"config_missing", {"nodes", "--config", "/nowhere/x.json"}, "/nowhere/x.json"},
        Wrong{"config_endless", {"nodes", "--config", "/dev/zero"}, "larger than 1 MiB"},
        Wrong{"list_longer_than", {"list", "--longer-than", "5", "--nodes", "memory:"}, "unit"},
        Wrong{"list_watch", {"list", "--watch", "1ms", "--nodes", "memory:"}, "100ms to 60m"},
        Wrong{"list_of_memory", {"list", "--nodes", "memory:"}, "in one process only"},
        Wrong{"list_of_a_sidecar", {"list", "--nodes", "dapr://a/s"}, "Dapr sidecar"},
        Wrong{"list_of_one_node_twice", {"list", "--nodes", "redis://a,redis://a:6379"}, "twice"},
        Wrong{"nodes_without_a_comma",
              {"run", "x", "--nodes", "redis://a", "redis://b", "--", "true"},
              "separate node URIs by commas"},
        Wrong{"bench_cycles", {"bench", "--cycles", "0", "--nodes", "memory:"}, " 1000000000000"},
        Wrong{"cluster_count", {"cluster", "up", "--count", "0"}, "--count"}),
    [](const auto& wrong) { return wrong.param.name; });

TEST(Cli, prints_help_and_version_with_exit_code_0) {
    for (const std::string verb :
         {"run", "acquire", "extend", "release", "list", "inspect", "nodes", "bench", "cluster"}) {
        const CliEnd end = cli({verb, "--help"});
        EXPECT_EQ(end.how, "exit code 0") << verb;
        EXPECT_EQ(end.err, "");
        EXPECT_THAT(end.out, HasSubstr("Usage: quorumlock " + verb));
    }
    EXPECT_THAT(cli({"--help"}).out, HasSubstr("Exit codes: 0 done"));
    EXPECT_THAT(cli({"--version"}).out, StartsWith("quorumlock "));
}

TEST(Cli, has_man_pages_with_sections_and_examples) {
    const TempDir dir;
    Process make({"python3", QUORUMLOCK_PROJECT "/tools/help_pages", cli_path(), dir.path()});
    (void)make.wait(std::chrono::seconds(100));  // It runs the command for each page.
    ASSERT_EQ(end_of(make).how, "exit code 0") << make.err();
    for (const auto& file : std::filesystem::directory_iterator(dir.file("man1"))) {
        std::ostringstream page;
        page << std::ifstream(file.path()).rdbuf();
        EXPECT_THAT(page.str(), HasSubstr(".SH OPTIONS\n.TP\n")) << file.path();
        EXPECT_THAT(page.str(), Not(HasSubstr("Options of flock"))) << file.path();
        EXPECT_THAT(page.str(), HasSubstr(".SH EXAMPLES\n.RS 4\n.EX\n# ")) << file.path();
    }
}

TEST(Cli, never_shows_a_password_that_stands_in_the_wrong_place) {
    for (const std::vector<std::string>& args :
         {std::vector<std::string>{"nodes", "redis://u:hush@h"},
          {"nodes", "--nodes", "redis://u:hush@h:0"},
          {"nodes", "--nodes", "redis://u:hush@h,redis://v:hush@h"},
          {"nodes", "--nodes", "nodis://u:hush@h"}}) {
        const CliEnd end = cli(args);
        EXPECT_EQ(end.how, "exit code 64");
        EXPECT_THAT(end.err, Not(HasSubstr("hush")));
    }
}

TEST(Cli, does_not_show_a_password_that_was_taken_for_a_variables_name) {
    const CliEnd end = cli({"nodes", "--nodes", "redis://127.0.0.1:1?password_env=hush"});
    EXPECT_EQ(end.how, "exit code 64");
    EXPECT_THAT(end.err, HasSubstr("write its name in the node URI, not its value"));
    EXPECT_THAT(end.out + end.err, Not(HasSubstr("hush")));
}

TEST(Cli, says_that_an_option_needs_a_value) {
    EXPECT_THAT(cli({"run", "x", "--min-hold", "--", "true"}).err,
                HasSubstr("--min-hold needs a value"));
}

TEST(Cli, reads_a_number_with_a_leading_zero_as_decimal) {
    EXPECT_EQ(cli({"run", "x", "--slots", "08", "--nodes", "memory:", "--", "true"}).how,
              "exit code 0");
    EXPECT_THAT(cli({"nodes", "--conflict-exit-code", "0126"}).err, HasSubstr("126 not in range"));
}

TEST(Cli, warns_of_a_name_from_a_file_that_was_saved_on_windows) {
    const CliEnd end =
        cli({"run", "x\r", "--also", "\xEF\xBB\xBFy", "--nodes", "memory:", "--", "true"});
    EXPECT_EQ(end.how, "exit code 0");
    EXPECT_THAT(end.err, HasSubstr("RESOURCE ends with a carriage return"));
    EXPECT_THAT(end.err, HasSubstr("--also begins with a byte order mark"));
}

TEST(Cli, says_where_a_key_belongs_that_the_configuration_file_cannot_have) {
    const TempDir dir;
    EXPECT_THAT(cli({"nodes", "--config", dir.write("a", R"({"ttl": "5s"})")}).err,
                HasSubstr("as a flag"));
    EXPECT_THAT(cli({"nodes", "--config", dir.write("b", R"({"host": "a"})")}).err,
                HasSubstr("write URIs"));
}

TEST(Cli, a_mistyped_option_empties_no_file) {
    const TempDir dir;
    const std::string file = dir.write("s", "kept");
    for (const std::string& typo : {"--exit-code-file" + file, "--exit-code-files=" + file}) {
        EXPECT_EQ(cli({"run", "x", typo, "--nodes", "memory:", "--", "true"}).how, "exit code 64");
    }
    std::string content;
    std::ifstream(file) >> content;
    EXPECT_EQ(content, "kept");
}

TEST(Cli, bench_compare_refuses_files_beyond_its_limits) {
    const TempDir dir;
    const std::string deep =
        dir.write("deep", std::string(400'000, '[') + std::string(400'000, ']'));
    EXPECT_THAT(cli({"bench", "compare", deep, deep}).err, HasSubstr("deeper than 16 levels"));
    EXPECT_THAT(cli({"bench", "compare", "/dev/zero", deep}).err, HasSubstr("larger than 16 MiB"));
}

TEST(Cli, warns_in_json_too) {
    const std::vector<std::string> args{"nodes", "--nodes", "rediss://127.0.0.1:1?verify=none"};
    EXPECT_THAT(cli(args).err, StartsWith("quorumlock: nodes: warning: "));
    std::vector<std::string> with_json = args;
    with_json.emplace_back("--json");
    std::istringstream lines(cli(with_json).err);
    std::string line;
    ASSERT_TRUE(std::getline(lines, line));
    EXPECT_THAT(nlohmann::json::parse(line)["notice"].get<std::string>(), StartsWith("warning: "));
}

TEST(Cli, takes_global_flags_before_and_after_the_verb_and_a_verb_as_resource) {
    EXPECT_EQ(cli({"--nodes", "memory:", "acquire", "run"}).json()["resource"], "run");
    EXPECT_EQ(cli({"acquire", "acquire", "--nodes", "memory:"}).json()["resource"], "acquire");
    EXPECT_EQ(cli({"acquire", "--nodes=memory:", "--", "--x"}).json()["resource"], "--x");
    EXPECT_EQ(cli({"acquire", "[a,b]", "--nodes", "memory:"}).json()["resource"], "[a,b]");
    EXPECT_EQ(cli({"--no-fence", "acquire", "x", "--nodes", "memory:"}).how, "exit code 0");
    EXPECT_EQ(cli({"--restart-guard", "automatic", "acquire", "x", "--nodes", "memory:"}).how,
              "exit code 0");
}

TEST(Cli, reports_a_name_that_is_not_utf8_as_base64) {
    const auto object = cli({"acquire", "a\xff\xfe", "--nodes", "memory:"}).json();
    EXPECT_EQ(object["resource_base64"], "Yf/+");
    EXPECT_FALSE(object.contains("resource"));
}

TEST(Cli, takes_nodes_from_flag_before_environment_before_file) {
    const TempDir dir;
    const std::string file =
        dir.write("c.json", R"({"nodes": ["memory:?name=file"], "max_ttl": "5s"})");
    const auto label = [](const CliEnd& end) { return end.json()["nodes"].at(0); };
    EXPECT_EQ(label(cli({"acquire", "x", "--config", file})), "file");
    const std::map<std::string, std::string> set{{"QUORUMLOCK_NODES", "memory:?name=env"}};
    EXPECT_EQ(label(cli({"acquire", "x", "--config", file}, set)), "env");
    EXPECT_EQ(label(cli({"acquire", "x", "--config", file, "--nodes", "memory:?name=flag"}, set)),
              "flag");
    EXPECT_EQ(label(cli({"acquire", "x"}, {{"QUORUMLOCK_CONFIG", file}})), "file");
    EXPECT_LT(cli({"acquire", "x", "--ttl", "6s", "--config", file}).json()["validity_ms"], 5000);
    const CliEnd longer = cli({"acquire", "x", "--ttl", "6s", "--config", file, "--max-ttl", "7s"});
    EXPECT_EQ(longer.how, "exit code 0") << longer.err;
}

TEST(Cli, judges_the_fence_retention_by_the_max_ttl_that_goes_wherever_either_stands) {
    const TempDir dir;
    const std::string file = dir.write("c.json", R"({"nodes": ["memory:"], "fence_retention": "20s",
                                "max_ttl": "10s", "restart_guard": "strict"})");
    EXPECT_EQ(cli({"nodes", "--config", file}).how, "exit code 0");
    EXPECT_THAT(cli({"nodes", "--config", file, "--max-ttl", "11s"}).err,
                HasSubstr("fence_retention: 20s is out of bounds: 0, or 22s"));
    EXPECT_EQ(cli({"nodes", "--config", file, "--max-ttl", "11s", "--fence-retention", "22s"}).how,
              "exit code 0");
}

TEST(Cli, names_the_key_of_a_configuration_file_that_is_wrong) {
    const TempDir dir;
    const std::map<std::string, std::string> files{
        {"[]", "JSON object"},
        {"{", "JSON object"},
        {R"({"nodes": {"a": "redis://:hush@h"}})", "nodes"},
        {R"({"nodes": ["memory:"], "max_tttl": 1})", "max_tttl"},
        {R"({"nodes": ["memory:"], "max_ttl": "1"})", "max_ttl: 1"},
        {R"({"nodes": ["memory:"], "max_ttl": []})", "max_ttl"},
        {R"({"nodes": ["memory:"], "restart_guard": "on"})", "restart_guard: on"},
        {R"({"nodes": ["memory:"], "fence_retention": "9s"})", "fence_retention: 9s"}};
    for (const auto& [content, names] : files) {
        const CliEnd end = cli({"nodes", "--config", dir.write("c.json", content)});
        EXPECT_EQ(end.how, "exit code 64") << content;
        EXPECT_EQ(end.lines_of_err(), 1U) << end.err;
        EXPECT_THAT(end.err, HasSubstr(names));
        EXPECT_THAT(end.err, Not(HasSubstr("hush")));
    }
}

}  // namespace
}  // namespace quorumlock::testing
