// The recipes of docs/operations/restarts.md, step by step, while eight processes contend for
// locks. No lock may be lost, no two processes may hold one at once, and fences must grow.
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <thread>

#include "tests/integration/support/contention.h"
#include "tests/integration/support/documented.h"
#include "tests/support/fault_proxy.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

namespace {

class Operations : public ::testing::Test {
  protected:
    // Long enough for a renewed lock on a machine that is busy with this test.
    explicit Operations(milliseconds max_ttl = 3s) : contention_(max_ttl) {}

    /// The output of `quorumlock nodes`, run as in the recipes.
    nlohmann::json nodes(const std::vector<std::string>& uris) const {
        return cli({"nodes", "--json", "--max-ttl", std::to_string(max_ttl().count()) + "ms",
                    "--restart-guard", "strict", "--nodes", joined(uris)})
            .json();
    }
    bool all_ready(const std::vector<std::string>& uris) const {
        return nodes(uris)["ready"] == uris.size();
    }
    std::string cause_of(const std::vector<std::string>& uris, const std::string& label) const {
        const nlohmann::json said = nodes(uris);
        for (const auto& node : said["nodes"]) {
            if (node["node"] == label) return node.value("cause", "");
        }
        return "not listed";
    }
    /// "Wait one guard": waits until the command shows that the quarantine is over.
    void wait_one_quarantine(const std::vector<std::string>& uris) const {
        const Stopwatch watch;
        ASSERT_TRUE(eventually(
            [&] {
                std::this_thread::sleep_for(100ms);
                return all_ready(uris);
            },
            60s));
        std::printf("waited %.1f s\n", static_cast<double>(watch.elapsed().count()) / 1000);
    }
    milliseconds max_ttl() const { return contention_.max_ttl(); }
    milliseconds quarantine_length() const { return max_ttl() + max_ttl() / 100 + 1002ms; }

    Contention contention_;
};

/// For tests in which no lock is renewed.
class OperationsInBrief : public Operations {
  protected:
    OperationsInBrief() : Operations(600ms) {}
};

/// The recipe waits for twice max_ttl and some 10 s before each server.
class OperationsByScript : public Operations {
  protected:
    OperationsByScript() : Operations(2s) {}
};

/// A lock that is renewed all the time.
class LongLock {
  public:
    LongLock(const std::vector<std::string>& uris, const Contention& contention)
        : service_(service_on(uris, contention.options())),
          lock_(service_.acquire("long", {.ttl = contention.max_ttl(), .wait = 20s, .renew = true})
                    .get()) {
        EXPECT_TRUE(is_ok(lock_));
    }
    bool held() const { return lock_ && lock_->held() && !lock_->lost().stop_requested(); }
    bool has_votes(int votes) const { return lock_->votes() == votes; }

  private:
    LockService service_;
    Result<Lock> lock_;
};

}  // namespace

// "A rolling restart", word for word. The test replaces "ssh" with a program that asks it to
// restart the server of that name.
TEST_F(OperationsByScript, a_rolling_restart_loses_no_lock) {
    const std::string recipe =
        documented_commands(QUORUMLOCK_PROJECT "/docs/operations/restarts.md", "--wait-ready");
    const auto servers = start_servers(3);
    const auto uris = uris_of(servers);
    LongLock lock(uris, contention_);
    contention_.start(8, uris);
    const TempDir dir;
    const auto program = [&](const std::string& name, const std::string& line) {
        const std::string path = dir.write(name, "#!/bin/sh\n" + line + "\n");
        ASSERT_EQ(::chmod(path.c_str(), 0700), 0);
    };
    const std::string asked = dir.file("asked");
    program("quorumlock", "exec '" + cli_path() + "' --max-ttl " +
                              std::to_string(max_ttl().count()) + "ms \"$@\"");
    program("ssh", "echo \"$@\" >" + asked + ".new; mv " + asked + ".new " + asked +
                       "; while [ -e " + asked + " ]; do sleep 0.05; done");
    Process shell({"sh", "-c", recipe},
                  cli_options({{"PATH", dir.path() + ":" + std::getenv("PATH")},
                               {"QUORUMLOCK_NODES", joined(uris)}}));
    for (std::size_t i = 0; i < servers.size(); ++i) {
        ASSERT_TRUE(eventually([&] { return ::access(asked.c_str(), F_OK) == 0; }, 60s))
            << shell.out() << shell.err();
        std::string words;
        std::getline(std::ifstream(asked), words);
        EXPECT_EQ(words, "redis" + std::to_string(i + 1) + " sudo systemctl restart redis");
        EXPECT_TRUE(lock.held());
        // After each renewal, the slowest server counts only once it has replied.
        EXPECT_TRUE(eventually([&] { return lock.has_votes(3); }, max_ttl()))
            << "the vote that the last restart cost it is back";
        servers[i]->restart();
        ASSERT_EQ(::unlink(asked.c_str()), 0);
        contention_.go_on();
    }
    EXPECT_EQ(end_of(shell).how, "exit code 0") << shell.err();
    EXPECT_TRUE(lock.held());
    contention_.expect_no_violation();
}

// "A server is replaced", with the same name: a port that leads first to the old server, then to
// the new one.
TEST_F(Operations, a_server_is_replaced_under_the_same_name) {
    auto servers = start_servers(5);
    FaultProxy name(servers[4]->port());
    auto uris = uris_of(servers);
    uris[4] = name.uri();
    LongLock lock(uris, contention_);
    contention_.start(8, uris);
    ASSERT_NO_FATAL_FAILURE(wait_one_quarantine(uris));
    const auto command = [&](std::vector<std::string> args) {
        args.insert(args.begin(), {"--nodes", joined(uris), "--node-timeout", "400ms", "--max-ttl",
                                   std::to_string(max_ttl().count()) + "ms"});
        Process process(cli_argv(args), cli_options());
        (void)process.wait(60s);
        EXPECT_EQ(end_of(process).how, "exit code 0") << process.err();
    };
    command({"run", "job", "--prefix", "a:", "--once-per", "1h", "--", "true"});
    servers[4]->stop();             // step 1
    const RedisServer fresh;        // step 2
    name.forward_to(fresh.port());  // step 3
    ASSERT_TRUE(eventually([&] {    // until the service has connected to it
        return cause_of(uris, name.label()).find("may have lost its locks") != std::string::npos;
    }));
    EXPECT_TRUE(eventually([&] { return lock.has_votes(4); })) << "it has no vote yet";
    command({"nodes", "--wait-ready"});  // step 4
    EXPECT_EQ(fresh.command({"EXISTS", "a:quorumlock:done:{a:job}"}), "1");
    EXPECT_TRUE(lock.held());
    EXPECT_TRUE(eventually([&] { return lock.has_votes(5); }));
    EXPECT_EQ(fresh.command({"EXISTS", "long"}), "1");
    contention_.go_on();
    contention_.expect_no_violation();
}

// "A server is added or removed". Together, these replace a server by one with another name.
TEST_F(OperationsInBrief, a_server_is_added_and_another_removed) {
    auto servers = start_servers(3);
    auto uris = uris_of(servers);
    contention_.start(8, uris);
    ASSERT_NO_FATAL_FAILURE(wait_one_quarantine(uris));
    const auto hand_over = [&] {
        contention_.start(4, uris);  // step 2, one after the other
        contention_.end(4);
        contention_.start(4, uris);
        contention_.end(4);
        std::this_thread::sleep_for(quarantine_length());  // step 3
    };
    servers.push_back(std::make_unique<RedisServer>());  // step 1
    uris = uris_of(servers);
    ASSERT_NO_FATAL_FAILURE(wait_one_quarantine({servers[3]->uri()}));
    hand_over();
    uris.erase(uris.begin());
    hand_over();
    servers[0]->kill9();
    contention_.go_on();
    contention_.expect_no_violation();
}

}  // namespace quorumlock::testing
