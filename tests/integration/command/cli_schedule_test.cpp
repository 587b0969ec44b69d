// Three machines run a schedule while jobs fail, are slow or are killed, and the servers restart
// one after the other. A file, not Redis, shows that each tick had exactly one successful run.
// A machine that stalls may run a job twice, as the guide says. The simulation has exact times.
#include <gtest/gtest.h>

#include <quorumlock/testing/conformance/support.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <map>
#include <memory>
#include <random>
#include <thread>

#include "tests/integration/support/cli_program.h"
#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

class Schedule {
  public:
    void run(int ticks) {
        run_long_periods("first");
        for (int tick = 0; tick < ticks; ++tick) run_tick(tick, tick + 1 < ticks);
        if (ready_) end_restart();
        run_long_periods("again");

        std::map<std::string, int> successes;
        std::ifstream file(log_);
        for (std::string line; std::getline(file, line);) ++successes[line];
        for (int tick = 0; tick < ticks; ++tick) {
            const std::string line = std::to_string(tick);
            EXPECT_GE(successes[line], 1) << "tick " << tick;
            EXPECT_LE(successes[line], 1 + excused_[line]) << "tick " << tick;
        }
        EXPECT_GE(successes["first"], 2);
        EXPECT_EQ(successes["again"], 0);
        EXPECT_GE(restarts_, std::max(ticks / 20, 1));
    }

  private:
    using Clock = std::chrono::steady_clock;
    using Ms = std::chrono::milliseconds;
    static constexpr Ms kPeriod{2000};
    static constexpr Ms kLatest{150};  ///< Well within a sixth of the period.
    static constexpr const char* kJob = R"(
        echo started >&2
        case $2 in
            fails) exit 3 ;;
            is-killed) kill -9 "$RUNNER"; exec sleep 60 ;;
            is-slow) sleep 1.8 ;;
        esac
        echo "$1" >>"$0")";

    /// The short quarantine lets many restarts fit in. It would leave a reply only 50 ms.
    std::vector<std::string> command(std::vector<std::string> args) const {
        args.insert(args.begin(), {"--nodes", joined(uris_of(servers_)), "--max-ttl", "1s",
                                   "--node-timeout", "400ms"});
        return cli_argv(args);
    }

    std::unique_ptr<Process> run_job(const std::string& job, std::vector<std::string> flags,
                                     const std::string& line, const std::string& fate) const {
        flags.insert(flags.begin(), {"run", job, "--wait", "15s"});
        flags.insert(flags.end(), {"--", "sh", "-c", kJob, log_, line, fate});
        std::vector<std::string> argv = command(flags);
        argv.insert(argv.begin(), {"sh", "-c", "RUNNER=$$ exec \"$@\"", "sh"});
        return std::make_unique<Process>(argv, cli_options());
    }

    void run_long_periods(const std::string& line) const {
        const auto succeeds = [&](const std::string& job, const std::vector<std::string>& flags) {
            return eventually([&] {
                return end_of(*run_job(job, flags, line, "succeeds")).how == "exit code 0";
            });
        };
        EXPECT_TRUE(succeeds("daily", {"--once-per", "24h"}));
        EXPECT_TRUE(succeeds("payment", {"--once-per", "24h", "--run-key", "7"}));
    }

    void run_tick(int tick, bool may_restart) {
        const std::vector<std::string> fates{"succeeds", "fails", "fails", "is-killed", "is-slow"};
        std::vector<std::string> drawn{"succeeds", fates[random_() % 5], fates[random_() % 5]};
        std::shuffle(drawn.begin(), drawn.end(), random_);
        std::this_thread::sleep_until(next_);
        const Clock::time_point start = Clock::now();
        std::vector<std::unique_ptr<Process>> machines;
        for (const std::string& fate : drawn) {
            // Some start at the same moment.
            std::this_thread::sleep_for(Ms(random_() % 2 * (random_() % (kLatest.count() / 3))));
            machines.push_back(run_job("tick", {"--once-per", "2s"}, std::to_string(tick), fate));
        }
        // A machine has been invoked when it says that it runs, skips or waits.
        int& excused = excused_[std::to_string(tick)];
        for (const auto& machine : machines) {
            EXPECT_TRUE(eventually([&] { return !machine->err().empty(); }));
            excused += Clock::now() - start > kPeriod * 4 / 5;  // The first run may count no more.
        }
        next_ = Clock::now() + kPeriod;
        if (ready_ && (!ready_->running() || tick % 20 == 0)) end_restart();
        if (!ready_ && may_restart) restart_next();
        bool done = false;
        for (std::size_t i = 0; i < machines.size(); ++i) {
            const CliEnd end = end_of(*machines[i]);
            const char* const own = drawn[i] == "fails" ? "exit code 3" : "signal 9";
            const bool is_hurt = drawn[i] == "fails" || drawn[i] == "is-killed";
            // A job that loses its lock is stopped, and another machine takes over.
            EXPECT_TRUE(end.how == "exit code 0" || end.how == "exit code 74" ||
                        (is_hurt && end.how == own))
                << "tick " << tick << ": " << end.how << ": " << end.err;
            excused += !is_hurt && end.how == "exit code 74";  // Perhaps after its work.
            done = done || end.how == "exit code 0";
        }
        if (!done && excused > 0 && !::testing::Test::HasFailure()) {
            // Every sound machine has lost its lock, so the tick is repeated.
            ASSERT_LT(excused, 10) << "tick " << tick;
            run_tick(tick, false);
        }
    }

    /// One step of the documented rolling restart.
    void restart_next() {
        restarted_ = servers_[static_cast<std::size_t>(restarts_++ % 3)].get();
        restarted_->restart();
        ready_ = std::make_unique<Process>(command({"nodes", "--wait-ready"}), cli_options());
    }

    void end_restart() {
        (void)ready_->wait(std::chrono::seconds(90));
        const CliEnd end = end_of(*ready_);
        EXPECT_EQ(end.how, "exit code 0") << end.err;
        EXPECT_EQ(restarted_->command({"EXISTS", "quorumlock:done:{daily}"}), "1");
        ready_.reset();
    }

    const TempDir dir_;
    const std::string log_ = dir_.file("successes");
    std::vector<std::unique_ptr<RedisServer>> servers_ = start_servers(3);
    std::mt19937 random_{41};
    Clock::time_point next_{};
    std::unique_ptr<Process> ready_;
    RedisServer* restarted_ = nullptr;
    std::map<std::string, int>
        excused_;  ///< For each tick, the further runs that a stall explains.
    int restarts_ = 0;
};

TEST(CliSchedule, five_ticks_run_once_each) { Schedule().run(5); }
TEST(FullCliSchedule, two_hundred_ticks_run_once_each) { Schedule().run(200); }

}  // namespace
}  // namespace quorumlock::testing
