// The model of rules F1 to F4, F7 and F9 (fence_rules.h): nodes with counters, clients that ask for
// a fence, and a network that loses, delays and reorders messages.
//
// What is left out, and why that hides no fault:
// - A message that is never delivered is a lost one, and a client that does nothing more has given
//   up. Neither is a step. An undo removes a lock, which can happen at any time anyway.
// - A request that changes nothing (a refused ACQUIRE or RAISE) is not delivered. It could as well
//   be lost, and no client does more because of its reply.
// - An attempt begins when the first node grants it. If it began earlier, less would be required of
//   it.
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

namespace quorumlock::model {

class FenceWorld {
  public:
    using Number = std::uint8_t;      // a counter or a fence, below 16
    using NumberSet = std::uint16_t;  // bit n stands for the number n

    explicit FenceWorld(const FenceRules& rules);

    static constexpr bool kMayStopAnywhere = true;

  private:
    /// The messages between one client and one node, and what the client knows of the node.
    struct Cell {
        NumberSet granted;  // replies under way: granted(n)
        NumberSet raises;   // requests under way: RAISE(n)
        NumberSet raised;   // replies under way: raised(n)
        // The largest number that the client knows this node has reached; 0: not granted yet.
        Number reached;
        Number asked;  // the largest m of the RAISEs sent
        std::uint8_t times_granted;
        std::uint8_t unused;
    };
    struct Node {
        std::uint8_t token;  // of the lock; 0: no lock
        Number counter;      // 0: absent
        Number ever;         // its largest value so far; kept only if it may become absent again
        std::uint8_t unused;
        std::array<Cell, kMostAttempts> cells;
    };
    struct Attempt {
        Number fence;  // 0: none yet
        Number floor;  // the largest fence when the attempt began
        Number m;      // the m of the first quorum, if raise_asks_late
    };
    struct State {
        std::array<Node, kNodes> nodes;
        std::array<Attempt, kMostAttempts> attempts;
        std::uint8_t begun;  // bit a: attempt a has begun
        std::uint8_t over;   // bit a: attempt a reads no more replies
        std::uint8_t unused;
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
        acquire,             // a node grants it
        acquire_far_above,   // likewise, with a counter that starts above those of all nodes
        acquire_proposed,    // likewise, with the attempt's proposal
        start_without_lock,  // a refused attempt starts an absent counter
        hear_granted,
        raise,
        hear_raised,
        repair,
        lock_ends,
        data_is_lost,
        counter_is_lost,
        validity_ends,
    };
    struct What {
        Step step;
        std::size_t node;
        std::size_t attempt;
        Number number;
    };
    static Move pack(What what);
    static What unpack(Move move);

    static constexpr Number kHeardAll = 15;  // in `reached`: further replies have no effect

    bool may_be_absent_again() const {
        return rules_.loses_data || rules_.loses_counters || rules_.counters_end_with_locks;
    }
    unsigned times() const { return rules_.delivers_twice ? 2 : 1; }
    std::uint8_t token_of(std::size_t a) const;
    bool may_begin(std::size_t a) const;
    bool is_over(std::size_t a) const { return (now_.over >> a & 1U) != 0; }
    bool may_end(const Node& node) const;

    // Steps of a node (fence_node.cpp).
    bool can_raise(const Node& node, std::size_t a, Number m) const;
    bool may_take_proposal(const Node& node, std::size_t a) const;
    Number start_of(const Node& node, Step step) const;
    void acquire(Node& node, std::size_t a, Step step);
    void raise(Node& node, std::size_t a, Number m);
    void repair(Node& node, std::size_t a);
    void end_lock(Node& node);
    void set_counter(Node& node, Number to);

    // Steps of a client (fence_client.cpp).
    void begin(std::size_t a);
    void hear_granted(Node& node, std::size_t a, Number counter);
    void hear_raised(Node& node, std::size_t a, Number m);
    void decide(std::size_t a);
    void ask_to_raise(std::size_t a, Number m);
    void complete(std::size_t a, Number fence);
    void give_up(std::size_t a);

    // What can make no difference (fence_forget.cpp).
    bool counters_may_fall() const;
    bool may_own(const Node& node, std::size_t a) const;
    bool is_void(const Node& node, std::size_t a, Number m) const;
    void forget(Node& node, std::size_t a) const;

    void do_step(What what);
    void add_moves(std::vector<Move>& moves, std::size_t n, std::size_t a) const;

    const FenceRules rules_;
    std::string violation_;
    State now_{};
};

}  // namespace quorumlock::model
