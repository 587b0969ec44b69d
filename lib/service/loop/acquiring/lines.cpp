#include "lib/service/loop/acquiring/lines.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/text.h"
#include "lib/protocol/quorum.h"
#include "lib/resp/writer.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

namespace {

constexpr Nanos kCrowdStays = std::chrono::seconds(1);
/// A round trip that was measured across a pause is far too long.
constexpr Nanos kMaxLineTrip = std::chrono::milliseconds(500);

std::uint32_t line_hash(std::string_view key) noexcept {
    return static_cast<std::uint32_t>(stable_hash(key));
}

}  // namespace

Lines::Lines(Context& its_context, const Rounds& rounds)
    : context(its_context), clock(context.node_count()), rounds_(rounds) {
    context.all_nodes().each([&](int i) {
        if (context.node(i).abilities().line) keepers_.add(i);
    });
    if (keepers_.size() < protocol::quorum(context.node_count())) keepers_.clear();
}

std::size_t Lines::add(Member& member) {
    members_.push_back(&member);
    return members_.size() - 1;
}

void Lines::name_member(std::string& name, std::size_t number, int permits) {
    const resp::Decimal id(static_cast<std::int64_t>(context.random() >> 1));
    name.assign(std::to_string(permits)).append("-").append(id.view()).append("-");
    name.append(std::to_string(number));
}

void Lines::on_change(int node, std::string_view key) {
    if (key.empty()) {
        for (Member* const member : members_) member->on_unsubscribed(node);
        return;
    }
    const auto number = parse_number<std::size_t>(key.substr(key.rfind('-') + 1));
    if (number && *number < members_.size()) members_[*number]->on_bell(node, key);
}

void Lines::prepare_wake() {
    if (std::exchange(wakes_prepared_, true)) return;
    context.all_nodes().each([&](int i) { context.node(i).prepare_wake(); });
}

bool Lines::congested() const noexcept {
    const auto is_busy = [](const auto& node) { return node->has_long_backlog() && node->ready(); };
    const auto busy = std::ranges::count_if(context.nodes(), is_busy);
    return context.node_count() - busy < protocol::quorum(context.node_count());
}

Nanos Lines::round_trip() const noexcept { return std::min(rounds_.quorum_trip(), kMaxLineTrip); }

void Lines::leave(nodes::Ask ask, NodeSet tracked) {
    keepers_.each([&](int i) {
        ask.wake = tracked.has(i);
        (void)context.node(i).ask(ask, *this, line_hash(ask.resource));
        ++open_leaves_;
    });
}

void Lines::on_answer(std::uint32_t hash, const nodes::Answer& answer) {
    --open_leaves_;
    const bool others_wait = answer.vote == NodeVote::refused;
    if (others_wait || answer.vote == NodeVote::absent) note(hash, others_wait);
}

bool Lines::is_crowded(std::string_view key) const noexcept {
    if (!wakes_prepared_) return false;
    const std::uint32_t hash = line_hash(key);
    const Crowd& crowd = crowds_[hash % crowds_.size()];
    return crowd.hash == hash && context.env().event_now() < crowd.until;
}

void Lines::note_crowded(std::string_view key) noexcept { note(line_hash(key), true); }

void Lines::note(std::uint32_t hash, bool crowded) noexcept {
    const Instant until = crowded ? context.env().event_now() + kCrowdStays : Instant::min();
    crowds_[hash % crowds_.size()] = {hash, until};
}

}  // namespace quorumlock::detail
