#include "lib/nodes/undo_list.h"

#include <algorithm>
#include <utility>

namespace quorumlock::nodes {

namespace {

constexpr Nanos kOneSecond = std::chrono::seconds(1);

}  // namespace

Instant lease_end(Instant applied, Nanos ttl) noexcept {
    return applied + ttl + ttl / 16 + kOneSecond;
}

std::optional<Instant> UndoPlan::next_repetition(Nanos ttl) noexcept {
    if (!unsure) return std::nullopt;
    ++times;
    if (times == 1) return answers_since + std::min(kOneSecond, ttl);
    if (times == 2) return answers_since + std::max(kOneSecond, ttl);
    return std::nullopt;
}

Instant UndoPlan::end(Instant executed, Nanos ttl) const noexcept {
    if (!unsure) return lease_end(executed, ttl);
    return lease_end(std::max(executed, answers_since + std::max(kOneSecond, ttl)), ttl);
}

void UndoList::add(std::string_view resource, const Token& token, Nanos ttl, const UndoPlan& plan,
                   Instant due) {
    undos_.push_back({SmallBytes(resource), token, ttl, plan, due});
}

void UndoList::add_unanswered(const Token& token, Nanos ttl) {
    unanswered_.push_back({token, ttl, Instant::max()});
}

bool UndoList::needs_kill() const noexcept {
    return !undos_.empty() || std::any_of(unanswered_.begin(), unanswered_.end(),
                                          [](auto& each) { return each.until == Instant::max(); });
}

void UndoList::on_ready(Instant now, Former former) {
    ready_since_ = now;
    std::erase_if(unanswered_, [&](const Unanswered& each) {
        return former == Former::replaced || each.until <= now ||
               (former == Former::killed && each.until == Instant::max());
    });
    for (Unanswered& each : unanswered_) {
        if (each.until == Instant::max()) each.until = now + std::max(kOneSecond, each.ttl);
    }
    for (Undo& undo : undos_) {
        const UndoPlan anew = plan_for(undo.token, now);
        if (anew.unsure && (former == Former::unsure || !undo.plan.unsure)) {
            undo.due = now;
            undo.plan = anew;
            undo.plan.until = undo.plan.end(now, undo.ttl);
            continue;
        }
        // A request that had its reply cannot run again, so it cannot overtake its undo (rule N6).
        if (former != Former::killed) undo.plan.unsure = false;
        undo.plan.until = std::min(undo.plan.until, undo.plan.end(now, undo.ttl));
        // A repetition keeps its time, unless it was already sent on the former connection.
        if (!undo.plan.unsure || undo.due == Instant::max()) undo.due = now;
    }
}

UndoPlan UndoList::plan_for(const Token& token, Instant now) const {
    for (const Unanswered& each : unanswered_) {
        if (now < each.until && each.token == token) {
            return {Instant::max(), ready_since_, true, 0};
        }
    }
    return {};
}

bool UndoList::hasten(std::string_view resource) noexcept {
    const auto found = std::ranges::find_if(undos_, [resource](const Undo& undo) {
        return undo.plan.refused && undo.resource.view() == resource;
    });
    if (found != undos_.end()) found->due = Instant::min();
    return found != undos_.end();
}

void UndoList::drop_ended(Instant now) {
    std::erase_if(undos_, [now](const Undo& undo) { return undo.plan.until <= now; });
}

std::optional<Instant> UndoList::next_event(bool connected) const {
    std::optional<Instant> next;
    for (const Undo& undo : undos_) {
        const Instant at = connected ? std::min(undo.due, undo.plan.until) : undo.plan.until;
        if (at != Instant::max() && (!next || at < *next)) next = at;
    }
    return next;
}

}  // namespace quorumlock::nodes
