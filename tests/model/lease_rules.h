// The rules of leases, and the ways to break each of them that the model has to find. The rules:
//
// - H1: After a successful extension, and only then, the nodes that answered absent get a REPAIR,
//   in a request of its own.
// - H2: An extension counts only if its replies are in before the current validity ends. A lost
//   lock stays lost.
// - G1: A node that has restarted is quarantined for a ttl. It gets no ACQUIRE and no REPAIR. An
//   extension counts there if it finds its own key, which came back from the disk.
// - G3: A first start ends all quarantines. It needs every node to be young.
// - G5: A holder puts its key back on a node that has restarted. That key counts only in extensions
//   that begin after the quarantine. A first start leaves the holders time to do so.
// - E8: Keys may last much longer than a quarantine, but a holder trusts a round only that long.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorumlock::model {

struct LeaseRules {
    enum class Quarantine : std::uint8_t {
        no_new_locks,
        no_vote_of_any_kind,
        no_acquire,  ///< but it gets repairs, and repaired keys count in extensions
        none,
    };
    enum class Repair : std::uint8_t {
        after_success,
        at_once,           ///< each node that answered absent, before the round is decided
        in_the_extension,  ///< by the EXTEND itself, and it counts in the same round
        never,
    };

    enum class FirstStart : std::uint8_t { never, all_are_young, a_quorum_is_young };
    enum class PutBack : std::uint8_t { never, as_an_obstacle, as_a_vote };

    std::uint8_t attempts = 2;
    std::uint8_t extensions = 2;  ///< Rounds for each holder.
    std::uint8_t restarts = 1;    ///< For all nodes together.
    /// Likewise: saves to the disk. A node comes back with the data that it saved last.
    std::uint8_t saves = 0;

    Quarantine quarantine = Quarantine::no_new_locks;  // G1
    Repair repair = Repair::after_success;             // H1
    bool extends_after_the_validity = false;           // H2 broken
    FirstStart first_start = FirstStart::never;        // G3
    PutBack put_back = PutBack::never;                 // G5
    /// E8: keys don't expire, and extensions only confirm them.
    bool long_ttl = false;
    bool trusts_the_whole_ttl = false;  // E8 broken
};

}  // namespace quorumlock::model
