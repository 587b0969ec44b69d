// A process is paused between clock reads, but the reads themselves draw no random number.
#include <gtest/gtest.h>

#include <vector>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {
namespace {

struct Preempted {
    explicit Preempted(int extra_reads) {
        Plan plan = Drill::draw_plan(1, 1, 1);
        plan.processes[0].traits.longest_theft = kMilli;
        Stage stage(plan, /*telling=*/false);
        SimProcess& process = *stage.processes[0];
        for (int event = 0; event < 3000; ++event) {
            process.lead([&] {
                Instant last = process.event_now();
                times.push_back(last);
                for (int i = 0; i < extra_reads; ++i) {
                    const Instant read = process.now();
                    pauses_before[i] += read > std::exchange(last, read);
                }
            });
        }
        next_draw = process.luck().next();
    }

    std::vector<Instant> times;
    int pauses_before[3] = {};
    std::uint64_t next_draw = 0;
};

TEST(Preemption, more_clock_reads_change_no_later_event) {
    const Preempted plain(0), reading(3);
    EXPECT_EQ(plain.times, reading.times);
    EXPECT_EQ(plain.next_draw, reading.next_draw);
}

TEST(Preemption, falls_between_any_two_reads_of_an_event) {
    const Preempted reading(3);
    for (const int pauses : reading.pauses_before) EXPECT_GT(pauses, 0);
}

}  // namespace
}  // namespace quorumlock::sim
