// The C++ snippets of docs/guides/other-libraries.md: a lock written with hiredis, and the code
// that replaces it or redlock-cpp. It checks that old and new code respect each other's locks.
#include <hiredis/hiredis.h>

#include <chrono>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <memory>
#include <random>
#include <string>

#include <quorumlock/lock_service.h>

using namespace std::chrono_literals;

namespace {

struct Free {
    void operator()(redisContext* redis) const { redisFree(redis); }
    void operator()(redisReply* reply) const { freeReplyObject(reply); }
};
using Reply = std::unique_ptr<redisReply, Free>;
using Locks = quorumlock::Result<quorumlock::LockService>;
using Work = std::function<void()>;

constexpr const char* kDeleteIfOwner =
    "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])";

template <class... Arguments>
Reply command(redisContext* redis, const char* format, Arguments... arguments) {
    return Reply(static_cast<redisReply*>(redisCommand(redis, format, arguments...)));
}

std::string random_token() {
    std::random_device random;
    return std::to_string(random()) + "-" + std::to_string(random());
}

int with_set_nx(redisContext* redis, const Work& write_order) {
    const std::string token = random_token();
    const Reply reply = command(redis, "SET orders:42 %s NX PX 30000", token.c_str());
    if (!reply || reply->type != REDIS_REPLY_STATUS) return 1;
    write_order();
    command(redis, "EVAL %s 1 orders:42 %s", kDeleteIfOwner, token.c_str());
    return 0;
}

int instead_of_set_nx(Locks& locks, const Work& write_order) {
    auto lock = locks->try_acquire("orders:42", {.ttl = 30s}).get();
    if (!lock) return 1;  // lock.error() says why
    write_order();
    if (!lock->release().get()) return 1;  // the lock was lost, or the servers are down
    return 0;
}

int instead_of_redlock_cpp(Locks& locks, const Work& write_order) {
    auto lock = locks->acquire("orders:42", {.ttl = 10s, .wait = 600ms}).get();
    if (!lock) return 1;
    write_order();
    if (!lock->release().get()) return 1;
    return 0;
}

}  // namespace

// QUORUMLOCK_DATA is the port of a Redis server on this machine.
int main() {
    const char* port = std::getenv("QUORUMLOCK_DATA");
    if (port == nullptr) {
        std::cerr << "set QUORUMLOCK_DATA to the port of a Redis server on this machine\n";
        return 1;
    }
    const std::unique_ptr<redisContext, Free> redis(redisConnect("127.0.0.1", std::atoi(port)));
    auto locks = quorumlock::LockService::open(std::string("redis://127.0.0.1:") + port);
    if (!locks || redis == nullptr || redis->err != 0) {
        std::cerr << "cannot connect to Redis on port " << port << '\n';
        return 1;
    }

    // Each version tries to lock in the middle of the other's work.
    int overlaps = 0;
    int failures = 0;
    const Work overlap = [&] { ++overlaps; };
    for (const auto ported : {instead_of_set_nx, instead_of_redlock_cpp}) {
        failures += ported(locks, [&] { with_set_nx(redis.get(), overlap); });
        failures += with_set_nx(redis.get(), [&] { ported(locks, overlap); });
    }
    std::cout << overlaps << " overlaps, " << failures << " failures\n";
    return overlaps == 0 && failures == 0 ? 0 : 1;
}
