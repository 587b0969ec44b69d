// Processes that run the library's own waiting machine, each for one caller, beside one server with
// its slots, its line and its notifications. Requests, replies and notifications take any time.
//
// It leaves out the quorum, faults, deadlines, readers and the line's lease, which the simulation
// has. A pause of more than kShortPause never ends, so nobody is saved by a last resort.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "lib/protocol/waiting.h"

namespace quorumlock::model {

struct Wish {
    int permits = 1;
    int slots = 1;
    bool waits = true;
    bool stays = false;  ///< It never releases what it gets.
};

struct QueueRules {
    std::vector<Wish> wishes;
    bool notifies = true;  ///< The server reports the changes that it has promised to report.
    bool rings = true;
    bool counts_ahead = true;
    Nanos round{0};  ///< With a round time, waiters leave gaps (rule W5).
};

class QueueWorld {
  public:
    explicit QueueWorld(const QueueRules& rules);

    /// All states that can follow this one.
    std::vector<QueueWorld> successors() const;
    /// Empty if the state is valid.
    std::string violation() const;
    std::size_t hash() const;
    bool operator==(const QueueWorld&) const = default;

  private:
    enum class Kind : std::uint8_t {
        peek,
        enter,
        leave,
        survey,
        watch,
        acquire,
        undo,
        change,
        bell
    };
    struct Message {
        Kind kind = Kind::peek;
        int key = 0;  ///< Or a bit for each key, or the permits ahead.
        int value =
            0;  ///< The attempt, how many others are rung, the floor, or the first's permits.
        bool yes = false;
        bool operator==(const Message&) const = default;
    };
    enum class Phase : std::uint8_t { absent, asks, holds, over };
    struct Client {
        protocol::Waiting plan;
        protocol::Caller caller;
        protocol::Place place;
        Instant now{}, until = Instant::max();
        Phase phase = Phase::absent;
        bool peeked = false, rung = false, saw_line = false;
        int keys = 0, granted = 0;  ///< A bit for each key of its attempt.
        int earlier = 0;            ///< A bit for each client that was in the line when it called.
        int ticket = 0;
        std::vector<Message> requests, replies, notifications;
        bool operator==(const Client&) const = default;
    };
    static constexpr int kMaxKeys = 4;

    const Wish& wish(int who) const { return rules_->wishes[static_cast<std::size_t>(who)]; }
    Client& client(int who) { return clients_[static_cast<std::size_t>(who)]; }
    const Client& client(int who) const { return clients_[static_cast<std::size_t>(who)]; }
    bool is_quiet() const;
    int usable(int who, int from) const;

    // The clients.
    void call(int who);
    void release(int who);
    void advance(int who);
    void perform(int who, const protocol::Waiting::Action& action);
    void receive(int who, const Message& message);
    void on_vote(int who, const Message& vote);
    void undo(int who);

    // The server.
    void serve(int who, const Message& request);
    Message place_of(int who) const;
    void leave(int who, int calls);
    void set_owner(int key, int owner);

    const QueueRules* rules_;
    std::vector<Client> clients_;
    std::array<int, kMaxKeys> owners_{};    ///< The client + 1, or 0.
    std::array<int, kMaxKeys> watchers_{};  ///< A bit for each client.
    std::vector<int> line_;
    int calls_ = 0;
    bool passed_ = false;
};

}  // namespace quorumlock::model
