// history_client FILE MAX_TTL_MS URI...: two threads take locks of all kinds until the process is
// killed. They write what they see to FILE, and judge nothing. checker/history.go has the format.
#include <fcntl.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <random>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include <quorumlock/lock_service.h>

namespace {

using namespace std::chrono_literals;
using namespace quorumlock;
using std::chrono::milliseconds;

constexpr int kSlots = 2;

Nanos now() {
    timespec time{};
    ::clock_gettime(CLOCK_BOOTTIME, &time);
    return std::chrono::seconds(time.tv_sec) + Nanos(time.tv_nsec);
}

class Worker {
  public:
    Worker(LockService& service, milliseconds max_ttl, int file, int thread)
        : service_(service), max_ttl_(max_ttl), file_(file), thread_(thread) {}

    [[noreturn]] void run() {
        for (;;) {
            take_one();
            std::this_thread::sleep_for(up_to(20ms));
        }
    }

  private:
    bool one_in(unsigned n) { return random_() % n == 0; }
    milliseconds up_to(milliseconds max) {
        return milliseconds(std::uniform_int_distribution<long>(0, max.count())(random_));
    }

    void take_one() {
        const std::string name = one_in(2) ? "read-write" : one_in(2) ? "semaphore" : "mutex";
        const AcquireOptions options{.ttl = max_ttl_ / 2 + up_to(max_ttl_),
                                     .wait = one_in(3) ? 0ms : up_to(300ms),
                                     .renew = one_in(2),
                                     .shared = name == "read-write" && one_in(2)};
        const Nanos call = now();
        auto lock = name == "semaphore" ? service_.acquire_slot(name, kSlots, options).get()
                                        : service_.acquire(name, options).get();
        if (!lock) return;
        record(options.shared ? "read" : "write", name, *lock, call, now());
        work(name, *lock);
        if (name == "read-write" && !options.shared && one_in(2)) {
            const Nanos began = now();
            if (lock->downgrade().get()) record("downgrade", name, *lock, began, now());
            work(name, *lock);
        }
        if (!one_in(4)) (void)lock->release().get();  // Otherwise the destructor releases it.
    }

    /// Some work outlasts the TTL, so that the lock is renewed, or expires while others wait.
    void work(const std::string& name, Lock& lock) {
        if (one_in(8)) (void)lock.extend(max_ttl_).get();
        const Nanos end = now() + up_to(one_in(64) ? 2 * max_ttl_ : 10ms);
        // The clock is read first, so that a pause cannot make a hold look longer than it was.
        for (Nanos time = now(); lock.held(); time = now()) {
            record("held", name, lock, time, time);
            if (time >= end) return;
            std::this_thread::sleep_for(3ms);
        }
    }

    /// Unbuffered, because the process may be killed at any time.
    void record(const char* kind, const std::string& name, const Lock& lock, Nanos call,
                Nanos returned) const {
        const bool is_slot = name == "semaphore";
        std::ostringstream line;
        line << thread_ << ' ' << kind << ' ' << name << ' ' << (is_slot ? lock.slot() : 0) << '/'
             << (is_slot ? kSlots : 1) << ' ' << lock.fence() << ' ' << call.count() << ' '
             << returned.count() << '\n';
        const std::string text = line.str();
        if (::write(file_, text.data(), text.size()) != std::ssize(text)) std::abort();
    }

    LockService& service_;
    const milliseconds max_ttl_;
    const int file_;
    const int thread_;
    std::mt19937 random_{std::random_device{}()};
};

}  // namespace

int main(int argc, char** argv) {
    if (argc < 4) return std::fputs("usage: history_client FILE MAX_TTL_MS URI...\n", stderr), 64;
    const int file = ::open(argv[1], O_WRONLY | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, 0644);
    if (file < 0) return std::perror(argv[1]), 1;
    const milliseconds max_ttl(std::stol(argv[2]));
    ServiceOptions options;
    options.max_ttl = max_ttl;
    options.node_timeout =
        max_ttl / 4;  // The default for such a TTL is too short on a busy machine.
    auto service = LockService::open(std::vector<std::string>(argv + 3, argv + argc), options);
    if (!service) return std::fprintf(stderr, "%s\n", service.error().to_string().c_str()), 1;
    const std::jthread second([&] { Worker(*service, max_ttl, file, /*thread=*/1).run(); });
    Worker(*service, max_ttl, file, /*thread=*/0).run();
}
