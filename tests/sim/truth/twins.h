// Runs the same commands on a real and on a simulated server, and reports the differences.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/truth/sides.h"
#include "tests/support/redis_server.h"
#include "tests/support/resp_client.h"

namespace quorumlock::sim::truth {

using Command = std::vector<std::string>;

/// A command of a connection. The word "<id N>" stands for the id of connection N. "Connection"
/// kOperator changes the state of both servers: see operators().
struct Step {
    int who;
    Command words;
};

inline constexpr int kOperator = 0;

/// The words that an operator's step may have.
std::vector<std::string> operators();

class Twins {
  public:
    /// Both servers are empty and without faults. The real one is reset, and the simulated one is
    /// new. Both use the current time.
    explicit Twins(const quorumlock::testing::RedisServer& real, const std::string& password = {});
    /// Undoes what operators have changed on the real server.
    ~Twins();
    Twins(const Twins&) = delete;
    Twins& operator=(const Twins&) = delete;

    /// Runs a step. Empty if both servers reply the same, and send the other connections the same.
    /// Otherwise the difference.
    std::string step(const Step& step);
    /// Likewise, compares the notifications since then, without a new command.
    std::string pushes();
    /// Whether the real server has ever sent a notification.
    bool pushed() const noexcept { return pushed_; }
    /// Likewise sends bytes in pieces, and compares the bytes that come back.
    std::string bytes(int who, const std::vector<std::string>& pieces);

    /// Sends a command only to the real server. For the simulated one, use `sim().state`.
    std::string configure(const Command& words) { return operator_.command(words); }
    /// Whether the real server is newer than the simulated Redis 7.0.
    bool is_newer() const noexcept { return is_newer_; }
    SimRedis& sim() noexcept { return sim_.redis; }
    /// A section of INFO of the simulated server.
    std::string info(const std::string& section) { return sim_.ask(kOperator, {"INFO", section}); }
    std::int64_t now_ms() const noexcept { return sim_.now / 1000; }
    /// Waits until a key with a short life has expired on the real server. Then lets the same time
    /// pass on the simulated one.
    void wait_until_gone(const std::string& key);
    /// Advances the simulated server to the real one's time, and a little more.
    void advance();
    /// Whether the real server deletes expired keys that nobody accesses. Off at first.
    void let_keys_expire(bool unasked);

  private:
    void operate(const std::string& what);
    void settle();
    std::string compare_pushes();
    std::string compare(const Step& step, std::string real, std::string sim);
    std::string compare_ends();
    Command filled_in(Side& side, const Command& words);

    quorumlock::testing::RespClient operator_;  // a single connection, because ports are limited
    RealSide real_side_;
    SimSide sim_;
    std::set<int> used_;
    bool is_newer_ = false;
    bool operated_ = false;
    bool pushed_ = false;
};

/// This machine's clock.
WallMicros wall_now();

/// A command as a person would write it in a test.
std::string readable(const Step& step);
/// Makes bytes printable.
std::string readable(const std::string& bytes);

}  // namespace quorumlock::sim::truth
