// What the callers of one service know about the key of a lock, or the keys of a semaphore's slots.
// This only decides when to ask, and for which key. A wrong entry costs time but not safety,
// because only an attempt can get a key. No I/O. Rules W1, W4, S3 and U7.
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
    /// `taken`: the nodes that have another client's key. `mute`: those that failed or timed out.
    NodeSet taken{}, mute{};
    std::optional<Nanos> remaining{};  ///< Until the holder's key expires.
};

/// The nodes' answers to a survey, which reads all slots of a semaphore, or to a watch, which
/// subscribes to the taken ones.
struct SurveyResult {
    NodeSet answered{}, failed{}, subscribed{};
    std::span<const NodeSet> taken{};  ///< By key: the nodes that have it.
    std::optional<Nanos> remaining{};  ///< Until the first of the watched keys expires.
    int first_permits = 0;  ///< The most permits that a waiter at the front of the line wants.
};

class KeyStates {
  public:
    /// In the order in which keys are chosen for an attempt.
    enum class State : std::uint8_t {
        free,      ///< A survey has found it free, or this service has just released it.
        shared,    ///< A reader of this service has just got it.
        woken,     ///< It has changed on a quorum of the nodes, or its waiter was called.
        disputed,  ///< Some nodes have it, and those that did not answer the survey decide.
        unknown,   ///< Nothing recent is known.
        left,      ///< This service has released it, and leaves it free briefly for others.
        taken,     ///< Another client has it.
        held,      ///< This service has it.
        asked,     ///< An attempt is open.
    };
    struct Key {
        /// When the state expires: `left` then becomes `woken`, and any other state `unknown`.
        Instant due = Instant::max();
        NodeSet busy{};      ///< Nodes that had the key, and have reported no change since.
        NodeSet notified{};  ///< Nodes that have reported a change since they were asked.
        /// A minority that has had the key unchanged since `stuck_since`. It blocks our quorum only
        /// because we cannot reach other nodes (rule U7).
        NodeSet stuck{};
        Instant stuck_since{};
        std::uint32_t attempt = 0;  ///< The number of the open attempt, or 0.
        State state = State::unknown;
        std::int8_t first = -1;  ///< The node that was asked before the others (rule W4), or -1.
        bool watched = false;    ///< Enough nodes will report its release.
        bool mine = false;       ///< A lease of this service has it, whatever its state.
        bool surveyed = false;   ///< The open survey or watch covers it.
        /// `stuck` has lasted so long that the key may be free for clients that reach all nodes.
        bool out_of_reach = false;
        bool by_readers = false;  ///< The last refusal showed that readers have the key.
        bool operator==(const Key&) const = default;
    };
    struct Count {
        int free = 0;   ///< Includes `shared` keys.
        int woken = 0;  ///< Includes `disputed` keys.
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
    /// Expires the states that are due, and counts the keys from index `floor` on. The keys below
    /// it are left to earlier waiters: see Line::floor().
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
    /// `keeps_taken`: a key that was known to be taken stays so, unless a quorum lacks it.
    void on_surveyed(const SurveyResult& result, bool keeps_taken, Instant now,
                     std::uint64_t random) noexcept;
    void on_notified(int key, NodeSet nodes, Instant now, std::uint64_t random) noexcept;
    /// A lease of this service has ended. `busy`: nodes that did not grant it. Returns false if an
    /// attempt for the key is open.
    bool on_given_up(int key, State state, NodeSet busy, Instant due) noexcept;

    /// Makes the key `woken`, unless an attempt is open.
    void wake(int key = 0) noexcept;
    /// Makes keys unknown, except those of open attempts and the slots of this service.
    void forget(bool only_unwatched = false) noexcept;
    /// The subscriptions are lost, so the expected notifications will not come.
    void on_unsubscribed(bool during_watch) noexcept;
    bool operator==(const KeyStates&) const = default;

  private:
    Key& at(int key) noexcept { return keys_[static_cast<std::size_t>(key)]; }
    bool blocks_quorum(NodeSet nodes) const noexcept;
    Nanos until_expiry(std::optional<Nanos> remaining) const noexcept;
    void wake_or_recheck(Key& key, Instant now, std::uint64_t random) const noexcept;
    struct NodeReplies {
        NodeSet taken, lacking, mute;
    };
    void detect_cut_off(Key& key, const NodeReplies& replies, Instant now,
                        std::uint64_t random) const noexcept;

    int nodes_ = 0;
    int mine_ = 0;
    std::vector<Key> keys_;
};

/// A survey of more slots costs the server more, so the pauses between surveys grow by this factor.
constexpr int survey_weight(int keys) noexcept { return 1 + keys / 200; }

}  // namespace quorumlock::protocol
