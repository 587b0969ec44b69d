// The queries of the dashboard and of the alert rules may use only metrics, labels and values that
// the library has.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <quorumlock/telemetry/prometheus.h>

#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <regex>
#include <set>
#include <sstream>
#include <string>
#include <vector>

namespace quorumlock {
namespace {

using nlohmann::json;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

/// The values of each label of a metric.
using Labels = std::map<std::string, std::set<std::string>>;

template <class Enum, class F>
void each(Enum first, Enum last, F&& f) {
    for (int i = static_cast<int>(first); i <= static_cast<int>(last); ++i) f(static_cast<Enum>(i));
}

/// A page on which everything that can be counted has been counted once.
std::string full_page() {
    PrometheusMetrics metrics({.group = [](std::string_view) { return std::string("g"); }});
    const auto end = [&](std::optional<Errc> error) {
        const auto with = [&](auto event) {
            event.error = error;
            return event;
        };
        AcquireEvent acquire;
        acquire.wait = Nanos{1};
        metrics.on_acquire(with(acquire));
        metrics.on_extend(with(ExtendEvent{}));
        metrics.on_release(with(ReleaseEvent{}));
        metrics.on_break(with(BreakEvent{}));
        metrics.on_execute(with(ExecuteEvent{}));
    };
    end(std::nullopt);
    each(Errc::contended, Errc::duplicate_node, end);
    ExtendEvent renewal;
    renewal.renewal = true;
    metrics.on_extend(renewal);
    ExecuteEvent execute;
    execute.ran = true;
    metrics.on_execute(execute);
    execute.held = true;
    metrics.on_execute(execute);
    each(HoldEnd::released, HoldEnd::closed, [&](HoldEnd how) {
        HoldEvent hold;
        hold.end = how;
        metrics.on_hold_end(hold);
    });
    metrics.on_election({});
    NodeAnswerEvent answer;
    answer.node = "n";
    each(NodeStep::acquire, NodeStep::release, [&](NodeStep step) {
        answer.step = step;
        each(NodeVote::granted, NodeVote::unknown, [&](NodeVote vote) {
            answer.vote = vote;
            metrics.on_node_answer(answer);
        });
    });
    return metrics.text();
}

std::vector<std::smatch> matches(const std::string& text, const char* pattern) {
    const std::regex regex(pattern);
    return {std::sregex_iterator(text.begin(), text.end(), regex), std::sregex_iterator()};
}

class Queries : public ::testing::Test {
  protected:
    Queries() {
        const std::string page = full_page();
        for (const std::smatch& line : matches(page, R"(\n(quorumlock_\w+)(\S*) )")) {
            Labels& labels = exported_[line[1]];
            const std::string pairs = line[2];
            for (const std::smatch& pair : matches(pairs, R"re((\w+)="([^"]*)")re")) {
                labels[pair[1]].insert(pair[2]);
            }
        }
    }

    /// The parts of a query or its legend that do not exist.
    std::vector<std::string> unknown_in(const std::string& query, const std::string& legend = "") {
        std::vector<std::string> unknown;
        std::set<std::string> known{"job", "instance", "namespace"};  // labels of targets
        for (const std::smatch& metric : matches(query, R"((quorumlock_\w+)(\{[^}]*\})?)")) {
            const auto found = exported_.find(metric[1]);
            if (found == exported_.end()) {
                unknown.push_back(metric[1]);
                continue;
            }
            for (const auto& [label, values] : found->second) known.insert(label);
            const std::string selector = metric[2];
            for (const std::smatch& one : matches(selector, R"re((\w+)\s*[=!]~?\s*"([^"]*)")re")) {
                std::istringstream values(one[2].str());
                for (std::string value; std::getline(values, value, '|');) {
                    const auto label = found->second.find(one[1]);
                    const bool there =
                        label != found->second.end() && label->second.contains(value);
                    if (!there && value[0] != '$')
                        unknown.push_back(std::string(one[1]) + "=" + value);
                }
            }
        }
        const std::string all = query + legend;
        for (const std::smatch& list :
             matches(all, R"((?:by|without) \(([^)]*)\)|\{\{(\w+)\}\})")) {
            const std::string names = list[1].str() + list[2].str();
            for (const std::smatch& name : matches(names, R"(\w+)")) {
                if (!known.contains(name[0])) unknown.push_back(name[0]);
            }
        }
        return unknown;
    }

    std::map<std::string, Labels> exported_;
};

TEST_F(Queries, of_the_dashboard) {
    std::ifstream file(QUORUMLOCK_PROJECT "/examples/prometheus/dashboard.json");
    const json dashboard = json::parse(file);
    std::size_t queries = 0;
    for (const json& panel : dashboard["panels"]) {
        EXPECT_NE(panel["description"], "") << panel["title"];
        EXPECT_TRUE(panel["fieldConfig"]["defaults"].contains("unit")) << panel["title"];
        for (const json& target : panel["targets"]) {
            ++queries;
            EXPECT_THAT(unknown_in(target["expr"], target["legendFormat"]), IsEmpty())
                << panel["title"];
        }
    }
    EXPECT_GE(queries, 7U);
    for (const json& variable : dashboard["templating"]["list"]) {
        if (variable["type"] != "query") continue;
        EXPECT_THAT(unknown_in(variable["query"]["query"]), IsEmpty()) << variable["name"];
    }
}

TEST_F(Queries, of_the_alert_rules) {
    std::ifstream file(QUORUMLOCK_PROJECT "/examples/prometheus/alerts.yml");
    std::size_t queries = 0;
    for (std::string line; std::getline(file, line);) {
        if (line.find("expr:") == line.npos) continue;
        ++queries;
        EXPECT_THAT(unknown_in(line), IsEmpty());
    }
    EXPECT_GE(queries, 10U);
}

TEST_F(Queries, that_ask_in_vain_are_found) {
    EXPECT_THAT(unknown_in("rate(quorumlock_acquire_total[5m])"),
                ElementsAre("quorumlock_acquire_total"));
    EXPECT_THAT(unknown_in("quorumlock_acquire_seconds"),
                ElementsAre("quorumlock_acquire_seconds"));
    EXPECT_THAT(unknown_in("quorumlock_holds_total{outcome=\"lost|gone\", node=\"$n\"}"),
                ElementsAre("outcome=gone"));
    EXPECT_THAT(unknown_in("sum by (server) (quorumlock_held)", "{{job}} {{node}}"),
                ElementsAre("server", "node"));
}

}  // namespace
}  // namespace quorumlock
