#include "lib/nodes/redis/cluster/slot_map.h"

#include <algorithm>
#include <utility>

namespace quorumlock::nodes {

SlotMap::SlotMap(bool follows_promotions) : follows_promotions_(follows_promotions) {
    owners_.fill(kNobody);
}

int SlotMap::add_member() {
    members_.emplace_back();
    return static_cast<int>(members_.size()) - 1;
}

std::vector<SlotMap::Change> SlotMap::on_map(std::span<const Range> ranges, bool may_be_stale) {
    owners_.fill(kNobody);
    for (const Range& range : ranges) {
        std::ranges::fill(std::span(owners_).subspan(range.first, range.last - range.first + 1),
                          static_cast<std::int16_t>(range.member));
    }
    std::vector<Change> changes;
    for (int member = 0; member < std::ssize(members_); ++member) {
        Member& its = at(member);
        const auto last = std::find(owners_.rbegin(), owners_.rend(), member);
        if (last == owners_.rend()) {
            its.role = its.was_mapped() ? Role::former : Role::unmapped;
            continue;
        }
        const auto slot = static_cast<std::size_t>(owners_.rend() - last - 1);
        changes.push_back({.member = member,
                           .had_no_slots = !has_slots(member),
                           .has_new_last_slot = !its.was_mapped() || slot != its.last_slot});
        its.role = Role::owner;
        its.last_slot = slot;
    }
    if (follows_promotions_) pass_contacts_on();
    if (state_ != State::suspect || !may_be_stale) state_ = State::trusted;
    return changes;
}

/// A failover moves all slots of a primary at once, whereas a resharding leaves it some until its
/// end (rule G1).
void SlotMap::pass_contacts_on() {
    last_owners_.resize(kClusterSlots, kNobody);
    for (std::size_t slot = 0; slot < kClusterSlots; ++slot) {
        if (owners_[slot] == kNobody) continue;
        const int last = std::exchange(last_owners_[slot], owners_[slot]);
        if (last == kNobody || has_slots(last) || at(last).contact == Contact::none) continue;
        Contact& contact = at(owners_[slot]).contact;
        contact = std::max(contact, Contact::inherited);
    }
}

void SlotMap::on_moved(std::size_t slot, int member) {
    owners_[slot] = static_cast<std::int16_t>(member);
    at(member).role = at(member).was_mapped() ? Role::owner : Role::redirected;
}

void SlotMap::suspect() {
    if (is_known()) state_ = State::suspect;
}

bool SlotMap::has_slots(int member) const noexcept {
    return at(member).role == Role::owner || at(member).role == Role::redirected;
}

SlotMap::Predecessor SlotMap::predecessor(int member, Handshake handshake) const noexcept {
    if (!follows_promotions_ || !handshake.has_history) return Predecessor::none;
    // If its own map has no new owner, it has replaced nobody, and is receiving its first slot.
    if (!at(member).was_mapped() && !handshake.has_known_owners) return Predecessor::unknown;
    return at(member).contact == Contact::none ? Predecessor::none : Predecessor::used;
}

}  // namespace quorumlock::nodes
