// The examples of the guides, one function a page. Run one with: guides waiting
#include <cstdint>
#include <iostream>
#include <latch>
#include <map>
#include <string>
#include <thread>

#include <quorumlock/election.h>
#include <quorumlock/handover.h>
#include <quorumlock/lock_service.h>

using namespace std::chrono_literals;

namespace {

using Locks = quorumlock::Result<quorumlock::LockService>;

// These stand for your own work.

void crawl(int account) { std::cout << "crawling with account " << account << '\n'; }
void read_prices() { std::cout << "reading the prices\n"; }
void move_money(int from, int to, int sum) {
    std::cout << "moving " << sum << " from " << from << " to " << to << '\n';
}
void write_video(std::uint64_t fence) { std::cout << "encoding with token " << fence << '\n'; }
int update_balance(int account, int balance, std::uint64_t fence) {
    std::cout << "account " << account << " has " << balance << " with token " << fence << '\n';
    return 1;
}
void forward_request(const std::string& address) {
    std::cout << "forwarding to " << address << '\n';
}
std::latch scheduled(1);
void schedule_next_job(std::uint64_t term) {
    if (!scheduled.try_wait()) {
        std::cout << "scheduling in term " << term << '\n';
        scheduled.count_down();
    }
    std::this_thread::sleep_for(10ms);
}
void wait_for_shutdown() { scheduled.wait(); }

int waiting(Locks& locks) {
    auto lock = locks->acquire("printer", {.ttl = 30s, .wait = 10s}).get();
    if (lock) {
        std::cout << "printing\n";
    } else if (lock.error().code() == quorumlock::Errc::contended) {
        std::cout << "somebody else is printing: try again later\n";
    } else {
        std::cerr << lock.error() << '\n';  // too few servers replied
        return 1;
    }
    return 0;
}

int quick_release(Locks& locks) {
    auto lock = locks->acquire("printer", {.wait = 10s}).get();
    if (!lock) {
        std::cerr << lock.error() << '\n';
        return 1;
    }
    std::cout << "printing\n";
    return 0;  // The destructor releases the lock in the background.
}

int leader(Locks& locks) {
    const auto lead = [](std::uint64_t term, const std::stop_token& stop) {
        while (!stop.stop_requested()) schedule_next_job(term);
    };
    const quorumlock::Election election(*locks, "scheduler", {.on_term = lead});
    wait_for_shutdown();  // then the destructor resigns
    return 0;
}

int semaphores(Locks& locks) {
    auto slot = locks->acquire_slot("crawler", 5, {.ttl = 30s, .wait = 1h}).get();
    if (!slot) {
        std::cerr << slot.error() << '\n';  // all five are taken
        return 1;
    }
    crawl(slot->slot());  // 0 to 4
    return 0;
}

int read_write(Locks& locks) {
    auto lock = locks->acquire("prices", {.wait = 1min, .shared = true}).get();
    if (!lock) {
        std::cerr << lock.error() << '\n';
        return 1;
    }
    read_prices();
    return 0;
}

int run_once(Locks& locks) {
    auto result = locks->once("nightly:stock", 24h, [] { std::cout << "writing the report\n"; });
    if (!result) {
        std::cerr << result.error() << '\n';
        return 1;
    }
    if (!result->ran) std::cout << "already done by " << result->run.by << '\n';
    return 0;
}

int several(Locks& locks) {
    auto both = locks->acquire_all({"account:7", "account:42"}, {.ttl = 30s, .wait = 5s}).get();
    if (!both) {
        std::cerr << both.error() << '\n';  // "account:42: another client has the lock; ..."
        return 1;
    }
    move_money(7, 42, 100);
    return 0;
}

int hand_over(Locks& locks) {
    // In the sender. Put `text` into your queue.
    auto lock = locks->acquire("video:7", {.ttl = 60s}).get();
    auto text = lock ? quorumlock::hand_over(*lock) : lock.error();
    if (!text) {
        std::cerr << text.error() << '\n';
        return 1;
    }

    // In the receiver:
    auto adopted = quorumlock::adopt(*locks, *text).get();
    if (!adopted) {
        std::cerr << adopted.error() << '\n';
        return 1;
    }
    write_video(adopted->fence());
    return 0;
}

int long_jobs(Locks& locks) {
    auto lock = locks->acquire("import", {.ttl = 30s}).get();
    if (!lock) {
        std::cerr << lock.error() << '\n';
        return 1;
    }

    for (int part = 1; part <= 10; ++part) {
        if (!lock->held()) {
            std::cerr << "the lock is lost: stop\n";
            return 1;
        }
        std::cout << "importing part " << part << '\n';
    }
    return 0;
}

int database_row(Locks& locks) {
    auto lock = locks->acquire("accounts:7", {.wait = 5s}).get();
    if (!lock) {
        std::cerr << lock.error() << '\n';
        return 1;
    }
    const int rows = update_balance(7, 100, lock->fence());  // the UPDATE above
    if (rows == 0) std::cerr << "refused: a later holder has written\n";
    return 0;
}

int labels(Locks& locks) {
    auto lock = locks->acquire("orders:42", {.label = "Ann"}).get();
    if (!lock) {
        std::cerr << lock.error() << '\n';
        return 1;
    }

    // In any process:
    auto seen = locks->inspect("orders:42").get();
    if (seen && !seen->label().empty()) std::cout << seen->label() << " is editing order 42\n";
    return 0;
}

int follower(Locks&) {
    quorumlock::ServiceOptions options;
    options.label = "http://10.0.0.7:8080";  // this instance's address
    auto locks = quorumlock::LockService::open({}, options);
    if (!locks) {
        std::cerr << locks.error() << '\n';
        return 1;
    }
    const quorumlock::Election election(*locks, "scheduler", {});

    // "" stands for nobody, so this waits until somebody leads.
    auto leader = quorumlock::observe_leader(*locks, "scheduler", "").get();
    if (leader) forward_request(leader->label());
    return leader ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
    const std::map<std::string, int (*)(Locks&)> pages{{"waiting", waiting},
                                                       {"leader", leader},
                                                       {"semaphores", semaphores},
                                                       {"read-write", read_write},
                                                       {"run-once", run_once},
                                                       {"several", several},
                                                       {"hand-over", hand_over},
                                                       {"long-jobs", long_jobs},
                                                       {"database-row", database_row},
                                                       {"quick-release", quick_release},
                                                       {"labels", labels},
                                                       {"follower", follower}};
    if (argc != 2 || !pages.contains(argv[1])) {
        std::cerr << "usage: guides PAGE\n";
        return 64;
    }
    auto locks = quorumlock::LockService::open();  // the servers in QUORUMLOCK_NODES
    if (!locks) {
        std::cerr << locks.error() << '\n';
        return 1;
    }
    return pages.at(argv[1])(locks);
}
