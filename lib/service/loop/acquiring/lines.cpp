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
/// A cap, because a round trip that was measured while a process was paused is far too long.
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

void Lines::name_member(std::string& name, std::size_t number, int permits, int slots) {
    const resp::Decimal id(static_cast<std::int64_t>(context.random() >> 1));
    name.assign(std::to_string(permits));
    if (slots > 0) name.append("/").append(std::to_string(slots));
    name.append("-").append(id.view()).append("-").append(std::to_string(number));
}

void Lines::on_unsubscribed(int node, const nodes::KeyFilter& keys) {
    for (Member* const member : members_) {
        if (keys(member->key())) member->on_unsubscribed(node);
    }
}

void Lines::on_change(int node, std::string_view key) {
    const auto number = parse_number<std::size_t>(key.substr(key.rfind('-') + 1));
    if (number && *number < members_.size()) members_[*number]->on_bell(node, key);
}

void Lines::prepare_wake() {
    if (std::exchange(wakes_prepared_, true)) return;
    context.all_nodes().each([&](int i) { context.node(i).prepare_wake(); });
}

bool Lines::notifies() const noexcept {
    const auto can_wake = [](const auto& node) { return node->can_wake(); };
    return std::ranges::count_if(context.nodes(), can_wake) >=
           protocol::quorum(context.node_count());
}

bool Lines::congested() const noexcept {
    const auto is_busy = [](const auto& node) { return node->has_long_backlog() && node->ready(); };
    const auto busy = std::ranges::count_if(context.nodes(), is_busy);
    return context.node_count() - busy < protocol::quorum(context.node_count());
}

Nanos Lines::round_trip() const noexcept { return std::min(rounds_.quorum_trip(), kMaxLineTrip); }

Nanos Lines::time_limit() const noexcept { return rounds_.time_limit(limits::kMaxTtl); }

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

void Lines::peek(std::string_view key) {
    const nodes::Ask ask{.step = nodes::Step::line, .resource = key};
    keepers_.each([&](int i) { (void)context.node(i).ask(ask, peeks_, line_hash(key)); });
}

bool Lines::is_crowded(std::string_view key) const noexcept {
    if (!met_crowd_) return false;
    const std::uint32_t hash = line_hash(key);
    const Crowd& crowd = crowds_[hash % crowds_.size()];
    return crowd.hash == hash && context.env().event_now() < crowd.until;
}

void Lines::note_crowded(std::string_view key) noexcept { note(line_hash(key), /*crowded=*/true); }

void Lines::note(std::uint32_t hash, bool crowded) noexcept {
    Crowd& crowd = crowds_[hash % crowds_.size()];
    if (crowded) crowd = {hash, context.env().event_now() + kCrowdStays};
    if (!crowded && crowd.hash == hash) crowd = {};
    met_crowd_ = met_crowd_ || crowded;
}

}  // namespace quorumlock::detail
