// What a node does with each request.
#include "tests/model/wait_world.h"

namespace quorumlock::model {

void WaitWorld::free(Node& node) {
    node.token = 0;
    stop(node.lease);
}

void WaitWorld::grant(Node& node, std::size_t a) {
    Attempt& attempt = now_.attempts[a];
    const bool waits = attempt.phase == Phase::acquiring || attempt.phase == Phase::at_first;
    if (waits && attempt.validity == 0) start(attempt.validity);
    Cell& cell = node.cells[a];
    cell.asked = 1;
    if (waits) cell.granted = 1;
    node.token = token_of(a);
    start(node.lease);
}

void WaitWorld::acquire(Node& node, std::size_t a, Phase phase) {
    if (now_.attempts[a].phase == Phase::idle) now_.attempts[a].phase = phase;
    grant(node, a);
}

/// The ACQUIRE before this undo is done or lost.
void WaitWorld::undo(Node& node, std::size_t a) {
    node.cells[a].undo = 0;
    if (rules_.undo_follows_acquire) node.cells[a].asked = 1;
    if (node.token != token_of(a)) return;
    for (std::size_t other = 0; other < rules_.attempts; ++other) {
        const bool holds = now_.attempts[other].phase == Phase::holding;
        if (holds && token_of(other) == node.token) violation_ = "an undo takes away what is held";
    }
    free(node);
}

/// The node comes back empty. Requests sent to it are lost. Its replies may still be under way.
void WaitWorld::restart(Node& node) {
    --now_.restarts;
    free(node);
    start(node.quarantine);  // G1
    for (std::size_t a = 0; a < rules_.attempts; ++a) {
        const Phase phase = now_.attempts[a].phase;
        // Only the first node has been asked so far.
        if (phase == Phase::idle || phase == Phase::at_first) continue;
        node.cells[a].asked = 1;
        node.cells[a].undo = 0;
    }
}

}  // namespace quorumlock::model
