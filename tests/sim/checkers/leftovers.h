// Rule (d): an attempt that failed, was cancelled or was given up leaves no key on a server that
// can be reached.
//
// - A round is decided by its time limit. Its undo is sent in the same turn (rule A6), after the
//   SET on the same connection (rule N5). A release is sent to all nodes at once (rule R1).
// - So a key whose token nobody claims is gone within kUndone of the latest of these: the decision
//   of the round, or the release; the end of every fault between this process and this server; the
//   handshake of the current connection (rule N6). kUndone covers round trips of at most a few ms,
//   a script that has to be sent as text (rule N9), and the 250 ms after which an undo is repeated
//   that a server could not execute. If the server refused that handshake with BUSY or LOADING,
//   the client repeats it within kPinged: a pause of up to 5 s, jittered by a quarter, by the
//   slowest clock.
// - If CLIENT KILL is refused, or the run_id that makes it safe, a SET of a former connection may
//   come after the undo. The undo is repeated 1 s and ttl after that handshake (rule N6). A SET
//   that comes after both stays until its lease ends.
// - With a Dapr sidecar, the undo of a request that may have been granted is sent at once, and
//   again 1 s and ttl after the first one that was answered (rule D5). A lock request executed
//   after all of them stays until its lease ends. A client that got an error asks again within
//   kAskedAgain: pauses of up to 4 s, jittered by a quarter. A client that could not ask at all
//   does so within kFound: pauses of up to 5 s, jittered likewise, and a connect_timeout of up to 2
//   s for each address and request. These bounds hold by any clock.
// - After close(), keys may be left only on the nodes that its error or its warnings name.
// - A key that outlives its lease because its server's clock was set back does not count. No client
//   can know of it.
// - At the end of a run none of our keys is left, except for detached locks and those of dead
//   processes.
#pragma once

#include <map>
#include <utility>

#include <quorumlock/options.h>

#include "tests/sim/checkers/ways.h"
#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

inline constexpr Time kUndone = 500 * kMilli;
inline constexpr Time kAskedAgain = 6'500 * kMilli;
inline constexpr Time kPinged = 7'600 * kMilli;
inline constexpr Time kFound = 16 * kSecond;

class Leftovers {
  public:
    Leftovers(World& world, Ledger& ledger, Ways& ways, Verdict& verdict);

    /// Processes are created after the checkers.
    void know(SimProcess& process, Nanos longest_lag, const ServiceOptions& options);

    // ---- events from clients ----
    /// The number of clients that may hold a lock of this resource without knowing it, because they
    /// don't look at the result, changes by +1 or -1.
    void unlooked(int process, int resource, int by);
    /// The client has released the lock or given it up, so the key must go from the nodes.
    void let_go(Attempt& attempt, bool was_held);
    /// The client has left the lock to its ttl, or to another client.
    void left(Attempt& attempt);
    void died(int process);
    /// A service begins a close that leaves the held locks to the program.
    void spares(int process, int service);
    /// A service was closed. `named`: the nodes that its result names, one bit each.
    void closed(int process, int service, std::uint32_t named);
    /// A close has reported success, although some of the nodes may not have confirmed its
    /// releases.
    void close_succeeded(std::size_t unconfirmed, std::size_t nodes);

    void on_set(SimServer& server, Attempt& attempt);
    /// Checks all attempts.
    void look();
    void at_the_end();

  private:
    struct Known {
        SimProcess* process = nullptr;
        Nanos lag{0};
        ServiceOptions options;
        bool dead = false;
        std::vector<int> unlooked;    ///< By resource.
        std::vector<Time> looked_at;  ///< When `unlooked` became 0.
    };

    Time orphan_since(Attempt& attempt);
    bool was_handshake_refused(int process, int node) const;
    Time allowed_until(Attempt& attempt, int node, Time orphan_since);
    Time allowed_behind_sidecar(const Attempt& attempt, int node, Time orphan_since);
    bool came_too_late(const Attempt& attempt, int node) const;
    static Time repeated_by(const Vote& vote, Time handshake_at, Nanos ttl);
    bool is_spared(const Attempt& attempt) const;
    bool left_over(const Attempt& attempt, int node);
    void accuse(const Attempt& attempt, int node, const std::string& why);

    World& world_;
    Ledger& ledger_;
    Ways& ways_;
    Verdict& verdict_;
    std::vector<Known> known_;
    std::vector<Attempt*> open_;  ///< Attempts that may have a key somewhere.
    std::map<std::pair<int, int>, std::uint32_t> closed_;
    /// By process and service: Known::unlooked at its close, which includes the locks by name.
    std::map<std::pair<int, int>, decltype(Known::unlooked)> sparing_;
};

}  // namespace quorumlock::sim
