// Makes one call of docs/reference/failures.md.
//
//   one_call CALL NAME [starts]
//
// It prepares the call, prints "ready", and reads a line. Then it prints the call's result and
// seconds. With "starts", it opens its service only after that line.
#include <quorumlock/c.h>
#include <quorumlock/mutex.h>

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

Clock::time_point began;

void await_failure() {
    std::cout << "ready\n" << std::flush;
    std::cin.get();
    began = Clock::now();
}

ql_ticket* done(ql_ticket* ticket) {
    ql_wait(ticket, -1);
    return ticket;
}

ql_ticket* acquire(ql_service* locks, const char* name, int wait) {
    ql_acquire_options options{};
    options.size = sizeof options;
    options.wait = wait;
    return ql_acquire(locks, name, &options);
}

std::string try_after_deadline(const char* name, bool starts) try {
    if (starts) await_failure();
    static auto locks = quorumlock::LockService::open().value();
    static quorumlock::Mutex mutex(locks, name);
    if (!starts && locks.acquire(name, {.wait = 30s}).get().value().release().get())
        await_failure();
    return mutex.try_lock_until(began) ? "ok" : "contended";
} catch (const quorumlock::LockException& failure) {
    return quorumlock::errc_name(failure.error().code());
}

ql_ticket* without_lock(const std::string& call, ql_service* locks, const char* name) {
    const std::string token(32, 'b');
    if (call == "extend") return ql_extend_token(locks, name, token.c_str(), 30'000);
    if (call == "release") return ql_release_token(locks, name, token.c_str());
    if (call == "resign") return ql_resign(ql_elect(locks, name, std::string(name).size(), 0));
    return acquire(locks, name, call == "try" ? 0 : call == "wait for 1 s" ? 1000 : 6000);
}

ql_ticket* with_lock(const std::string& call, ql_service* locks, const std::string& name) {
    if (call == "resign") {
        ql_election* const election = ql_elect(locks, name.c_str(), name.size(), 0);
        while (ql_leads(election) == 0) std::this_thread::sleep_for(10ms);
        await_failure();
        return ql_resign(election);
    }
    ql_lock* const lock = ql_take_lock(done(acquire(locks, name.c_str(), 30'000)));
    await_failure();
    if (call == "extend") return ql_extend(lock, 30'000);
    if (call == "release") return ql_release(lock);
    if (call == "close while holding a lock") return ql_close_now(locks);
    if (!call.ends_with("a block")) return without_lock(call, locks, (name + ":next").c_str());
    ql_ticket* const ending = ql_end_block(lock);
    if (call.starts_with("cancelled")) ql_cancel(ending);
    if (call.ends_with("end of a block")) return ending;
    done(ending);
    if (call == "exit after a block") std::exit(0);
    began = Clock::now();
    return ql_close(locks);
}

std::string result_of(const std::string& call, const char* name, bool starts) {
    if (call == "deadline has passed") return try_after_deadline(name, starts);
    if (starts) await_failure();
    ql_service* const locks = ql_open(nullptr, nullptr, nullptr);
    ql_ticket* const ticket =
        starts ? without_lock(call, locks, name) : with_lock(call, locks, name);
    return ql_code_name(ql_result(done(ticket)));
}

}  // namespace

int main(int count, char** words) {
    const std::string result = result_of(words[1], words[2], count > 3);
    std::cout << result << ' ' << std::chrono::duration<double>(Clock::now() - began).count()
              << '\n'
              << std::flush;
    std::_Exit(0);
}
