// Compares the command table with COMMAND INFO.
#include <sstream>

#include "tests/sim/redis/command.h"
#include "tests/sim/truth/truth_fixture.h"

namespace quorumlock::sim::truth {
namespace {

struct Said {
    int arity = 0;
    unsigned flags = 0;
};

/// Reads COMMAND INFO as lines: the name, the arity, and then one flag in each line up to the first
/// number.
Said parsed(const std::string& info) {
    const std::pair<const char*, unsigned> known[] = {
        {"write", kWrite}, {"denyoom", kDenyOom}, {"noscript", kNoScript},    {"loading", kLoading},
        {"stale", kStale}, {"no_auth", kNoAuth},  {"allow_busy", kAllowBusy}, {"readonly", kReads}};
    std::istringstream lines(info);
    std::string line;
    Said said;
    std::getline(lines, line);
    std::getline(lines, line);
    said.arity = std::stoi(line);
    while (std::getline(lines, line) && line.find_first_of("0123456789@") == std::string::npos) {
        for (const auto& [name, flag] : known) {
            if (line == name) said.flags |= flag;
        }
    }
    return said;
}

using TruthTable = Truth;

TEST_F(TruthTable, every_command_takes_as_much_and_is_refused_as_the_real_one) {
    ASSERT_FALSE(command_table().empty());
    for (const CommandRow& row : command_table()) {
        const std::string info = twins.configure({"COMMAND", "INFO", std::string(row.name)});
        ASSERT_TRUE(info.starts_with(row.name)) << row.name << ": " << info;
        const Said said = parsed(info);
        EXPECT_EQ(row.arity, said.arity) << row.name;
        const bool grows = row.name == "subscribe" && twins.sim().state.subscribing_needs_memory;
        EXPECT_EQ(grows ? row.flags | kDenyOom : row.flags, said.flags) << row.name;
    }
}

}  // namespace
}  // namespace quorumlock::sim::truth
