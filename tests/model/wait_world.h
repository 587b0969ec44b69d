// The model of rules A6, W4 and G1 (wait_rules.h): attempts that ask all nodes at once or one of
// them first, undos that follow their ACQUIREs, nodes that restart empty, and perfect clocks.
//
// What is left out, and why that hides no fault:
// - A message that is never delivered is a lost one. A request that changes nothing, and whose
//   reply (refused) lets no client do more, is not delivered. An undo reaches every node that is
//   up, because it is sent again if a connection breaks.
// - A round and its time begin when its first request is done, whether that goes to one node or to
//   all. A round that began earlier would be valid for less time.
// - A waiter whose first node is unresponsive asks another one. That is another attempt.
// - Fences are in fence_test.cpp.
// - Attempts are numbered in the order in which they begin, and nodes are interchangeable
//   (canonical()).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "tests/model/fence_rules.h"
#include "tests/model/seen.h"
#include "tests/model/timers.h"
#include "tests/model/wait_rules.h"

namespace quorumlock::model {

class WaitWorld {
  public:
    explicit WaitWorld(const WaitRules& rules);

    static constexpr bool kMayStopAnywhere = true;

  private:
    /// The messages between one client and one node.
    struct Cell {
        std::uint8_t asked;    // the ACQUIRE is done or lost, or will never be sent
        std::uint8_t granted;  // 1: the reply is under way; 2: the client has it
        std::uint8_t undo;     // a RELEASE is under way, after the ACQUIRE
    };
    struct Node {
        std::uint8_t token;  // of the key; 0: no lock
        Timer lease;
        Timer quarantine;
        std::array<Cell, kMostWaiters> cells;
    };
    enum class Phase : std::uint8_t { idle, at_first, acquiring, holding, over };
    struct Attempt {
        Phase phase;
        Timer validity;  // before it holds the lock: the validity if it succeeds
    };
    struct State {
        std::array<Node, kNodes> nodes;
        std::array<Attempt, kMostWaiters> attempts;
        std::uint8_t restarts;  // how many are left
    };

  public:
    // The interface for Search.
    std::span<std::byte> state() noexcept { return std::as_writable_bytes(std::span(&now_, 1)); }
    State canonical() const;
    std::vector<Move> moves() const;
    void make(Move move);
    std::string describe(Move move) const;
    const std::string& violation() const noexcept { return violation_; }

  private:
    enum class Step : std::uint8_t {
        // A node grants the lock to an attempt that asks all at once, or after its first node.
        acquire,
        ask_first,  // a node grants the lock, and the others are not asked yet
        hear_granted,
        undo,
        restart,
        time_passes,  // until the first timer ends
        give_up,      // or release
    };
    struct What {
        Step step;
        std::size_t node;
        std::size_t attempt;
    };
    static Move pack(What what);
    static What unpack(Move move);

    template <class F>
    void for_each_timer(F f);
    void start(Timer& timer);
    void stop(Timer& timer);

    static std::uint8_t token_of(std::size_t a) { return static_cast<std::uint8_t>(a + 1); }
    bool may_begin(std::size_t a) const;
    bool can_acquire(const Node& node, std::size_t a) const;

    // Steps of a node (wait_node.cpp).
    void grant(Node& node, std::size_t a);
    void acquire(Node& node, std::size_t a, Phase phase);
    void undo(Node& node, std::size_t a);
    void restart(Node& node);
    void free(Node& node);

    // Steps of a client (wait_client.cpp).
    void hear_granted(Node& node, std::size_t a);
    void hold(std::size_t a);
    void end(std::size_t a);

    // What can make no difference, and what must not happen (wait_world.cpp).
    void forget();
    bool is_cared_for(const Node& node) const;
    void look();

    void time_passes();
    void do_step(What what);
    void add_moves(std::vector<Move>& moves, std::size_t n, std::size_t a) const;
    bool does_a_timer_run() const;
    std::string first_to_end() const;

    const WaitRules rules_;
    std::string violation_;
    State now_{};
};

}  // namespace quorumlock::model
