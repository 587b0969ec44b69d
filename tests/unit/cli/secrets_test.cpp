// A password in a node URI is never printed, wherever it is in the URI and however the command gets
// the URI. tests/integration/security/secrets_test.cpp does the same with real servers.
#include <gtest/gtest.h>
#include <CLI/CLI.hpp>

#include <cstdlib>
#include <sstream>

#include "tools/cli/common/command_line.h"
#include "tools/cli/common/own_arguments.h"

namespace quorumlock::cli {
namespace {

using Arguments = std::vector<std::string>;

constexpr const char* kSecret = "hunter2";

/// Nobody listens on these ports.
const Arguments kGood{"redis://:hunter2@127.0.0.1:1", "redis://u:hunter2@127.0.0.1:2/1?name=a",
                      "rediss://:hunter2%3Fx@127.0.0.1:3?verify=none",
                      "rediss://u:a:hunter2@b@127.0.0.1:4?verify=none&sni=h"};

/// These URIs are refused before anything is sent.
const Arguments kWrong{"rediss://:hunter2?x@h?name=a&verify=none",
                       "redis://:pass hunter2@h",
                       "redis://:hunter2 word@h",
                       "redis://:hunter2",
                       "redis://:hunter2@",
                       "redis://hunter2@h",
                       "redis://u:hunter2@h:x",
                       "redis://h:hunter2",
                       "redis://u:hunter2/x@h",
                       "redis://u:x/hunter2@h",
                       "redis://u:hunter2#x@h",
                       "redis://u:hunter2%zz@h",
                       "redis://u:x?hunter2=1@h",
                       "redis://u:x?a&hunter2@h",
                       "redis://u:x,hunter2@h",
                       "redis://u:\x1bhunter2@h",
                       "redis://u:a://hunter2@h",
                       "redis://[hunter2]@h",
                       "redis://h/hunter2",
                       "redis://h?password=hunter2",
                       "unix://u:hunter2@/s",
                       "dapr://hunter2@h/store",
                       "http://u:hunter2@h",
                       "redis:/:hunter2@h",
                       "u:hunter2@h"};

/// Everything that is printed, and the arguments as `ps` shows them.
std::string printed(const Arguments& arguments) {
    Context context;
    std::string text;
    context.print_error = [&text](const std::string& line) { text += line; };
    ::testing::internal::CaptureStdout();
    ::testing::internal::CaptureStderr();
    std::ostringstream out;
    CommandLine line(context);
    if (!line.understand(arguments, out)) (void)context.action();
    return text + out.str() + ::testing::internal::GetCapturedStdout() +
           ::testing::internal::GetCapturedStderr();
}

class CliSecrets : public ::testing::Test {
  protected:
    ~CliSecrets() override { ::unsetenv("QUORUMLOCK_NODES"); }

    static void expect_kept(const Arguments& arguments) {
        for (const bool json : {false, true}) {
            Arguments all = arguments;
            if (json) all.emplace_back("--json");
            const std::string text = printed(all);
            EXPECT_FALSE(text.empty()) << ::testing::PrintToString(all);
            EXPECT_EQ(text.find(kSecret), text.npos) << ::testing::PrintToString(all) << "\n"
                                                     << text;
        }
    }
};

const std::vector<Arguments> kVerbs{
    {"nodes"}, {"doctor"}, {"inspect", "x"}, {"bench", "--seconds", "0.01", "--warmup", "0"}};

TEST_F(CliSecrets, of_nodes_that_are_asked) {
    std::string list;
    for (const std::string& uri : kGood) list += (list.empty() ? "" : ",") + uri;
    for (Arguments arguments : kVerbs) {
        arguments.insert(arguments.end(), {"--connect-timeout", "50ms"});
        ::setenv("QUORUMLOCK_NODES", list.c_str(), 1);
        expect_kept(arguments);
        ::unsetenv("QUORUMLOCK_NODES");
        arguments.insert(arguments.end(), {"--nodes", list});
        expect_kept(arguments);
    }
}

TEST_F(CliSecrets, of_nodes_that_are_refused) {
    for (const std::string& uri : kWrong) {
        for (Arguments arguments : kVerbs) {
            ::setenv("QUORUMLOCK_NODES", uri.c_str(), 1);
            expect_kept(arguments);
            ::unsetenv("QUORUMLOCK_NODES");
            arguments.push_back("--nodes=" + uri);
            expect_kept(arguments);
        }
    }
}

TEST_F(CliSecrets, of_uris_in_a_wrong_place) {
    ::setenv("QUORUMLOCK_NODES", "memory:", 1);
    for (const Arguments& uris : {kGood, kWrong}) {
        for (const std::string& uri : uris) {
            expect_kept({uri});
            expect_kept({"nodes", uri});
            expect_kept({"nodes", "--" + uri});
            expect_kept({"nodes", "--config", uri});
            expect_kept({"nodes", "--max-ttl", uri});
            expect_kept({"nodes", "--restart-guard=" + uri});
            expect_kept({"cluster", "up", "--count", uri});
            expect_kept({"acquire", "x", "--ttl", uri});
            expect_kept({"run", "x", "--", uri});
        }
    }
}

TEST_F(CliSecrets, in_the_arguments_of_the_process) {
    for (std::string uri : {"redis://u:hunter2@h", "redis://:x,hunter2@h", "redis://:hunter2,x@h",
                            "redis://:hunter2://x@h",
                            "--nodes=unix:///s,redis://:pass hunter2@h,redis://:hunter2@i"}) {
        std::string program = "quorumlock";
        char* argv[]{program.data(), uri.data()};
        hide_user_info(2, argv);
        EXPECT_EQ(uri.find(kSecret), uri.npos) << uri;
    }
}

}  // namespace
}  // namespace quorumlock::cli
