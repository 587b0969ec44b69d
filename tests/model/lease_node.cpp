// What a node does with each request.
#include "tests/model/lease_world.h"

namespace quorumlock::model {

void LeaseWorld::take(Node& node, std::size_t a) {
    node.holder = static_cast<std::uint8_t>(a + 1);
    if (!rules_.long_ttl) start(node.lease);
}

void LeaseWorld::acquire(Node& node, std::size_t a) {
    Attempt& attempt = now_.attempts[a];
    if (attempt.phase == Phase::idle) {
        attempt.phase = Phase::acquiring;
        start(attempt.validity);
    }
    Cell& cell = node.cells[a];
    cell.asked = 1;
    if (attempt.phase == Phase::acquiring) cell.granted = 1;
    take(node, a);
}

void LeaseWorld::extend(Node& node, std::size_t a, std::uint8_t round) {
    Attempt& attempt = now_.attempts[a];
    if (round > attempt.round) begin_extension(a, round);
    Cell& cell = node.cells[a];
    cell.extends |= static_cast<std::uint8_t>(1U << round);
    const bool current = round == attempt.round;
    if (node.holder == 0) {
        if (rules_.repair == LeaseRules::Repair::in_the_extension) {
            take(node, a);
        } else {
            if (!current || rules_.repair == LeaseRules::Repair::never) return;
            // H1: a REPAIR follows the success of the round, or this reply if it comes later.
            const bool at_once = attempt.succeeded || rules_.repair == LeaseRules::Repair::at_once;
            (at_once ? cell.repair : cell.absent) = 1;
            return;
        }
    }
    if (!rules_.long_ttl) start(node.lease);
    if (current && attempt.open && cell.obstacle == 0) cell.extended = 1;
}

void LeaseWorld::repair(Node& node, std::size_t a) {
    node.cells[a].repair = 0;
    take(node, a);
}

void LeaseWorld::put_back(Node& node, std::size_t a) {
    Cell& cell = node.cells[a];
    cell.restarted = 0;
    if (node.holder == 0 && is_quarantined(node) &&
        rules_.put_back == LeaseRules::PutBack::as_an_obstacle) {
        cell.obstacle = 1;
    }
    take(node, a);
}

void LeaseWorld::save(Node& node) {
    --now_.saves;
    node.saved_holder = node.holder;
    copy(node.lease, node.saved_lease);
}

/// The node comes back with the data that it saved last. Requests sent to it are lost. Its replies
/// may still be under way.
void LeaseWorld::restart(Node& node) {
    --now_.restarts;
    node.holder = node.saved_holder;
    copy(node.saved_lease, node.lease);
    if (rules_.quarantine != LeaseRules::Quarantine::none) start(node.quarantine);  // G1
    for (std::size_t a = 0; a < rules_.attempts; ++a) {
        Cell& cell = node.cells[a];
        const Attempt& attempt = now_.attempts[a];
        if (attempt.phase == Phase::idle || attempt.phase == Phase::over) continue;
        cell.asked = 1;
        cell.repair = 0;
        if (rules_.put_back != LeaseRules::PutBack::never) cell.restarted = 1;
        for (unsigned r = 1; r <= attempt.round; ++r) {
            cell.extends |= static_cast<std::uint8_t>(1U << r);
        }
    }
}

}  // namespace quorumlock::model
