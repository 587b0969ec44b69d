// The results of `bench`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <chrono>
#include <fstream>
#include <iterator>
#include <thread>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/five_redis.h"
#include "tests/support/temp_dir.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class CliBench : public FiveRedis {
  protected:
    CliEnd contended(std::vector<std::string> more, const std::string& nodes) const {
        std::vector<std::string> args{"bench", "--contended", "--warmup", "5", "--nodes", nodes};
        args.insert(args.end(), more.begin(), more.end());
        return cli(args);
    }
    CliEnd contended(std::vector<std::string> more) const {
        return contended(std::move(more), joined(uris()));
    }
};

void expect_waits(const nlohmann::json& said) {
    EXPECT_EQ(said["clean"], true);
    EXPECT_EQ(said["errors"], 0);
    EXPECT_GT(said["throughput"], 0);
    EXPECT_GT(said["wait_p50_us"], 0);
    EXPECT_GE(said["wait_p99_us"], said["wait_p50_us"]);
    EXPECT_GE(said["wait_p999_us"], said["wait_p99_us"]);
    EXPECT_GE(said["wait_max_us"], said["wait_p999_us"]);
    EXPECT_LE(said["wait_p50_us"], said["p50_us"]) << "the grant comes before the release";
}

TEST_F(CliBench, one_process_reports_waits_and_commands) {
    const CliEnd end = contended({"--workers", "4", "--cycles", "40", "--json"});
    ASSERT_EQ(end.how, "exit code 0") << end.err;
    const auto said = end.json();
    expect_waits(said);
    EXPECT_EQ(said["mode"], "async contended");
    EXPECT_EQ(said["cycles"], 40);
    EXPECT_EQ(said["fair_share_min"], 1);
    // A handoff takes one command, and an acquire with a release two.
    EXPECT_GT(said["commands_per_node_per_acquisition"], 0.5);
    EXPECT_LT(said["commands_per_node_per_acquisition"], 4);
}

// On memory nodes, such a run is over sooner than a sleeping thread wakes up.
TEST_F(CliBench, a_very_short_run_still_times_the_servers) {
    for (int run = 0; run < 10; ++run) {
        const CliEnd end = contended({"--workers", "2", "--cycles", "5", "--json"}, "memory:");
        ASSERT_EQ(end.how, "exit code 0") << end.err;
        ASSERT_FALSE(end.json()["servers"][0]["slices"].empty());
    }
}

TEST_F(CliBench, processes_count_over_the_same_seconds) {
    const CliEnd end =
        contended({"--processes", "3", "--workers", "2", "--seconds", "1", "--json"});
    ASSERT_EQ(end.how, "exit code 0") << end.err;
    const auto said = end.json();
    expect_waits(said);
    EXPECT_EQ(said["mode"], "processes contended");
    EXPECT_EQ(said["seconds"], 1.0) << "not the longest of each process's own";
    EXPECT_GT(said["fair_share_min"], 0);
    EXPECT_LE(said["fair_share_min"], 1);
    EXPECT_GT(said["commands_per_node_per_acquisition"], 0.5);
}

TEST_F(CliBench, threads_report_the_same) {
    const CliEnd end = contended({"--threads", "3", "--cycles", "30", "--json"});
    ASSERT_EQ(end.how, "exit code 0") << end.err;
    expect_waits(end.json());
    EXPECT_EQ(end.json()["mode"], "threads contended");
}

TEST_F(CliBench, prints_lines_for_people) {
    const CliEnd end = contended({"--workers", "2", "--cycles", "20"});
    EXPECT_EQ(end.how, "exit code 0") << end.err;
    EXPECT_THAT(end.out, HasSubstr("\nwait for the lock:    p50 "));
    EXPECT_THAT(end.out,
                HasSubstr("\nfairness:             the process with the fewest locks got 1.00"));
    EXPECT_THAT(end.out, HasSubstr(" per node and acquisition\n"));
    EXPECT_THAT(cli({"bench", "--cycles", "20", "--json", "--nodes", joined(uris())}).out,
                Not(HasSubstr("wait_p50_us")));
}

TEST_F(CliBench, nodes_that_do_not_count_report_no_commands) {
    const CliEnd end = contended({"--workers", "2", "--cycles", "20", "--json"}, "memory:");
    ASSERT_EQ(end.how, "exit code 0") << end.err;
    EXPECT_EQ(end.json()["commands_per_node_per_acquisition"], 0);
}

// The majority does not wait for this server, so nothing else would show it.
TEST_F(CliBench, a_server_that_stalls_is_seen) {
    Process bench(
        cli_argv({"bench", "--seconds", "2", "--warmup", "0", "--json", "--nodes", joined(uris())}),
        cli_options());
    ASSERT_TRUE(eventually([&] { return server(3).dbsize() != "0"; }));
    server(3).freeze();
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
    server(3).resume();
    const CliEnd end = end_of(bench);
    ASSERT_EQ(end.how, "exit code 0") << end.err;
    const auto servers = end.json()["servers"];
    ASSERT_EQ(servers.size(), 5);
    EXPECT_EQ(servers[3]["node"], server(3).label());
    // A server's latency leaves out each pause of the client, and the sleep that preceded it.
    const double paused_us = 2e6 * end.json()["client_pauses"]["seconds"].get<double>();
    EXPECT_GT(servers[3]["max_us"].get<double>() + paused_us, 400'000);
    EXPECT_GT(servers[3]["slices"].size(), 3);
}

TEST_F(CliBench, results_are_files_that_can_be_compared) {
    const TempDir dir;
    const std::string old_run = dir.file("old.json");
    std::ofstream(old_run) << cli({"bench", "--seconds", "1.5", "--json", "--html",
                                   dir.file("report.html"), "--hdr", dir.file("log"), "--nodes",
                                   "redis://default:secret@" + joined(uris()).substr(8)})
                                  .out;
    const auto text_of_file = [&](const std::string& name) {
        std::ifstream file(dir.file(name));
        return std::string{std::istreambuf_iterator<char>(file), {}};
    };
    EXPECT_THAT(text_of_file("report.html"), HasSubstr(server(4).label()));
    EXPECT_THAT(text_of_file("log"), HasSubstr("\nTag=" + server(4).label() + ","));
    for (const char* name : {"old.json", "report.html", "log"}) {
        EXPECT_THAT(text_of_file(name), Not(HasSubstr("secret"))) << name;
    }

    const CliEnd same = cli({"bench", "compare", old_run, old_run});
    EXPECT_EQ(same.how, "exit code 0") << same.err;
    EXPECT_THAT(same.out, HasSubstr("within the noise"));
    EXPECT_EQ(cli({"bench", "compare", old_run, dir.file("log")}).how, "exit code 64");
    EXPECT_EQ(cli({"bench", "compare", old_run, dir.file("none")}).how, "exit code 64");
    const CliEnd unwritable = cli({"bench", "--html", dir.file("no/such"), "--nodes", "memory:"});
    EXPECT_EQ(unwritable.how, "exit code 64");
    EXPECT_THAT(unwritable.err, HasSubstr("--html: "));
}

TEST_F(CliBench, every_cycle_locks_a_new_name_unless_names_are_reused) {
    const auto new_counters = [&](std::vector<std::string> args) {
        const auto counters = [&] {
            int all = 0;
            for (int i = 0; i < kNodes; ++i) all += count(i, "quorumlock:fence:*");
            return all;
        };
        const int before = counters();
        args.insert(args.begin(),
                    {"bench", "--cycles", "20", "--warmup", "0", "--nodes", joined(uris())});
        EXPECT_EQ(cli(args).how, "exit code 0");
        return counters() - before;
    };
    constexpr int kOnAMajority = 60;
    EXPECT_GE(new_counters({}), kOnAMajority);
    EXPECT_GE(new_counters({"--workers", "2"}), kOnAMajority);
    EXPECT_GE(new_counters({"--rate", "1000"}), kOnAMajority);
    EXPECT_LE(new_counters({"--reuse-names"}), kNodes);
}

TEST_F(CliBench, the_default_workload_is_the_call_in_the_readme) {
    const auto said = cli({"bench", "--cycles", "5", "--json", "--nodes", "memory:"}).json();
    EXPECT_EQ(said["mode"], "threads");
    EXPECT_EQ(said["options"]["names"], "new");
    EXPECT_EQ(said["options"]["wait"], "5s");
    EXPECT_EQ(said["options"]["fence"], true);
}

TEST_F(CliBench, pauses_take_time_but_do_not_count_as_latency) {
    const auto said = cli({"bench", "--pause", "100ms", "--cycles", "3", "--warmup", "0", "--json",
                           "--nodes", "memory:"})
                          .json();
    EXPECT_GE(said["seconds"], 0.6);
    EXPECT_LT(said["p50_us"], 100'000);
    EXPECT_EQ(said["options"]["pause"], "100ms");
}

TEST_F(CliBench, with_pauses_every_tenth_name_is_a_known_one) {
    cli({"bench", "--pause", "1ms", "--cycles", "30", "--warmup", "0", "--nodes", uris()[0]});
    EXPECT_EQ(count(0, "quorumlock:fence:*"), 27 + 1);
}

TEST_F(CliBench, compare_warns_of_different_workloads) {
    const TempDir dir;
    const std::string old_run = dir.file("old.json"), new_run = dir.file("new.json");
    auto run = cli({"bench", "--seconds", "1", "--workers", "1", "--reuse-names", "--json",
                    "--nodes", "memory:"})
                   .json();
    std::ofstream(new_run) << run;
    run["options"].erase("names");  // As versions before 0.4.0 wrote it.
    run["options"].erase("pause");
    std::ofstream(old_run) << run;
    const auto same = cli({"bench", "compare", "--json", old_run, new_run}).json();
    EXPECT_EQ(same["same_workload"], true);
    EXPECT_EQ(same["notes"].size(), 0);

    std::ofstream(new_run) << cli({"bench", "--seconds", "1", "--json", "--nodes", "memory:"}).out;
    EXPECT_THAT(cli({"bench", "compare", old_run, new_run}).out,
                HasSubstr("different workloads; repeat NEW with the options of OLD, including "
                          "--reuse-names --workers 1\n"));
    EXPECT_EQ(cli({"bench", "compare", "--json", new_run, old_run}).json()["same_workload"], false);
}

TEST_F(CliBench, a_rising_rate_ends_where_latency_breaks) {
    const CliEnd end = cli({"bench", "--rate", "100..400", "--seconds", "0.3", "--warmup", "10",
                            "--max-p99", "1ns", "--nodes", joined(uris())});
    EXPECT_EQ(end.how, "exit code 0") << end.err;
    EXPECT_THAT(end.out, HasSubstr("latency breaks at 100 cycles a second: "));
    EXPECT_EQ(cli({"bench", "--rate", "400..100", "--nodes", "memory:"}).how, "exit code 64");
}

// With all 500 cycles of a warm-up this would take 50 s.
TEST_F(CliBench, a_warm_up_takes_no_longer_than_the_run) {
    const CliEnd end =
        cli({"bench", "--rate", "10", "--seconds", "0.2", "--json", "--nodes", joined(uris())});
    EXPECT_EQ(end.how, "exit code 0") << end.err;
    EXPECT_EQ(end.json()["cycles"], 2);
}

TEST_F(CliBench, says_that_the_disk_is_full) {
    for (const std::string file : {">/dev/full", "--html /dev/full >/dev/null"}) {
        Process process(
            {"sh", "-c", "exec \"$0\" bench --cycles 9 --json --nodes memory: " + file, cli_path()},
            cli_options());
        const CliEnd end = end_of(process);
        EXPECT_EQ(end.how, "exit code 73") << file;
        EXPECT_THAT(end.err, HasSubstr("cannot be written"));
    }
}

TEST_F(CliBench, two_runs_at_once_do_not_disturb_each_other) {
    const std::vector<std::string> args{"bench", "--workers", "8",       "--seconds",
                                        "0.5",   "--json",    "--nodes", joined(uris())};
    Process one(cli_argv(args), cli_options());
    Process other(cli_argv(args), cli_options());
    EXPECT_EQ(end_of(one).how, "exit code 0") << one.err();
    EXPECT_EQ(end_of(other).how, "exit code 0") << other.err();
}

TEST_F(CliBench, an_interrupted_run_gives_its_locks_back) {
    for (const std::vector<std::string>& mode : std::vector<std::vector<std::string>>{
             {"--workers", "8", "--hold", "300"},
             {"--threads", "4", "--hold", "300"},
             {"--rate", "10", "--hold", "300"},
             {"--hold", "300", "--renew"},
             {"--contended", "--processes", "2", "--workers", "2", "--hold", "300"}}) {
        std::vector<std::string> args{"bench", "--seconds", "600", "--nodes", joined(uris())};
        args.insert(args.end(), mode.begin(), mode.end());
        Process bench(cli_argv(args), cli_options());
        ASSERT_TRUE(eventually([&] { return count(0, "bench:*") >= 300; })) << bench.err();
        bench.signal(SIGTERM);
        const CliEnd end = end_of(bench);
        EXPECT_EQ(end.how, "exit code 143") << mode[0] << end.err;
        for (int i = 0; i < kNodes; ++i) {
            EXPECT_TRUE(eventually([&] { return count(i, "bench:*") == 0; })) << mode[0];
        }
    }
}

TEST_F(CliBench, it_does_not_begin_without_a_quorum) {
    for (int i = 0; i < 3; ++i) server(i).kill9();
    const CliEnd again = cli({"bench", "--json", "--nodes", joined(uris())});
    EXPECT_EQ(again.how, "exit code 69");
    EXPECT_EQ(again.json()["errors"], 1);
    EXPECT_THAT(again.err, HasSubstr(" of 5 nodes are ready"));
}

TEST_F(CliBench, a_run_without_a_quorum_ends_and_is_not_clean) {
    for (int i = 0; i < 3; ++i) server(i).kill9();
    const CliEnd end =
        contended({"--processes", "2", "--wait", "100ms", "--seconds", "0.2", "--json"});
    EXPECT_EQ(end.how, "exit code 69");
    EXPECT_EQ(end.json()["clean"], false);
    const std::string last = end.err.substr(end.err.rfind('{'));
    EXPECT_THAT(nlohmann::json::parse(last).value("message", ""), HasSubstr("not a clean run"));
}

// Otherwise the other process would wait for it for ever. It may die with the lock, hence the TTL.
TEST_F(CliBench, a_process_that_dies_ends_the_run_unclean) {
    Process bench(cli_argv({"bench", "--contended", "--processes", "2", "--warmup", "1000000000",
                            "--ttl", "3s", "--json", "--nodes", joined(uris())}),
                  cli_options());
    const std::string pid = std::to_string(bench.pid());
    std::vector<pid_t> children;
    ASSERT_TRUE(eventually([&] {
        std::ifstream file("/proc/" + pid + "/task/" + pid + "/children");
        children.assign(std::istream_iterator<pid_t>(file), {});
        return children.size() == 2;
    }));
    ::kill(children[0], SIGKILL);
    const CliEnd end = end_of(bench);
    EXPECT_EQ(end.how, "exit code 69") << end.err;
    EXPECT_EQ(end.json()["clean"], false) << end.out;
}

}  // namespace
}  // namespace quorumlock::testing
