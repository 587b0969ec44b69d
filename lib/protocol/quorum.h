// What all rounds share: the quorum, and the votes of the nodes.
#pragma once

#include <array>
#include <cstdint>

#include <quorumlock/error.h>

#include "lib/base/check.h"
#include "lib/base/node_set.h"

namespace quorumlock::protocol {

/// Rule Q1: a majority of all nodes, dead ones included. N = 1 is single-node mode, Q = 1.
constexpr int quorum(int nodes) { return nodes / 2 + 1; }

/// The votes of one round. Each node is in exactly one set.
struct Votes {
    NodeSet open;     ///< not answered yet
    NodeSet yes;      ///< granted, extended, released
    NodeSet no;       ///< refused, absent, taken
    NodeSet failed;   ///< certainly not applied
    NodeSet unknown;  ///< perhaps applied

    /// All of 1..32 nodes are asked.
    static Votes begin(int nodes) {
        QL_CHECK(nodes >= 1 && nodes <= 32);
        return {NodeSet::first(nodes), {}, {}, {}, {}};
    }
    /// Moves `node` from its set to that of its vote.
    void move(int node, NodeVote vote) {
        if (!open.has(node)) [[unlikely]]
            reopen(node);
        open.remove(node);
        if (vote == NodeVote::granted) return yes.add(node);
        (vote == NodeVote::refused ? no : vote == NodeVote::failed ? failed : unknown).add(node);
    }
    void reopen(int node) {
        for (NodeSet* const set : {&yes, &no, &failed, &unknown}) set->remove(node);
        open.add(node);
    }
    /// The time limit has passed: nodes that have not answered are unknown (rule A5).
    void close() {
        unknown = unknown | open;
        open.clear();
    }
};

}  // namespace quorumlock::protocol
