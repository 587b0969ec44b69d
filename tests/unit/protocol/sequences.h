// Generates all ways in which the nodes of a round can answer, so that tests leave no order out.
#pragma once

#include <chrono>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "lib/protocol/quorum.h"
#include "lib/protocol/timing.h"

namespace quorumlock::protocol {

/// Far from both limits of the clock, as after some hours of uptime.
inline constexpr Instant kStart{std::chrono::hours(3)};

using To = NodeVote;
inline constexpr To kAnswers[] = {NodeVote::granted, NodeVote::refused, NodeVote::failed,
                                  NodeVote::unknown};

struct Event {
    int node;
    To to;
};
using Sequence = std::span<const Event>;

inline std::string describe(Sequence sequence) {
    std::string text = "answers:";
    for (const Event& event : sequence) {
        text += " " + std::to_string(event.node) + "=";
        text += event.to == NodeVote::granted   ? "yes"
                : event.to == NodeVote::refused ? "no"
                : event.to == NodeVote::failed  ? "failed"
                                                : "unknown";
    }
    return text;
}

/// Calls f(Sequence) for every order in which any of the nodes in `asked` may answer, with every
/// answer. Nodes that are not in a sequence are unresponsive.
template <class F>
void each_sequence(NodeSet asked, F&& f, std::vector<Event>& so_far) {
    f(Sequence(so_far));
    asked.each([&](int node) {
        NodeSet rest = asked;
        rest.remove(node);
        for (To to : kAnswers) {
            so_far.push_back({node, to});
            each_sequence(rest, f, so_far);
            so_far.pop_back();
        }
    });
}
template <class F>
void each_sequence(NodeSet asked, F&& f) {
    std::vector<Event> so_far;
    each_sequence(asked, f, so_far);
}

/// The number of nodes for each answer. The verdict on a whole round depends only on this.
struct Counts {
    int yes = 0;
    int no = 0;
    int neither = 0;
    int open = 0;

    void count(To to) {
        --open;
        ++(to == NodeVote::granted ? yes : to == NodeVote::refused ? no : neither);
    }
};

/// All verdicts that are possible with the answers of the open nodes. If there is only one, no
/// further answer matters.
template <class Verdict>
auto reachable(const Counts& counts, Verdict&& verdict) {
    std::set<decltype(verdict(counts))> found;
    for (int yes = 0; yes <= counts.open; ++yes) {
        for (int no = 0; yes + no <= counts.open; ++no) {
            const int neither = counts.open - yes - no;
            found.insert(
                verdict(Counts{counts.yes + yes, counts.no + no, counts.neither + neither, 0}));
        }
    }
    return found;
}

/// A sequence with equal answers in blocks, for numbers of nodes at which not every order can be
/// tried.
inline std::vector<Event> in_blocks(int yes, int no, int failed, bool reversed) {
    std::vector<Event> events;
    const auto add = [&](int count, To to) {
        for (int i = 0; i < count; ++i) events.push_back({static_cast<int>(events.size()), to});
    };
    if (reversed) {
        add(failed, NodeVote::failed);
        add(no, NodeVote::refused);
        add(yes, NodeVote::granted);
    } else {
        add(yes, NodeVote::granted);
        add(no, NodeVote::refused);
        add(failed, NodeVote::failed);
    }
    return events;
}

}  // namespace quorumlock::protocol
