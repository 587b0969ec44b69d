// The least a client can do for one acquire+release cycle on N Redis nodes: raw sockets, epoll,
// one write per node per turn, one recv per readable node, no timers, no error recovery.
//
// An acquire is one script that takes the lock and stores the fencing token that the client
// proposes. A release is the cheapest conditional delete that the server has.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tools/cli/bench/names.h"
#include "tools/cli/bench/report.h"

namespace quorumlock::benchmarks {

struct FloorOptions {
    std::vector<std::string> nodes;  ///< host:port, redis://host:port or unix:///path
    int workers = 1;                 ///< Cycles in flight, each on a resource of its own.
    std::uint64_t cycles = 0;        ///< 0: as many as fit in `seconds`.
    double seconds = 2;
    std::uint64_t warmup = 500;  ///< Cycles before the counting starts.
    bool fence = true;           ///< If false, an acquire is a plain SET.
    bool reuse_names = false;    ///< Each worker keeps one name.
    /// One worker sleeps this long inside each lock and between locks, which does not count. Every
    /// tenth name is then a known one.
    int pause_ms = 0;
    /// The latency reported is that of this many successive cycles of one worker. That is how long
    /// a client waits at this position in a wait queue.
    int in_a_row = 1;
};

class FloorClient {
  public:
    explicit FloorClient(FloorOptions options);
    ~FloorClient();
    FloorClient(const FloorClient&) = delete;
    FloorClient& operator=(const FloorClient&) = delete;

    /// Connects to every node and loads the scripts. If that fails, it ends the program with one
    /// line.
    void connect();
    cli::BenchReport run();

  private:
    /// The cycle that a reply is for. An old `turn` marks a late reply to a step already decided.
    struct Expected {
        std::uint32_t worker = 0;
        std::uint32_t turn = 0;
    };
    enum class Release { script, delex, delifeq };
    struct Connection {
        int fd = -1;
        std::string out;
        std::string in;
        Release release = Release::script;
        std::vector<Expected> ring;  ///< A queue; its size is a power of two.
        std::size_t head = 0, tail = 0;
    };
    struct Worker {
        explicit Worker(cli::BenchNames its_names) : names(std::move(its_names)) {}

        cli::BenchNames names;
        std::string_view name;  ///< Of this cycle.
        std::array<char, 32> token{};
        std::uint32_t turn = 0;
        bool releasing = false;
        bool active = false;
        int yes = 0, answered = 0;
        std::vector<std::int64_t> started;  ///< Start times of its last `in_a_row` cycles, a ring.
        std::uint64_t begun = 0;
    };

    void start_cycle(std::uint32_t index, std::int64_t now);
    void pause(Worker& worker);
    void ask_all(std::uint32_t index);
    void encode_acquire(const Worker& worker);
    void encode_release(const Worker& worker, Release release);
    void on_reply(Connection& connection, bool yes);
    void step_done(std::uint32_t index, bool won);
    void cycle_done(std::uint32_t index, bool won);
    /// Sends the buffered requests and waits for replies, for at most `most_ms` (-1: for ever).
    /// Returns false if none came.
    bool turn(int most_ms);
    void receive(Connection& connection);
    void flush(Connection& connection);
    void begin_counting(std::int64_t now);

    FloorOptions options_;
    int epoll_ = -1;
    int quorum_ = 1;
    std::vector<Connection> connections_;
    std::vector<Worker> workers_;
    std::string acquire_sha_, release_sha_;
    std::string request_, counter_;  ///< Buffers for encoding.
    std::uint64_t random_ = 0;
    int active_ = 0;
    bool counting_ = false;
    std::uint64_t finished_ = 0, begun_ = 0;
    std::int64_t deadline_ = 0, counted_from_ = 0;
    double cpu_from_ = 0;
    cli::BenchReport report_;
};

}  // namespace quorumlock::benchmarks
