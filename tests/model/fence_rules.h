// The rules of fences, and the ways to break each of them that the model has to find. The rules:
//
// - F1: A granted ACQUIRE increments the node's counter and returns it. The fence is a number that
//   a quorum of the nodes has reached.
// - F2: RAISE(token, m) sets the counter to m only if the key holds the token and the counter
//   exists and is at most m. A client that needs the RAISE waits for the reply.
// - F3: An absent counter starts above every value that it ever had.
// - F4: After success, granted nodes below the fence are raised too. Counters outlive locks.
// - F7: A counter may start, or start again, at the attempt's proposal, if that is above every
// value
//   that it ever had.
// - F9: An attempt may start an absent counter at its proposal without getting the lock.
// - H1: A REPAIR does not change the counter.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace quorumlock::model {

constexpr std::size_t kNodes = 3;
constexpr std::size_t kQuorum = 2;
constexpr std::size_t kMostAttempts = 3;

struct FenceRules {
    enum class Raise : std::uint8_t { awaited, not_awaited, never };
    enum class Bound : std::uint8_t {
        counter_at_most_m,
        none,     ///< counter := m
        maximum,  ///< counter := max(counter, m), and the reply says that m was reached
    };
    enum class Start : std::uint8_t { above_all_ever_held, at_all_ever_held, at_one };
    enum class Repair : std::uint8_t {
        leaves_the_counter,
        sets_it,              ///< counter := m, if there is one
        raises_it,            ///< counter := max(counter, m), if there is one
        raises_or_starts_it,  ///< likewise, and also if there is none
    };

    std::uint8_t attempts = 2;
    /// At the start. 0: absent, and never had a value.
    std::array<std::uint8_t, kNodes> counters{};
    /// The number that each attempt proposes to all nodes. 0: none.
    std::array<std::uint8_t, kMostAttempts> proposals{};

    // What may happen, besides messages that are lost, delayed or reordered, and locks that end.
    bool delivers_twice = false;           ///< An ACQUIRE twice, others any number of times.
    bool loses_data = false;               ///< A node loses its lock and its counter.
    bool loses_counters = false;           ///< A node loses only its counter, as by eviction.
    bool starts_jump = true;               ///< A lost counter may start far above its last value.
    bool repairs = false;                  ///< Holders repair nodes, at any time.
    bool starts_without_lock = false;      ///< F9.
    bool counters_end_with_locks = false;  ///< F4 broken.

    /// A lock lasts until its attempt's validity has ended. After that the attempt gets no fence.
    bool perfect_clocks = false;
    /// Checks more than is promised: that fences grow in the order in which attempts get them.
    bool asks_order_of_completion = false;
    /// Forgets what can make no difference. Without this the search is slower, and finds the same.
    bool forgets = true;

    Raise raise = Raise::awaited;                  // F2
    Bound raise_bound = Bound::counter_at_most_m;  // F2
    bool raise_checks_token = true;                // F2
    bool raise_starts_counter = false;             // F2 broken: an absent counter is set to m
    /// `m` stays that of the first quorum. Later grants are raised to it too.
    bool raise_asks_late = false;
    /// Also asks nodes whose grant is not in yet. Their replies count.
    bool raise_asks_all = false;
    bool stragglers = true;                      // F4
    bool token_reused = false;                   ///< The second attempt has the token of the first.
    Start start = Start::above_all_ever_held;    // F3
    Repair repair = Repair::leaves_the_counter;  // H1
    bool checks_proposals = true;                // F7
};

}  // namespace quorumlock::model
