// A service with workers under run and lead: crashes, reloads, shutdowns, checks and probes.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <memory>
#include <tuple>

#include "tests/integration/support/cli_program.h"
#include "tests/support/free_port.h"
#include "tests/support/http_client.h"
#include "tests/support/redis_server.h"
#include "tests/support/service_fixture.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;

class CliService : public ::testing::Test {
  protected:
    using Words = std::vector<std::string>;

    /// Prints each signal that it gets, and exits when the file "go" exists. Any signal kills its
    /// worker.
    std::string service() const {
        return "python3 " + dir_.write("service.py", R"(
import os, signal, subprocess, sys, time
for name in "HUP", "USR1", "USR2", "TERM", "INT", "WINCH":
    signal.signal(signal.Signals["SIG" + name], lambda *_, name=name: os.write(1, f"got {name}\n".encode()))
worker = subprocess.Popen(["sleep", "600"])
print("service", os.getpid(), "worker", worker.pid, flush=True)
while not os.path.exists(sys.path[0] + "/go"):
    time.sleep(0.02)
print("its worker", "lives" if worker.poll() is None else "died", flush=True)
worker.kill()
worker.wait()
)");
    }
    Words argv_of(const std::string& verb, Words words, const std::string& script) const {
        words.insert(words.begin(), {verb, "x", "--nodes", server_.uri()});
        words.insert(words.end(), {"--", "sh", "-c", script});
        return cli_argv(words);
    }
    std::unique_ptr<Process> start(const std::string& verb, Words flags,
                                   const std::string& script) const {
        std::filesystem::remove(dir_.file("go"));
        return std::make_unique<Process>(argv_of(verb, std::move(flags), script), cli_options());
    }
    /// Lets the service exit. Returns what it has printed after its first line.
    std::string finish(Process& process) const {
        (void)dir_.write("go", "");
        const std::string out = end_of(process).out;
        return out.substr(out.find('\n') + 1);
    }
    static bool says(Process& process, const std::string& text) {
        return eventually([&] { return process.err().find(text) != std::string::npos; });
    }
    static std::string page(std::uint16_t port, const std::string& path) {
        const HttpResult result = http_request(port, "GET", path);
        return std::to_string(result.status) + " " + result.body;
    }
    static bool shows(std::uint16_t port, const std::string& path, const std::string& text) {
        return eventually([&] { return page(port, path).find(text) != std::string::npos; });
    }
    void redis_cli(const std::string& commands) const {
        Process client({"redis-cli", "-u", server_.uri()}, {.input = commands});
        EXPECT_EQ(end_of(client).how, "exit code 0");
    }
    void lock_out() const { redis_cli("CONFIG SET requirepass new\nCLIENT KILL USER default\n"); }
    bool is_locked() { return server_.command({"EXISTS", "x"}) == "1"; }

    static constexpr const char* kIdle = "echo self $$; exec sleep 600";
    /// With a short default of --kill-after.
    static Words short_ttl(Words flags) {
        flags.insert(flags.end(), {"--ttl", "4s", "--node-timeout", "1s"});
        return flags;
    }
    /// This message comes after --kill-after.
    static constexpr const char* kStillWaits = "the lock stays held until these exit too";
    RedisServer server_;
    TempDir dir_;
};

TEST_F(CliService, what_a_failed_command_leaves_is_stopped) {
    for (const auto& [verb, failure, how] : {std::tuple{"lead", "kill -KILL $$", "exit code 137"},
                                             std::tuple{"run", "exit 3", "exit code 3"}}) {
        Words flags{"--kill-after", "100ms"};
        if (verb == std::string("run")) flags.insert(flags.end(), {"--linger", "1s"});
        auto one = start(verb, flags,
                         std::string("trap '' TERM; setsid sleep 600 & echo left $!; ") + failure);
        ASSERT_EQ(end_of(*one).how, how);
        EXPECT_THAT(one->err(), HasSubstr("the command has failed; stopping what it left: "));
        EXPECT_TRUE(is_gone(pid_from(*one, "left ")));
        EXPECT_FALSE(is_locked());
    }
}

TEST_F(CliService, a_failed_job_delivers_its_log_under_the_lock) {
    auto one = start("run", {"--kill-after", "10ms"}, service() + " & exit 3");
    ASSERT_TRUE(one->wait_for_out("\n") && says(*one, kStillWaits));
    EXPECT_TRUE(is_locked());
    EXPECT_EQ(finish(*one), "its worker lives\n");
    EXPECT_EQ(end_of(*one).how, "exit code 3");
}

using FullCliService = CliService;

TEST_F(FullCliService, a_failed_job_gets_a_minute) {
    auto one = start("run", {}, "sleep 600 & exit 3");
    EXPECT_FALSE(one->wait(std::chrono::seconds(59)));
    EXPECT_EQ(end_of(*one).how, "exit code 3");
}

TEST_F(CliService, a_reload_reaches_only_the_service) {
    const std::string it = service();
    (void)dir_.write("settings.sh", "PORT=1\n");
    Words scripts{"exec " + it, it + "; exit", it + " & wait", it + " | cat",
                  "exec bash " + dir_.write("start.sh", R"(# It doesn't trap HUP.
source "$(dirname "$0")/settings.sh"
trap 'sleep 1; echo "no HUP" >&2' EXIT
)" + it),
                  "exec bash -c 'trap : EXIT; " + it + " & wait'",
                  "exec timeout 600 sh -c '" + it + "; exit'",
                  "exec python3 -c 'import os; os.system(\"" + it + "\")'", "(" + it + " &) | cat",
                  // This script passes each signal on, so the service must not get it twice.
                  it + " & for s in HUP USR1 USR2; do trap \"kill -$s $!\" $s; done; "
                       "until wait; do :; done"};
    if (::geteuid() == 0) scripts.push_back("su -c '" + it + "'; exit");
    for (const std::string& script : scripts) {
        auto one = start(&script == &scripts[1] ? "lead" : "run", {}, script);
        ASSERT_TRUE(one->wait_for_out("\n"));
        for (const auto& [signal, name] :
             {std::pair{SIGHUP, "HUP"}, {SIGUSR1, "USR1"}, {SIGUSR2, "USR2"}}) {
            one->signal(signal);
            ASSERT_TRUE(one->wait_for_out(name)) << script;
        }
        EXPECT_EQ(finish(*one), "got HUP\ngot USR1\ngot USR2\nits worker lives\n") << script;
        EXPECT_EQ(end_of(*one).how, "exit code 0");
    }
}

TEST_F(CliService, a_reload_spares_the_step_of_a_script_that_traps_it) {
    const std::string step = service() + "; exit", trap = "trap 'echo trapped' ";
    const std::string library = dir_.write("traps.sh", trap + "SIGHUP usr1 USR2\n");
    int files = 0;
    const auto bash = [&](const std::string& text) {
        return "exec bash " + dir_.write(std::to_string(++files) + ".sh", text + "\n" + step);
    };
    const Words scripts{trap + "HUP USR1 USR2; " + step,
                        bash(trap + "HUP USR1 USR2").substr(5) + "; exit",
                        bash("trap : EXIT; trap '\necho trapped\n' 1 10 12"),
                        bash("trap : EXIT; for s in HUP USR1 USR2; do " + trap + "$s; done"),
                        bash("trap : EXIT; . " + library)};
    for (const std::string& script : scripts) {
        for (const auto& [verb, signal] :
             {std::pair{"run", SIGHUP}, {"lead", SIGUSR1}, {"run", SIGUSR2}}) {
            auto one = start(verb, {}, script);
            ASSERT_TRUE(one->wait_for_out("\n"));
            one->signal(signal);
            one->signal(SIGWINCH);  // The signals are passed on in the order of their numbers.
            ASSERT_TRUE(one->wait_for_out("WINCH"));
            EXPECT_EQ(finish(*one), "got WINCH\nits worker lives\ntrapped\n") << script;
        }
    }
}

TEST_F(CliService, a_reload_that_could_kill_a_step_is_reported_instead) {
    const std::string step = service() + "; exit";
    Words scripts{"trap '' HUP; " + step,
                  "exec bash -c 'trap : EXIT; . $MISSING/traps.sh; " + step + "'"};
    if (::geteuid() == 0) scripts.push_back("exec su -c '" + step + "'");
    for (const std::string& script : scripts) {
        auto one = start("run", {}, script);
        ASSERT_TRUE(one->wait_for_out("\n"));
        one->signal(SIGHUP);
        ASSERT_TRUE(says(*one, "the reload signal was not passed on")) << script;
        EXPECT_EQ(finish(*one), "its worker lives\n") << script;
    }
}

TEST_F(CliService, a_reload_reaches_a_service_that_waits_for_signals) {
    auto one = start("run", {}, "python3 " + dir_.write("waits.py", R"(
import signal
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP])
print("ready", flush=True)
print(signal.sigwait([signal.SIGHUP]).name)
)") + "; echo next");
    ASSERT_TRUE(one->wait_for_out("ready"));
    one->signal(SIGHUP);
    EXPECT_EQ(end_of(*one).out, "ready\nSIGHUP\nnext\n");
}

TEST_F(CliService, sighup_stops_a_job_that_does_not_handle_it) {
    auto one = start("run", {}, std::string("sh -c '") + kIdle + "'; exit");
    ASSERT_TRUE(one->wait_for_out("self "));
    one->signal(SIGHUP);
    EXPECT_EQ(end_of(*one).how, "exit code 129");
}

TEST_F(CliService, a_daemon_is_reloaded_and_stopped_in_place_of_its_command) {
    auto one = start("lead", {"--signal-to", "command"}, service() + " &");
    ASSERT_TRUE(one->wait_for_out("\n") && says(*one, kStillWaits));
    one->signal(SIGHUP);
    ASSERT_TRUE(one->wait_for_out("HUP"));
    one->signal(SIGTERM);
    ASSERT_TRUE(one->wait_for_out("TERM"));
    EXPECT_EQ(finish(*one), "got HUP\ngot TERM\nits worker lives\n");
}

TEST_F(CliService, signal_to_command_spares_the_workers) {
    for (const std::string& script :
         {"exec " + service(), "exec bash -c '" + service() + "; exit'"}) {
        for (const auto& [signal, got] :
             {std::pair{SIGTERM, "got TERM\n"}, {SIGINT, "got INT\n"}}) {
            auto one = start("lead", {"--signal-to", "command"}, script);
            ASSERT_TRUE(one->wait_for_out("\n"));
            one->signal(signal);
            ASSERT_TRUE(one->wait_for_out(got)) << script;
            EXPECT_EQ(finish(*one), std::string(got) + "its worker lives\n") << script;
        }
    }
}

TEST_F(CliService, a_shutdown_behind_scripts_gets_its_time_and_one_signal) {
    for (const std::string& script : {"sh -c '" + service() + "; echo next'; echo next",
                                      "exec bash -c 'trap : EXIT; " + service() + "; echo next'",
                                      "trap exit TERM; " + service() + " & wait"}) {
        for (const std::string to : {"all", "command"}) {
            auto one = start("lead", short_ttl({"--signal-to", to}), script);
            ASSERT_TRUE(one->wait_for_out("\n"));
            one->signal(SIGTERM);
            ASSERT_TRUE(one->wait_for_out("TERM") && says(*one, kStillWaits)) << script;
            EXPECT_TRUE(is_locked());
            EXPECT_EQ(finish(*one),
                      to == "all" ? "got TERM\nits worker died\n" : "got TERM\nits worker lives\n")
                << script;
            EXPECT_FALSE(is_locked());
        }
    }
}

TEST_F(CliService, kill_after_limits_what_outlives_the_command_in_a_shutdown) {
    for (const char* verb : {"run", "lead"}) {
        for (const std::string to : {"all", "command"}) {
            auto one =
                start(verb, {"--signal-to", to, "--kill-after", "300ms"}, service() + "; exit");
            ASSERT_TRUE(one->wait_for_out("\n"));
            one->signal(SIGTERM);
            ASSERT_EQ(end_of(*one).how, "exit code 143");
            EXPECT_THAT(one->err(), HasSubstr("takes longer than --kill-after; killing "));
            EXPECT_TRUE(is_gone(pid_from(*one, "service ")));
            EXPECT_FALSE(is_locked());
        }
    }
}

TEST_F(CliService, kill_after_does_not_limit_the_shutdown_of_the_command_itself) {
    auto one = start("run", {"--kill-after", "10ms"}, "exec " + service());
    ASSERT_TRUE(one->wait_for_out("\n"));
    one->signal(SIGTERM);
    EXPECT_FALSE(one->wait(std::chrono::milliseconds(500)));
    EXPECT_THAT(finish(*one), HasSubstr("got TERM\nits worker"));
}

TEST_F(CliService, a_shutdown_does_not_wait_for_what_ignores_it) {
    auto one = start("lead", short_ttl({}), "(trap '' TERM; echo ready; sleep 600) & wait");
    ASSERT_TRUE(one->wait_for_out("ready"));
    one->signal(SIGTERM);
    EXPECT_EQ(end_of(*one).how, "exit code 143");
}

TEST_F(CliService, a_loss_or_a_second_signal_cuts_a_shutdown_short) {
    for (const bool loss : {false, true}) {
        auto one = start("lead", short_ttl({"--signal-to", "command"}), service() + "; exit");
        ASSERT_TRUE(one->wait_for_out("\n"));
        one->signal(SIGTERM);
        ASSERT_TRUE(says(*one, kStillWaits));
        if (loss) (void)server_.command({"SET", "x", "another holder"});
        if (!loss) one->signal(SIGTERM);
        EXPECT_EQ(end_of(*one).how, loss ? "exit code 74" : "exit code 143");
        EXPECT_TRUE(is_gone(pid_from(*one, "service ")) && is_gone(pid_from(*one, "worker ")));
    }
}

TEST_F(CliService, process_1_reaps_orphans_while_it_waits_and_while_it_leads) {
    if (Process({"unshare", "--pid", "--fork", "true"}).wait()->code != 0) {
        GTEST_SKIP() << "this user may not make a PID namespace";
    }
    for (const auto& [verb, flags] : {std::pair{"lead", Words{}}, {"run", Words{"--wait", "1h"}}}) {
        (void)server_.command({"SET", "x", "another holder", "EX", "600"});
        Words words{"unshare",
                    "--pid",
                    "--fork",
                    "--kill-child",
                    "sh",
                    "-c",
                    "for name in early late; do (read -r pid rest </proc/self/stat; "
                    "echo $name $pid; exec sleep 600) & done; exec \"$@\"",
                    "sh"};
        for (const std::string& word : argv_of(verb, flags, kIdle)) words.push_back(word);
        Process one(words, cli_options());
        const auto reaps = [&](const char* name) {
            const pid_t pid = pid_from(one, name);
            return pid > 0 && ::kill(pid, SIGKILL) == 0 &&
                   eventually([pid] { return ::kill(pid, 0) != 0; });
        };
        ASSERT_TRUE(says(one, "waiting"));
        EXPECT_TRUE(reaps("early ")) << verb;
        (void)server_.command({"DEL", "x"});
        ASSERT_TRUE(one.wait_for_out("self "));
        EXPECT_TRUE(reaps("late ")) << verb;
    }
}

TEST_F(CliService, a_leader_resigns_after_three_failed_checks_in_a_row) {
    const std::string log = dir_.file("log");
    // Only the third check passes.
    const std::string check =
        "echo output; echo checks $QUORUMLOCK_PID $QUORUMLOCK_RESOURCE >&2; echo >>" + log +
        "; [ $(wc -l <" + log + ") = 3 ]";
    auto one =
        start("lead",
              {"--check", "until [ -e " + dir_.file("go") + " ]; do sleep 0.02; done; " + check,
               "--check-interval", "10ms", "--check-timeout", "1m"},
              kIdle);
    const pid_t self = pid_from(*one, "self ");
    auto standby = start("lead", {}, kIdle);
    EXPECT_EQ(finish(*one), "");
    ASSERT_EQ(end_of(*one).how, "exit code 74");
    EXPECT_EQ(std::filesystem::file_size(log), 6U);
    EXPECT_THAT(one->err(), HasSubstr("checks " + std::to_string(self) + " x\n"));
    EXPECT_THAT(one->err(), HasSubstr("the check exited with 1: failure 3 of 3\n"));
    EXPECT_TRUE(is_gone(self));
    EXPECT_TRUE(standby->wait_for_out("self "));
}

TEST_F(CliService, a_check_may_redirect_as_in_bash) {
    const std::string log = dir_.file("log");
    auto one =
        start("lead", {"--check", "ls /missing &>>" + log, "--check-interval", "10ms"}, kIdle);
    EXPECT_EQ(end_of(*one).how, "exit code 74");
    EXPECT_GT(std::filesystem::file_size(log), 0U);
}

TEST_F(CliService, a_check_that_hangs_fails_and_is_killed) {
    auto one = start("lead",
                     {"--check", "setsid sleep 600 & echo hangs $! >&2; wait", "--check-interval",
                      "10ms", "--check-timeout", "1s"},
                     kIdle);
    const CliEnd end = end_of(*one);
    EXPECT_EQ(end.how, "exit code 74");
    EXPECT_THAT(end.err, HasSubstr("the check took longer than 1s"));
    ASSERT_THAT(end.err, HasSubstr("hangs "));
    EXPECT_TRUE(is_gone_within(std::stoi(end.err.substr(end.err.find("hangs ") + 6)),
                               std::chrono::seconds(10)));
}

TEST_F(CliService, failures_count_once_the_service_has_started) {
    const std::string log = dir_.file("log");
    auto one = start("lead",
                     {"--check", "echo >>" + log + "; [ $(wc -l <" + log + ") = 5 ]",
                      "--check-interval", "10ms", "--check-grace", "1h", "--check-failures", "2"},
                     kIdle);
    EXPECT_EQ(end_of(*one).how, "exit code 74");
    EXPECT_EQ(std::filesystem::file_size(log), 7U);
}

TEST_F(CliService, a_reload_gets_the_grace_of_a_start) {
    const std::string check =
        "cd " + dir_.path() +
        "; echo >>log; n=$(wc -l <log); "
        "if [ $n = 2 ]; then kill -HUP $PPID; sleep 600; fi; [ $n = 1 ] || [ $n = 6 ]";
    auto one = start("lead",
                     {"--check", "[ -e " + dir_.file("go") + " ] || exit; " + check,
                      "--check-interval", "10ms", "--check-grace", "1h", "--check-failures", "1"},
                     "trap '' HUP; touch " + dir_.file("go") + "; sleep 600");
    EXPECT_EQ(end_of(*one).how, "exit code 74");
    EXPECT_EQ(std::filesystem::file_size(dir_.file("log")), 7U);
}

TEST_F(CliService, checks_do_not_cut_a_shutdown_short) {
    const std::uint16_t port = free_port();
    auto one = start("lead",
                     short_ttl({"--check", "kill -0 $QUORUMLOCK_PID", "--check-interval", "10ms",
                                "--listen", std::to_string(port)}),
                     service() + "; exit");
    ASSERT_TRUE(one->wait_for_out("\n"));
    one->signal(SIGTERM);
    ASSERT_TRUE(says(*one, kStillWaits));
    EXPECT_EQ(page(port, "/leader"), "503 stopping\n");
    EXPECT_THAT(finish(*one), HasSubstr("its worker"));
}

TEST_F(CliService, probes_and_metrics_follow_the_role) {
    const std::uint16_t port = free_port();
    auto one = start("lead", {"--listen", std::to_string(port)}, kIdle);
    ASSERT_TRUE(one->wait_for_out("self "));
    EXPECT_EQ(page(port, "/leader"), "200 leader\n");
    EXPECT_EQ(page(port, "/health?any"), "200 leader\n");
    EXPECT_EQ(http_request(port, "OPTIONS", "/").status, 200);
    EXPECT_THAT(page(port, "/metrics"), HasSubstr("\nquorumlock_leader{name=\"x\"} 1\n"));

    (void)server_.command({"SET", "x", "another holder", "EX", "600"});
    EXPECT_TRUE(shows(port, "/health", "200 standby\n"));
    EXPECT_EQ(page(port, "/leader"), "503 standby\n");
    EXPECT_EQ(http_request(port, "OPTIONS", "/").status, 503);
    EXPECT_EQ(http_request(port, "OPTIONS", "/health").status, 200);
    EXPECT_THAT(page(port, "/metrics"), HasSubstr("\nquorumlock_leader{name=\"x\"} 0\n"));

    server_.freeze();
    EXPECT_TRUE(shows(port, "/health", "503 no quorum\n"));
    server_.resume();
    EXPECT_TRUE(shows(port, "/health", "200 standby\n"));
    (void)server_.command({"DEL", "x"});
    EXPECT_TRUE(shows(port, "/metrics", "\nquorumlock_lead_terms_total{name=\"x\"} 2\n"));
    EXPECT_THAT(page(port, "/metrics"), HasSubstr("quorumlock_holds_total{outcome=\"lost\"} 1\n"));
}

TEST_F(CliService, a_probe_does_not_wait_for_the_servers) {
    const std::uint16_t port = free_port();
    server_.freeze();
    // These limits are longer than that of a probe.
    auto one = start("lead",
                     {"--listen", std::to_string(port), "--connect-timeout", "1m", "--ttl", "1m",
                      "--node-timeout", "30s"},
                     kIdle);
    ASSERT_TRUE(shows(port, "/health", "503 no quorum\n")) << one->err();
    for (int i = 0; i < 15; ++i) {  // After a second, lead asks the servers why it waits.
        EXPECT_FALSE(one->wait(std::chrono::milliseconds(100)));
        ASSERT_EQ(page(port, "/health"), "503 no quorum\n");
    }
    server_.resume();
    EXPECT_TRUE(shows(port, "/health", "200 leader\n"));
}

TEST_F(CliService, silent_and_wrong_clients_keep_no_probe_out) {
    const std::uint16_t port = free_port();
    auto one = start("lead", {"--listen", "localhost:" + std::to_string(port)}, kIdle);
    ASSERT_TRUE(one->wait_for_out("self "));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    std::vector<int> silent(100);
    for (int& each : silent) {
        each = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        EXPECT_EQ(::connect(each, reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    }
    EXPECT_EQ(http_request(port, "GET", "/" + std::string(20'000, 'a')).status, 0);
    EXPECT_EQ(http_request(port, "DELETE", "/leader").status, 501);
    EXPECT_EQ(http_request(port, "GET", "/").status, 404);
    EXPECT_EQ(page(port, "/leader"), "200 leader\n");
    for (const int each : silent) ::close(each);
}

TEST_F(CliService, a_standby_reports_a_revoked_password) {
    (void)server_.command({"SET", "x", "another holder", "EX", "600"});
    const std::uint16_t port = free_port();
    auto one = start("lead", {"--listen", std::to_string(port)}, kIdle);
    ASSERT_TRUE(says(*one, "waiting to take over"));
    lock_out();
    EXPECT_TRUE(shows(port, "/health", "503 no quorum\n"));
    EXPECT_TRUE(says(*one, "the servers refuse this client")) << one->err();
}

TEST_F(CliService, a_long_ttl_lasts_until_max_hold) {
    auto one = start("run", {"--max-ttl", "2s", "--ttl", "1h", "--max-hold", "5s"}, kIdle);
    ASSERT_TRUE(one->wait_for_out("self "));
    EXPECT_GT(std::stoi(server_.command({"TTL", "x"})), 3000);
    EXPECT_THAT(end_of(*one).err, HasSubstr("your --max-hold of 5s is over"));
    EXPECT_FALSE(is_locked());
}

TEST_F(CliService, the_guard_trusts_a_long_ttl_only_for_max_ttl) {
    auto one = start("run", {"--max-ttl", "2s", "--ttl", "1h"}, kIdle);
    const pid_t self = pid_from(*one, "self ");
    ASSERT_GT(self, 0);
    one->signal(SIGSTOP);
    EXPECT_TRUE(is_gone_within(self, std::chrono::seconds(20)));
    one->signal(SIGCONT);
    EXPECT_EQ(end_of(*one).how, "exit code 74");
    EXPECT_FALSE(is_locked());
}

TEST_F(CliService, a_leader_with_a_long_ttl_stops_in_an_outage_and_leads_again_after_it) {
    auto one = start("lead", {"--max-ttl", "2s", "--ttl", "1h"}, kIdle);
    const pid_t self = pid_from(*one, "self ");
    ASSERT_GT(self, 0);
    lock_out();
    ASSERT_TRUE(says(*one, "waiting for the servers")) << one->err();
    EXPECT_TRUE(is_gone(self));
    redis_cli("AUTH new\nCONFIG SET requirepass ''\n");
    EXPECT_TRUE(one->wait_for_out("\nself ")) << one->err();
}

TEST_F(CliService, wrong_options_get_one_line) {
    for (const auto& [flags, text] :
         {std::pair{Words{"--listen", server_.label()}, "in use"},
          {Words{"--listen", "70000"}, "--listen: 70000: write PORT"},
          {Words{"--listen", "localhost"}, "--listen: localhost: write PORT"},
          {Words{"--signal-to", "main"}, "main is not one of all, command"},
          {Words{"--check-interval", "1s"}, "--check-interval requires --check"},
          {Words{"--ttl", "1h", "--kill-after", "31s"}, "half of --max-ttl"},
          {Words{"--linger", "25h"}, "--linger"},
          {Words{"--linger", "1s", "--background", "wait"}, "--linger"},
          {Words{"--check", ""}, "no value"},
          {Words{"--check", "true", "--check-timeout", "0"}, "--check-timeout"}}) {
        const CliEnd end = end_of(*start("lead", flags, "true"));
        EXPECT_EQ(end.how, "exit code 64") << text;
        EXPECT_THAT(end.err, HasSubstr(text));
        EXPECT_EQ(end.lines_of_err(), 1U) << end.err;
    }
}

}  // namespace
}  // namespace quorumlock::testing
