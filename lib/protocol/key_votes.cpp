#include "lib/protocol/key_votes.h"

namespace quorumlock::protocol {

KeyVotes::Standing KeyVotes::standing(int node) const noexcept {
    if (obstacles_.has(node)) return Standing::obstacle;
    return unproven(node) ? Standing::unproven : Standing::vote;
}

void KeyVotes::on_answer(int node, NodeVote vote) noexcept {
    if (vote == NodeVote::refused || vote == NodeVote::failed) may_hold_.remove(node);
    if (vote != NodeVote::unknown) obstacles_.remove(node);
}

void KeyVotes::on_late_answer(int node, NodeVote vote) noexcept {
    // Nobody checks which process a late grant has come from (rule G9).
    if (!unproven(node) && vote != NodeVote::granted) on_answer(node, vote);
}

void KeyVotes::on_granted(NodeSet by, NodeSet all) noexcept {
    lacks_votes_ = is_new_ = by != all;
    obstacles_ = may_hold_.minus(by);
}

NodeSet KeyVotes::on_downgraded(NodeSet may_have_swapped) noexcept {
    const NodeSet of_writer = std::exchange(*this, {}).may_hold_;
    may_hold_ = may_have_swapped;
    return of_writer;
}

KeyVotes::Repair KeyVotes::begin_repair(int node, bool quarantined) noexcept {
    const Repair repair{.completes = is_new_ && !may_hold_.has(node),
                        .adds_obstacle = !obstacles_.has(node)};
    may_hold_.add(node);  // It is undone like an acquire (rule A6).
    if (quarantined) obstacles_.add(node);
    repairing_.add(node);
    if (!repair.completes) {
        accept(node);  // A proof that has begun concerns the former key.
        unproven_.add(node);
    }
    return repair;
}

bool KeyVotes::end_repair(int node, Repair repair, NodeVote vote) noexcept {
    repairing_.remove(node);
    if (vote == NodeVote::unknown) obstacles_.add(node);
    const bool may_be_set = vote == NodeVote::granted || vote == NodeVote::unknown;
    if (repair.completes && !may_be_set) on_answer(node, vote);
    if (repair.adds_obstacle && !may_be_set) obstacles_.remove(node);
    return repair.completes && vote == NodeVote::granted && !obstacles_.has(node);
}

bool KeyVotes::on_present(int node, bool quarantined) noexcept {
    if (repairing_.has(node)) return false;  // This key may go, and the REPAIR set another.
    if (!quarantined) obstacles_.remove(node);
    if (!unproven_.has(node) || present_.has(node)) return false;
    present_.add(node);
    return true;
}

void KeyVotes::accept(int node) noexcept {
    unproven_.remove(node);
    present_.remove(node);
    proving_.remove(node);
}

NodeSet KeyVotes::on_success() noexcept {
    unproven_ = unproven_.minus(proving_);
    present_ = present_.minus(proving_);
    return std::exchange(proving_, {}).minus(obstacles_);
}

}  // namespace quorumlock::protocol
