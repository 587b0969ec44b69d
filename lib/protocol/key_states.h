// What the callers of one service know about the key of a lock, or the keys of a semaphore's slots.
// All of it is a hint: only an attempt gets a key. Pure. Rules W1, W4, S3 and U7.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include <quorumlock/time.h>

#include "lib/base/node_set.h"

namespace quorumlock::protocol {

/// Why an attempt failed. If it ended at its first node, this is that node's answer.
struct Refusal {
    int key = 0;
    bool refused = false;    ///< Keys of other clients decided the attempt.
    bool no_quorum = false;  ///< Too few nodes answered.
    bool by_readers = false;
    NodeSet subscribed{};  ///< These nodes will report the next change of the key.
    NodeSet granted{};
    NodeSet taken{}, mute{};  ///< These nodes have another client's key, and these cannot vote.
    std::optional<Nanos> remaining{};  ///< Of the holder's lease.
};

/// The answers to a survey, or to a watch.
struct Sight {
    NodeSet answered{}, failed{}, subscribed{};
    std::span<const NodeSet> taken{};  ///< By key: the nodes that have it.
    std::optional<Nanos> remaining{};  ///< Until the first of the watched keys expires.
    int first_permits = 0;             ///< The most that one of the line's first waiters wants.
};

class KeyStates {
  public:
    /// In the order in which keys are chosen for an attempt.
    enum class State : std::uint8_t {
        free,      ///< A survey has shown that, or this service has just released it.
        shared,    ///< A reader of this service has just got it.
        woken,     ///< It has changed on a quorum of the nodes, or its waiter was called.
        disputed,  ///< Some nodes have it, and those that did not answer the survey decide.
        unknown,   ///< Nothing recent is known.
        left,      ///< This service has given it up, and leaves a gap.
        taken,     ///< Another client has it.
        held,      ///< This service has it.
        asked,     ///< An attempt is open.
    };
    struct Key {
        Instant due = Instant::max();  ///< Then `left` becomes `woken`, and the others `unknown`.
        NodeSet busy{};                ///< Nodes that had it, and have reported no change since.
        NodeSet notified{};            ///< Nodes that have reported one since they were asked.
        /// A minority that has had the key unchanged since `stuck_since`, and decides only because
        /// other nodes are mute (rule U7).
        NodeSet stuck{};
        Instant stuck_since{};
        std::uint32_t attempt = 0;  ///< The open one.
        State state = State::unknown;
        std::int8_t first = -1;     ///< The only node that was asked (rule W4).
        bool watched = false;       ///< Enough nodes will report its release.
        bool mine = false;          ///< A lease of this service has it, whatever its state.
        bool surveyed = false;      ///< The open survey or watch covers it.
        bool out_of_reach = false;  ///< `stuck` has lasted. The key may be free for other clients.
        bool by_readers = false;    ///< By the last refusal.
        bool operator==(const Key&) const = default;
    };
    struct Count {
        int free = 0;   ///< Or shared.
        int woken = 0;  ///< Or disputed.
        int unknown = 0, asked = 0;
        int unwatched = 0;  ///< Taken, and nobody will report the release.
        int out_of_reach = 0;
        Instant due = Instant::max();
        int promising() const noexcept { return free + woken + unknown; }
    };

    void begin(int nodes, int keys);
    int size() const noexcept { return static_cast<int>(keys_.size()); }
    int mine() const noexcept { return mine_; }
    bool has_free() const noexcept;
    const Key& operator[](int key) const noexcept { return keys_[static_cast<std::size_t>(key)]; }
    /// Applies what is due, and counts the keys from `floor` on.
    Count refresh(int floor, Instant now) noexcept;

    /// Returns the most promising key from `floor` on. Among equals it chooses at random, so that
    /// clients rarely collide.
    int choose(int floor, std::uint64_t random) const noexcept;
    /// `first`: the node that is asked before the others, or less than 0.
    void on_asked(int key, std::uint32_t attempt, int first = -1) noexcept;
    /// Adds this many of the most promising keys to the attempt.
    void add(int keys, int floor, std::uint32_t attempt) noexcept;
    void on_won(std::uint32_t attempt, bool shared, Instant now) noexcept;
    /// Returns true if the attempt has ended at its first node.
    bool on_refused(std::uint32_t attempt, const Refusal& why, Instant now,
                    std::uint64_t random) noexcept;
    /// The attempt is over. Those of its keys that have no result are unknown.
    void on_abandoned(std::uint32_t attempt) noexcept;

    /// A watch covers only the keys that were seen taken, because a server remembers a subscription
    /// to an absent key until somebody sets it.
    void on_surveying(bool watch) noexcept;
    /// `patient`: a taken key stays so unless a quorum lacks it.
    void on_surveyed(const Sight& sight, bool patient, Instant now, std::uint64_t random) noexcept;
    void on_notified(int key, NodeSet nodes, Instant now, std::uint64_t random) noexcept;
    /// A lease of this service has ended. `busy`: nodes that did not grant it. Returns false if an
    /// attempt for the key is open.
    bool on_given_up(int key, State state, NodeSet busy, Instant due) noexcept;

    /// Makes the key `woken`, unless an attempt is open.
    void wake(int key = 0) noexcept;
    /// Makes keys unknown, except those of open attempts and the slots of this service.
    void forget(bool only_unwatched = false) noexcept;
    /// The nodes will report no change that they have promised to report.
    void on_unsubscribed(bool during_watch) noexcept;
    bool operator==(const KeyStates&) const = default;

  private:
    Key& at(int key) noexcept { return keys_[static_cast<std::size_t>(key)]; }
    bool blocks_quorum(NodeSet nodes) const noexcept;
    Nanos until_expiry(std::optional<Nanos> remaining) const noexcept;
    void follow(Key& key, Instant now, std::uint64_t random) const noexcept;
    struct Look {
        NodeSet taken, lacking, mute;
    };
    void judge_reach(Key& key, const Look& look, Instant now, std::uint64_t random) const noexcept;

    int nodes_ = 0;
    int mine_ = 0;
    std::vector<Key> keys_;
};

/// More slots make a survey dearer, so the pauses between surveys are this many times longer.
constexpr int survey_weight(int keys) noexcept { return 1 + keys / 200; }

}  // namespace quorumlock::protocol
