// The part of the waiting model that Search uses: what can happen next.
#include "tests/model/wait_world.h"

#include <algorithm>
#include <cstring>

#include "lib/base/check.h"

namespace quorumlock::model {

WaitWorld::WaitWorld(const WaitRules& rules) : rules_(rules) {
    static_assert(sizeof(State) == kNodes * sizeof(Node) + kMostWaiters * sizeof(Attempt) + 1 &&
                      sizeof(Attempt) == 2 && sizeof(Cell) == 3,
                  "equal states have equal bytes: no padding");
    QL_CHECK(rules.attempts <= kMostWaiters);
    now_.restarts = rules.restarts;
}

WaitWorld::State WaitWorld::canonical() const {
    State ordered = now_;
    std::sort(ordered.nodes.begin(), ordered.nodes.end(), [](const Node& one, const Node& other) {
        return std::memcmp(&one, &other, sizeof one) < 0;
    });
    return ordered;
}

Move WaitWorld::pack(What what) {
    return {static_cast<std::uint8_t>(what.node * kMostWaiters + what.attempt),
            static_cast<std::uint8_t>(what.step)};
}

WaitWorld::What WaitWorld::unpack(Move move) {
    return {static_cast<Step>(move.choice), move.actor / kMostWaiters, move.actor % kMostWaiters};
}

template <class F>
void WaitWorld::for_each_timer(F f) {
    for (Node& node : now_.nodes) {
        f(node.lease);
        f(node.quarantine);
    }
    for (Attempt& attempt : now_.attempts) f(attempt.validity);
}

void WaitWorld::start(Timer& timer) {
    Timers([this](auto f) { for_each_timer(f); }).start(timer);
}

void WaitWorld::stop(Timer& timer) {
    Timers([this](auto f) { for_each_timer(f); }).stop(timer);
}

bool WaitWorld::may_begin(std::size_t a) const {
    return now_.attempts[a].phase == Phase::idle &&
           (a == 0 || now_.attempts[a - 1].phase != Phase::idle);
}

/// The ACQUIRE of an attempt that is over may still arrive, before its undo.
bool WaitWorld::can_acquire(const Node& node, std::size_t a) const {
    const Attempt& attempt = now_.attempts[a];
    if (node.token != 0 || node.cells[a].asked != 0) return false;
    if (node.quarantine != 0 && rules_.quarantines) return false;  // G1
    if (attempt.phase == Phase::at_first) return false;
    return attempt.phase != Phase::idle || may_begin(a);
}

void WaitWorld::add_moves(std::vector<Move>& moves, std::size_t n, std::size_t a) const {
    const Node& node = now_.nodes[n];
    const auto add = [&](Step step) { moves.push_back(pack({step, n, a})); };
    if (can_acquire(node, a)) {
        add(Step::acquire);
        if (rules_.one_first && now_.attempts[a].phase == Phase::idle) add(Step::ask_first);
    }
    if (node.cells[a].granted == 1) add(Step::hear_granted);
    if (node.cells[a].undo != 0) add(Step::undo);
}

std::vector<Move> WaitWorld::moves() const {
    std::vector<Move> moves;
    for (std::size_t n = 0; n < kNodes; ++n) {
        for (std::size_t a = 0; a < rules_.attempts; ++a) add_moves(moves, n, a);
        if (now_.restarts != 0) moves.push_back(pack({Step::restart, n, 0}));
    }
    for (std::size_t a = 0; a < rules_.attempts; ++a) {
        const Phase phase = now_.attempts[a].phase;
        if (phase == Phase::idle || phase == Phase::over) continue;
        moves.push_back(pack({Step::give_up, 0, a}));
    }
    if (does_a_timer_run()) moves.push_back(pack({Step::time_passes, 0, 0}));
    return moves;
}

bool WaitWorld::does_a_timer_run() const {
    return std::any_of(now_.nodes.begin(), now_.nodes.end(),
                       [](const Node& node) { return (node.lease | node.quarantine) != 0; }) ||
           std::any_of(now_.attempts.begin(), now_.attempts.end(),
                       [](const Attempt& each) { return each.validity != 0; });
}

void WaitWorld::time_passes() {
    for (Node& node : now_.nodes) {
        if (node.lease == 1) return free(node);
        if (node.quarantine == 1) return stop(node.quarantine);
    }
    for (std::size_t a = 0; a < rules_.attempts; ++a) {
        if (now_.attempts[a].validity == 1) return end(a);
    }
}

/// Forgets undos that will find nothing, whatever comes before them.
void WaitWorld::forget() {
    for (Node& node : now_.nodes) {
        for (std::size_t a = 0; a < rules_.attempts; ++a) {
            Cell& cell = node.cells[a];
            if (cell.asked != 0 && node.token != token_of(a)) cell.undo = 0;
        }
    }
}

/// Whether an attempt still needs the key, or its undo is under way.
bool WaitWorld::is_cared_for(const Node& node) const {
    for (std::size_t a = 0; a < rules_.attempts; ++a) {
        if (token_of(a) != node.token) continue;
        const Phase phase = now_.attempts[a].phase;
        if ((phase != Phase::idle && phase != Phase::over) || node.cells[a].undo != 0) return true;
    }
    return node.token == 0;
}

/// A6: a key may last until its lease ends only if its holder lives that long.
void WaitWorld::look() {
    for (const Node& node : now_.nodes) {
        if (!is_cared_for(node) && violation_.empty()) violation_ = "a key is left behind";
    }
}

void WaitWorld::make(Move move) {
    violation_.clear();
    do_step(unpack(move));
    if (rules_.forgets) forget();
    look();
}

void WaitWorld::do_step(What what) {
    Node& node = now_.nodes[what.node];
    switch (what.step) {
        case Step::acquire:
            return acquire(node, what.attempt, Phase::acquiring);
        case Step::ask_first:
            return acquire(node, what.attempt, Phase::at_first);
        case Step::hear_granted:
            return hear_granted(node, what.attempt);
        case Step::undo:
            return undo(node, what.attempt);
        case Step::restart:
            return restart(node);
        case Step::time_passes:
            return time_passes();
        case Step::give_up:
            return end(what.attempt);
    }
}

}  // namespace quorumlock::model
