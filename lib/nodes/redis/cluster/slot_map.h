// What a client knows about the slots of a cluster: which member owns each, whom a member replaces,
// and whether to ask for the map again. Members are numbered in the order of their discovery. No
// I/O. Rules G1 and N15.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "lib/nodes/redis/cluster/slot_ranges.h"

namespace quorumlock::nodes {

class SlotMap {
  public:
    static constexpr int kNobody = -1;

    enum class State : std::uint8_t {
        unknown,  ///< No map has arrived yet.
        trusted,
        suspect,  ///< Something suggests that a slot has another owner now.
    };
    /// The primary whose slots a member has taken over.
    enum class Predecessor : std::uint8_t {
        unknown,  ///< Only a redirection has named the member, and a map must show whom it
                  ///< replaces.
        none,     ///< There is none, or this client has never used it.
        used,     ///< This client may have had votes from it, which the member can lack.
    };
    struct Range {
        std::size_t first = 0, last = 0;
        int member = kNobody;
    };
    /// What a map has changed for a member that has slots.
    struct Change {
        int member = kNobody;
        bool had_no_slots = false;
        bool has_new_last_slot = false;
    };
    /// What a member's last handshake has shown.
    struct Handshake {
        bool has_history = false;       ///< It was a replica, perhaps before a restart.
        bool has_known_owners = false;  ///< Its own map has only owners that ours has too.
    };

    /// Unless `follows_promotions`, no member has a predecessor.
    explicit SlotMap(bool follows_promotions);

    /// Returns the new member's number.
    int add_member();
    /// `may_be_stale`: a suspicion stays, because the member that has replied may be cut off.
    std::vector<Change> on_map(std::span<const Range> ranges, bool may_be_stale);
    /// A member has replied MOVED.
    void on_moved(std::size_t slot, int member);
    void on_admitted(int member) { at(member).contact = Contact::admitted; }
    void suspect();

    State state() const noexcept { return state_; }
    bool is_known() const noexcept { return state_ != State::unknown; }
    /// `all_owners_serve`: otherwise another server may take over the slots of one at any time.
    bool needs_map(bool all_owners_serve) const noexcept {
        return state_ != State::trusted || !all_owners_serve;
    }
    int owner(std::size_t slot) const noexcept { return owners_[slot]; }
    /// After MOVED, this stays true for the slot's former owner until the next map.
    bool has_slots(int member) const noexcept;
    /// The highest slot in the last map that gave the member any. redis-cli moves the lowest first.
    std::size_t last_slot(int member) const noexcept { return at(member).last_slot; }
    Predecessor predecessor(int member, Handshake handshake) const noexcept;

  private:
    enum class Role : std::uint8_t {
        unmapped,    ///< No map has given it slots, and no MOVED has since the last map.
        redirected,  ///< Only MOVED has given it a slot.
        owner,
        former,  ///< An earlier map has given it slots, but not the last one.
    };
    enum class Contact : std::uint8_t {
        none,
        inherited,  ///< It has a slot of a member with a contact, which has no slots left.
        admitted,   ///< It has been allowed to vote.
    };
    struct Member {
        Role role = Role::unmapped;
        Contact contact = Contact::none;
        std::size_t last_slot = 0;  ///< Only for an owner or a former one.

        bool was_mapped() const noexcept { return role == Role::owner || role == Role::former; }
    };

    Member& at(int member) noexcept { return members_[static_cast<std::size_t>(member)]; }
    const Member& at(int member) const noexcept {
        return members_[static_cast<std::size_t>(member)];
    }
    void pass_contacts_on();

    const bool follows_promotions_;
    State state_ = State::unknown;
    std::vector<Member> members_;
    std::array<std::int16_t, kClusterSlots> owners_;
    std::vector<std::int16_t> last_owners_;  ///< By slot: the last that a map has named.
};

}  // namespace quorumlock::nodes
