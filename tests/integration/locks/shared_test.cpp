// Six processes read and write under the same lock, while one server is killed and another frozen.
// Each records in shared memory when it certainly held the lock. Rules C1 to C4.
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <random>
#include <thread>
#include <vector>

#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

constexpr auto kTurnTtl = 600ms;

/// The lock was held from `begin` to `end`, by the machine's clock.
struct Hold {
    Instant begin, end;
    std::uint64_t fence;
    bool reads;
};

struct Ledger {
    std::atomic<bool> over;
    std::atomic<std::size_t> count;
    std::array<Hold, 500'000> holds;
};

class SharedTest : public FiveRedis {
  protected:
    void SetUp() override {
        FiveRedis::SetUp();
        void* const memory = ::mmap(nullptr, sizeof(Ledger), PROT_READ | PROT_WRITE,
                                    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        ASSERT_NE(memory, MAP_FAILED);
        ledger_ = static_cast<Ledger*>(memory);  // An empty ledger is all zeros.
    }
    void TearDown() override { ::munmap(ledger_, sizeof(Ledger)); }

    void contend(std::chrono::seconds at_least) {
        std::vector<pid_t> children;
        for (unsigned i = 0; i < 6; ++i) {
            children.push_back(::fork());
            if (children.back() == 0) {
                ::alarm(180);
                ::_exit(read_and_write(i + 1));
            }
        }
        const Stopwatch watch;
        go_on();
        int turn = 0;
        do {
            RedisServer& killed = server(turn % kNodes);
            RedisServer& frozen = second_victim(turn % kNodes);
            killed.kill9();
            go_on();
            frozen.freeze();
            go_on();
            killed.restart();  // It comes back empty, and has forgotten who holds the lock.
            go_on();
            frozen.resume();
            go_on();
            std::this_thread::sleep_for(2 * kTurnTtl);  // Waits for the quarantine.
        } while (++turn, watch.elapsed() < at_least);
        ledger_->over = true;
        for (const pid_t child : children) {
            int status = -1;
            ::waitpid(child, &status, 0);
            EXPECT_EQ(status, 0);
        }
        judge();
    }

  private:
    static Instant now() {
        timespec t{};
        ::clock_gettime(CLOCK_BOOTTIME, &t);
        return Instant(std::chrono::seconds(t.tv_sec) + Nanos(t.tv_nsec));
    }

    int read_and_write(unsigned seed) {
        ServiceOptions options;
        options.max_ttl = kTurnTtl;
        options.node_timeout =
            kTurnTtl / 4;  // The default for so short a TTL needs an idle machine.
        options.connect_timeout = 20s;
        LockService service = service_on(uris(), options);
        std::minstd_rand random(seed);
        while (!ledger_->over) {
            Hold hold{};
            hold.reads = random() % 4 != 0;
            auto lock =
                service
                    .acquire("r",
                             {.ttl = kTurnTtl, .wait = 1s, .renew = false, .shared = hold.reads})
                    .get();
            hold.begin = now();
            if (!lock) {
                const Errc why = lock.error().code();
                if (why == Errc::contended || why == Errc::no_quorum || why == Errc::timed_out ||
                    why == Errc::expired) {
                    continue;
                }
                std::fprintf(stderr, "%s\n", lock.error().to_string().c_str());
                return 1;
            }
            hold.fence = lock->fence();
            std::this_thread::sleep_for(std::chrono::microseconds(random() % 3000));
            if (random() % 8 == 0) (void)lock->extend(kTurnTtl).get();
            if (random() % 64 == 0) std::this_thread::sleep_for(kTurnTtl * (random() % 2 + 0.7));
            hold.end = now();
            if (!lock->held()) continue;  // Nobody knows when the lock ended.
            const std::size_t place = ledger_->count++;
            if (place >= ledger_->holds.size()) return 0;
            ledger_->holds[place] = hold;
        }
        return 0;
    }

    void go_on() {
        const std::size_t before = ledger_->count;
        EXPECT_TRUE(eventually([&] { return ledger_->count >= before + 30; }, 30s))
            << "no locks are granted any more";
    }

    void judge() {
        const std::size_t count = std::min(ledger_->count.load(), ledger_->holds.size());
        std::vector<Hold> holds(ledger_->holds.begin(),
                                ledger_->holds.begin() + static_cast<std::ptrdiff_t>(count));
        std::sort(holds.begin(), holds.end(),
                  [](const Hold& a, const Hold& b) { return a.begin < b.begin; });
        Instant read_until{}, written_until{};
        std::uint64_t read = 0, written = 0;
        int reads = 0, writes = 0, together = 0, clashes = 0, disorder = 0;
        for (const Hold& hold : holds) {
            clashes += hold.begin < written_until || (!hold.reads && hold.begin < read_until);
            disorder += hold.fence <= written || (!hold.reads && hold.fence <= read);
            together += hold.reads && hold.begin < read_until;
            ++(hold.reads ? reads : writes);
            Instant& until = hold.reads ? read_until : written_until;
            until = std::max(until, hold.end);
            std::uint64_t& fence = hold.reads ? read : written;
            fence = std::max(fence, hold.fence);
        }
        EXPECT_EQ(clashes, 0) << "somebody held the lock beside a writer";
        EXPECT_EQ(disorder, 0) << "a fencing number is too small";
        EXPECT_GT(together, 0) << "readers never shared the lock";
        EXPECT_GT(writes, 0);
        std::printf("%d reads, %d of them beside others, and %d writes\n", reads, together, writes);
    }

    Ledger* ledger_ = nullptr;
};

using FullShared = SharedTest;

}  // namespace

TEST_F(SharedTest, nobody_reads_or_writes_beside_a_writer) { contend(0s); }

// tools/test --full
TEST_F(FullShared, for_a_minute) { contend(60s); }

}  // namespace quorumlock::testing
