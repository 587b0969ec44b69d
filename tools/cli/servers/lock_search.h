// Finds the locks on one Redis server, in steps that leave it time for its other clients.
//
// A counter may expire while its lock is held, so the first search looks at every key. Later
// searches find new locks by their fencing counters, for which the server filters the keys itself.
//
// Reading a key resets its idle time, which changes what a cache evicts. CLIENT NO-TOUCH prevents
// that. Without it, the search first rules out keys by their TTL and size, which touches nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/cli/servers/found_locks.h"
#include "tools/cli/servers/redis_questions.h"
#include "tools/cli/servers/set_reader.h"

namespace quorumlock::nodes {

/// The locks that may have this fencing counter: "{a}" shares that of "a". Empty if it is not a
/// counter.
std::vector<std::string> names_of_counter(std::string_view key);

inline constexpr std::size_t kKeyReplies = 3;
/// Asks for the value, the TTL and the counter of a lock.
void ask_for_key(RedisQuestions& questions, const LockSearchOptions& options,
                 const std::string& name);
/// Stores one of the replies to that. `index` is below kKeyReplies.
void take_key_reply(std::size_t index, const resp::Value& reply, Instant now, LockKey& key);

class LockSearch final : private QuestionEvents {
  public:
    class Events {
      public:
        /// There is nothing left to do, or the server has failed.
        virtual void on_search_idle() = 0;

      protected:
        ~Events() = default;
    };

    /// `node`: the index of the keys that it fills in. `options`, `found`, `env` and `events` must
    /// outlive this.
    LockSearch(NodeUri uri, std::size_t node, const LockSearchOptions& options, FoundLocks& found,
               env::Env& env, Events& events);

    void start() { questions_.start(); }
    /// Starts a search for names. Does nothing while one runs, or before it has rested for as long
    /// as the last one took.
    void find_names();
    /// Reads the keys of all names that any server has found. Does nothing while it is still
    /// reading.
    void read_keys();

    bool busy() const noexcept { return state_ == State::busy; }
    /// Whether it has searched the whole server at least once.
    bool searched() const noexcept { return searched_; }
    /// Why the server does not answer; none if it does.
    const Cause& cause() const noexcept { return cause_; }
    const std::string& label() const noexcept { return questions_.uri().label; }

  private:
    enum class State : std::uint8_t { busy, idle, failed };
    enum class Batch : std::uint8_t { handshake, scan, sieve, trial, keys, sets };

    /// A name that may be a lock.
    struct Candidate {
        std::string name;
        bool may_be_denied = false;  ///< The key may be one that this user need not read.
        bool ruled_out = false;
    };

    void on_connected() override;
    void on_answer(std::size_t index, const resp::Value& reply) override;
    void on_batch_answered() override;
    void on_failed(const Cause& cause) override;
    void on_rested();

    bool finding() const noexcept { return cursor_ || !untried_.empty(); }
    bool seeks_old_locks() const noexcept { return options_.old_locks && !searched_; }
    void wake();
    void next();
    void scan();
    void try_names();
    void sieve(std::size_t index, const resp::Value& reply);
    bool read_candidates();
    void ask_keys();
    void want_sets(const std::string& name, const LockKey& key);
    bool read_sets();
    void take_names(const resp::Value& reply);
    void take_key(std::size_t index, const resp::Value& reply);
    void refuse(const resp::Value& reply);

    const std::size_t node_;
    const LockSearchOptions& options_;
    FoundLocks& found_;
    env::Env& env_;
    Events& events_;
    RedisQuestions questions_;
    SetReader sets_{options_};
    env::TimerOf<&LockSearch::on_rested> rest_{*this};
    State state_ = State::busy;
    Cause cause_{CauseClass::unreachable, "no answer yet"};
    Batch batch_ = Batch::handshake;
    std::vector<std::string> names_;  ///< In this batch.
    Nanos quickest_ = Nanos::max();   ///< The quickest batch: about what the network takes.

    std::optional<std::string> cursor_;  ///< For SCAN; nullopt: it has seen all keys.
    std::vector<Candidate> untried_, trying_;
    Instant find_began_{}, find_ended_{};
    bool searched_ = false;
    bool touches_ = true;            ///< The server has refused CLIENT NO-TOUCH.
    bool asks_size_ = true;          ///< It has not refused MEMORY USAGE.
    std::size_t sieve_replies_ = 1;  ///< For each name of this batch.
    bool reading_ = false;
    unsigned turn_ = 0;      ///< While both are to be done, one batch in four reads.
    std::string last_read_;  ///< The last name whose keys were read.
};

}  // namespace quorumlock::nodes
