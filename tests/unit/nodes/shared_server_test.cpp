// The scripts for readers must work on a real server like a memory node. Rules C1 to C3.
#include <gtest/gtest.h>

#include <random>
#include <string>
#include <thread>

#include <quorumlock/testing/node_probe.h>

#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {
using nodes::Step;
using namespace std::chrono_literals;

TEST(SharedServer, answers_as_a_memory_node_does) {
    const RedisServer server;
    NodeProbe real(server.uri()), memory("memory:");
    ASSERT_TRUE(real.settled());
    ASSERT_TRUE(memory.settled());
    constexpr Step kSteps[] = {Step::acquire, Step::acquire, Step::acquire,  Step::extend,
                               Step::release, Step::release, Step::release,  Step::repair,
                               Step::raise,   Step::inspect, Step::announce, Step::swap,
                               Step::swap};
    std::minstd_rand random(1);
    std::string log;
    for (int i = 0; i < 2000; ++i) {
        const Step step = kSteps[random() % std::size(kSteps)];
        if (step == Step::announce && random() % 8 != 0) continue;
        const char who = "abghijk"[random() % 7];  // two writers and five readers
        nodes::Ask ask{.step = step,
                       .resource = random() % 4 == 0 ? "{r}" : "r",
                       .ttl = 100s,
                       .counter = (std::int64_t{1} << 52) + i};
        if (step == Step::announce && random() % 4 != 0) ask.ttl = 0s;
        if (step == Step::swap)
            ask.former = NodeProbe::token("abghijk"[random() % (who > 'f' ? 7 : 2)]);
        log += " " + std::to_string(static_cast<int>(step)) + who;
        if (log.size() > 200) log.erase(0, 100);
        const auto expected = memory.ask(ask, who), answer = real.ask(ask, who);
        ASSERT_EQ(answer.vote, expected.vote) << i << ":" << log;
        // The lock ends within 100 ms. Each side uses its own clock.
        if (ask.ttl == 0s) std::this_thread::sleep_for(110ms);
        if (step != Step::inspect || answer.vote == NodeVote::absent) continue;
        // If there is only one reader, the server returns its token.
        ASSERT_EQ(answer.text[0] > 'f', expected.text[0] > 'f') << i << ":" << log;
    }
}

}  // namespace
}  // namespace quorumlock::testing
