// The scenarios that the tests of all languages share, run with the C++ and the C interface.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <thread>
#include <utility>

#include <quorumlock/testing/conformance/support.h>

#include "tests/integration/languages/scenario_player.h"
#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

using nlohmann::json;
using std::chrono::milliseconds;

class Scenario {
  public:
    explicit Scenario(const std::string& language)
        : language_(language), player_(language == "c" ? make_c_player() : make_cpp_player()) {}

    bool has(const std::string& feature) const { return player_->has(feature); }

    void play(const json& scenario_json) {
        servers_ = start_servers(3);
        for (const auto& server : servers_) uris_ += (uris_.empty() ? "" : ",") + server->uri();
        run({{"do", "open"}, {"options", scenario_json.value("options", json::object())}});
        for (const json& step : scenario_json["steps"]) {
            SCOPED_TRACE(step.dump());
            run(step);
        }
        for (const auto& server : servers_) server->resume();
    }

  private:
    void run(const json& step) {
        const std::string what = step["do"];
        for (const int server : step.value("servers", std::vector<int>{})) {
            run(what, step, *servers_[static_cast<std::size_t>(server)]);
        }
        if (step.contains("servers")) return;
        if (what == "sleep") return std::this_thread::sleep_for(milliseconds(step["ms"]));
        const json expected = step.value("expect_" + language_, step.value("expect", json("ok")));
        if (expected.is_null() || judges_itself(what, step)) return;
        EXPECT_EQ(outcome(what, step), expected);
        if (step.contains("argument") && language_ == "c") {
            EXPECT_EQ(player_->argument, step["argument"].get<std::string>());
        }
    }

    json ask(const char* what, json step) {
        step["do"] = what;
        return player_->play(step);
    }

    json outcome(const std::string& what, json step) {
        if (what == "open" && !step.contains("uris")) step["uris"] = uris_;
        if (what != "event" && what != "leads") return player_->play(step);
        json event = ask("event", step);
        if (event == "elected") {
            EXPECT_GT(player_->term, last_term_);
            last_term_ = player_->term;
        }
        if (what == "event") return event;
        return event == "elected" ? json("yes") : event == "none" ? json("no") : event;
    }

    /// Returns false for a step that only compares its outcome.
    bool judges_itself(const std::string& what, const json& step) {
        if (what == "fences") {
            const json fences = ask("fences", step);
            EXPECT_EQ(fences.size(), step["count"]);
            EXPECT_EQ(std::ranges::count(fences.get<std::vector<std::uint64_t>>(), 0U), 0);
        } else if (what == "grows") {
            std::uint64_t last = 0;
            for (const json& lock : step["locks"]) {
                const std::uint64_t fence = ask("fences", {{"lock", lock}})[0];
                EXPECT_GT(fence, last);
                last = fence;
            }
        } else if (what == "inspect") {
            const json& holder = step["holder"];
            EXPECT_EQ(ask("inspect", step)["holder"],
                      holder.is_null() ? json("") : ask("token_of", {{"lock", holder}}));
        } else if (what == "label") {
            EXPECT_EQ(ask("label", step), step["is"].is_null() ? json("") : step["is"]);
        } else if (what == "expires") {
            const json remaining = ask("inspect", step)["remaining"];
            EXPECT_GE(remaining, step["between"][0]);
            EXPECT_LE(remaining, step["between"][1]);
        } else if (what == "nodes") {
            EXPECT_TRUE(eventually([&] { return ask("nodes", step) == step["expect"]; }));
        } else if (what == "metric") {
            EXPECT_TRUE(eventually([&] { return ask("metric", step) >= step["least"]; }));
        } else {
            return false;
        }
        return true;
    }

    static void run(const std::string& what, const json& step, RedisServer& server) {
        if (what == "freeze") return server.freeze();
        if (what == "resume") return server.resume();
        if (what == "kill") return server.kill9();
        const std::string key = step.value("key", "");
        if (what == "password") {
            EXPECT_EQ(server.command({"CONFIG", "SET", "requirepass", step["value"]}), "OK");
        } else if (what == "set") {
            EXPECT_EQ(server.command({"SET", key, step["value"], "PX", step["ttl"].dump()}), "OK");
        } else {
            EXPECT_EQ(what, "delete");
            // An acquire returns when a majority has the key.
            EXPECT_TRUE(eventually([&] { return server.command({"DEL", key}) == "1"; }));
        }
    }

    const std::string language_;
    std::vector<std::unique_ptr<RedisServer>> servers_;
    std::string uris_;
    std::unique_ptr<ScenarioPlayer> player_;
    std::uint64_t last_term_ = 0;
};

class Scenarios : public ::testing::TestWithParam<const char*> {
  protected:
    /// Plays the scenarios that need this feature. Empty: those that need none.
    static void play_all(const char* list, const std::string& feature = "") {
        if (!Scenario(GetParam()).has(feature)) GTEST_SKIP() << GetParam() << " lacks " << feature;
        const json file = json::parse(std::ifstream(QUORUMLOCK_SCENARIOS));
        int played = 0;
        for (const json& scenario_json : file[list]) {
            SCOPED_TRACE(scenario_json["name"].get<std::string>());
            const std::string need = scenario_json.value("needs", json::array({""}))[0];
            EXPECT_THAT(need, ::testing::AnyOf("", "names", "mutex", "read_write_mutex", "lease",
                                               "failing_leader"))
                << "add a test for this feature";
            if (need != feature) continue;
            Scenario(GetParam()).play(scenario_json);
            ++played;
        }
        EXPECT_GT(played, 0) << "no scenario in " << list << " needs '" << feature << "'";
    }
};

TEST_P(Scenarios, all) { play_all("scenarios"); }
TEST_P(Scenarios, extended) { play_all("extended"); }
TEST_P(Scenarios, names) { play_all("extended", "names"); }
TEST_P(Scenarios, mutex) { play_all("extended", "mutex"); }
TEST_P(Scenarios, read_write_mutex) { play_all("extended", "read_write_mutex"); }
TEST_P(Scenarios, lease) { play_all("extended", "lease"); }
TEST_P(Scenarios, failing_leader) { play_all("extended", "failing_leader"); }

INSTANTIATE_TEST_SUITE_P(, Scenarios, ::testing::Values("cpp", "c"),
                         [](const auto& language) { return std::string(language.param); });

}  // namespace
}  // namespace quorumlock::testing
