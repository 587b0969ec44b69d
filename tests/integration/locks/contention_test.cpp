// Eight processes contend for locks on five servers. One server after the other, and sometimes all
// at once, is killed, restarted empty or frozen. Every fence must be unique and larger than those
// before it, and no two processes may hold a lock at once. Rules F1 to F4 and G1.
#include "tests/integration/support/contention.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

class ContentionTest : public FiveRedis {
  protected:
    explicit ContentionTest(const char* resources = "3") : contention_(600ms, resources) {}

    void contend(std::chrono::seconds at_least, int turns_at_least) {
        LockService watcher = service_on(uris(), contention_.options());
        contention_.start(8, uris());
        const Stopwatch watch;
        int turns = 0;
        while (turns < turns_at_least || watch.elapsed() < at_least) {
            ASSERT_NO_FATAL_FAILURE(turn(watcher, turns++));
        }
        std::printf("%d turns in %.1f s: ", turns,
                    static_cast<double>(watch.elapsed().count()) / 1000);
        contention_.expect_no_violation();
    }

    /// Waits for a quarantine between restarts.
    void turn(LockService& watcher, int number) {
        if (number % 5 == 2) {
            restart_all();
        } else {
            leave_three(server(number % kNodes), second_victim(number % kNodes));
        }
        for (const auto& each : servers_) {
            ASSERT_TRUE(eventually([&] { return info_of(watcher, each->label()).ready; }, 30s));
        }
        contention_.go_on();
    }
    void leave_three(RedisServer& killed, RedisServer& frozen) {
        killed.kill9();
        contention_.go_on();
        frozen.freeze();
        contention_.go_on();
        killed.restart();
        contention_.go_on();
        frozen.resume();
    }
    /// All servers forget all locks and counters while locks are held.
    void restart_all() {
        for (const auto& each : servers_) each->kill9();
        for (const auto& each : servers_) each->restart();
    }

    Contention contention_;
};

using FullContention = ContentionTest;

// A semaphore never has more holders than places. Clients get all names or none. There is only one
// leader.
struct PlacesContention : ContentionTest {
    PlacesContention() : ContentionTest("places:3") {}
};
struct NamesContention : ContentionTest {
    NamesContention() : ContentionTest("names:3") {}
};
struct LeadContention : ContentionTest {
    LeadContention() : ContentionTest("lead:1") {}
};
using FullPlacesContention = PlacesContention;
using FullNamesContention = NamesContention;
using FullLeadContention = LeadContention;

}  // namespace

TEST_F(ContentionTest, no_fence_twice_or_smaller_and_never_two_holders) { contend(0s, 3); }

TEST_F(PlacesContention, never_more_holders_than_places) { contend(0s, 1); }
TEST_F(NamesContention, all_or_none) { contend(0s, 1); }
TEST_F(LeadContention, one_leader) { contend(0s, 1); }

// tools/test --full
TEST_F(FullContention, for_a_minute) { contend(60s, 1); }
TEST_F(FullPlacesContention, for_a_minute) { contend(60s, 1); }
TEST_F(FullNamesContention, for_a_minute) { contend(60s, 1); }
TEST_F(FullLeadContention, for_a_minute) { contend(60s, 1); }

}  // namespace quorumlock::testing
