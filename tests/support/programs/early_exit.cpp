// early_exit COUNT HOW FIRST URI...: a program ends while its service is open, COUNT times over.
// Prints what went wrong in each run that did not end with exit code 0, and ends with their number.
//
// HOW: opened      main returns as soon as the service is open
//      held        main returns while a global lock is held
//      another     another thread calls exit() while main takes locks
//      acquiring   main returns while other threads take locks of a static service
//      block       a block prints "held", and ends when its server is gone; main then closes the
//                  logger of two services, and prints "ended"
//      limited     the same with a drain_timeout
//      locked      the same, but atexit() blocks, as it does on Windows and musl during an exit
//      dropped     the same with a plain Lock and a local service
// FIRST: which side uses OpenSSL first, "library" or "host"
#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <cxxabi.h>
#include <netdb.h>
#include <openssl/ssl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <quorumlock/lock_service.h>
#include <quorumlock/observer.h>

/// In place of the C library's: a resolver that never answers.
extern "C" int getaddrinfo(const char*, const char*, const addrinfo*, addrinfo**) {
    for (;;) pause();
}

static std::atomic<bool> atexit_blocks = false;

/// In place of the C library's, so that it can block.
extern "C" int atexit(void (*function)()) noexcept {
    while (atexit_blocks) pause();
    const auto call = [](void* its) { reinterpret_cast<void (*)()>(its)(); };
    return abi::__cxa_atexit(call, reinterpret_cast<void*>(function), nullptr);
}

namespace {

using namespace quorumlock;

/// Made before main, so destroyed after all that main registers for the exit.
std::optional<LockService> service;
std::optional<Lock> lock;

LockService open(const std::vector<std::string>& uris) {
    auto opened = LockService::open(uris);
    if (opened) return *std::move(opened);
    std::fprintf(stderr, "%s\n", opened.error().message().c_str());
    std::_Exit(2);
}

/// Would log a reconnect to an object that main has destroyed.
struct GlobalLogger final : Observer {
    static inline std::atomic<bool> is_destroyed = false;
    void on_gauges(const Gauges& gauges) override {
        is_connected = gauges.ready > 0;
        if (is_destroyed && is_connected) std::abort();
    }
    std::atomic<bool> is_connected = false;
};

struct LoggedService {
    explicit LoggedService(const std::vector<std::string>& uris,
                           Nanos drain_timeout = kDrainWhileServersReply)
        : locks(LockService::open(uris, {.drain_timeout = drain_timeout,
                                         .observer = logger,
                                         .outage_grace = std::chrono::seconds(15)})
                    .value()) {
        while (!logger->is_connected) usleep(1000);
    }
    void await_disconnect() const {
        while (logger->is_connected) usleep(1000);
    }
    std::shared_ptr<GlobalLogger> logger = std::make_shared<GlobalLogger>();
    LockService locks;
};

int end_main(bool has_worked) {
    GlobalLogger::is_destroyed = true;
    std::cout << "ended" << std::endl;
    return has_worked ? 0 : 1;
}

int end_block_in_outage(const std::string& how, const std::vector<std::string>& uris) {
    // The idle service gets the time to reconnect too.
    if (how == "block") std::atexit([] { usleep(300'000); });
    static auto* const idle = new LoggedService(uris);
    static auto* const used = new LoggedService(
        uris, how == "limited" ? std::chrono::seconds(20) : kDrainWhileServersReply);
    atexit_blocks = how == "locked";
    const auto ended = used->locks.with_lock("r", {}, [](Lock&) {
        std::cout << "held" << std::endl;
        used->await_disconnect();
        idle->await_disconnect();
    });
    return end_main(static_cast<bool>(ended));
}

int drop_in_outage(const std::vector<std::string>& uris) {
    LoggedService local(uris);
    const auto held = local.locks.acquire("r").get();
    std::cout << "held" << std::endl;
    local.await_disconnect();
    return end_main(static_cast<bool>(held));
}

/// What main does.
int run(const std::string& how, const std::vector<std::string>& uris) {
    if (how == "block" || how == "limited" || how == "locked")
        return end_block_in_outage(how, uris);
    if (how == "dropped") return drop_in_outage(uris);
    if (how == "another") {
        // Never destroyed: main goes on using it during the exit.
        auto* const used = new LockService(open(uris));
        std::thread([used] {
            (void)used->try_acquire("other").get();
            std::exit(0);
        }).detach();
        for (;;) (void)used->try_acquire("r").get();
    }
    if (how == "acquiring") {
        // Destroyed after the service, so the threads have time to call that.
        static const struct Slow {
            ~Slow() { usleep(2000); }
        } slow;
        static auto used = LockService::open(uris);
        std::thread([] {
            for (;;) (void)used->try_acquire("r").get();
        }).detach();
        std::thread([] {
            for (;;) (void)used.value_or_throw().acquire_slot("s", 2).get();
        }).detach();
        (void)used->try_acquire("other").get();
        return 0;
    }
    service.emplace(open(uris));
    if (how == "held") {
        if (auto taken = service->try_acquire("r").get()) lock.emplace(*std::move(taken));
    }
    return 0;
}

std::string text_of(int status) {
    return WIFSIGNALED(status) ? "signal " + std::to_string(WTERMSIG(status))
                               : "exit code " + std::to_string(WEXITSTATUS(status));
}

}  // namespace

int main(int argc, char** argv) {
    if (argc < 5) return 64;
    const std::vector<std::string> uris(argv + 4, argv + argc);
    int failed = 0;
    for (int i = std::atoi(argv[1]); i > 0; --i) {
        const pid_t child = fork();
        if (child == 0) {
            alarm(30);  // One that hangs is a failure, too.
            if (argv[3] == std::string("host")) OPENSSL_init_ssl(0, nullptr);
            return run(argv[2], uris);
        }
        int status = 0;
        if (waitpid(child, &status, 0) == child && status == 0) continue;
        std::fprintf(stderr, "%s\n", text_of(status).c_str());
        ++failed;
    }
    return failed;
}
