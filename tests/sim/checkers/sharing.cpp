#include "tests/sim/checkers/sharing.h"

#include <algorithm>
#include <utility>

namespace quorumlock::sim {

namespace {

/// A share that ended this long ago cannot overlap a new one.
constexpr Time kForgetShares = 10 * kSecond;

}  // namespace

Sharing::Sharing(const Plan& plan, const Fences& fences, const Cover& cover, Verdict& verdict,
                 std::string name)
    : fences_(fences),
      cover_(cover),
      verdict_(verdict),
      name_(std::move(name)),
      judges_holders_(plan.strict) {}

Time Sharing::end_of(const Share& share) {
    if (share.end != kNever) return share.end;
    return share.process->clock().when(share.lock->validity_end().time_since_epoch().count());
}

Share* Sharing::holds(SimProcess& process, const Lock& lock, bool reads) {
    ++grants_;
    std::erase_if(open_, [](const Share* open) { return open->end != kNever; });
    std::erase_if(shares_, [&](const Share& share) {
        return share.let_go && share.end + kForgetShares < process.world().now();
    });
    Share& share = shares_.emplace_back(Share{&process, &lock, reads, process.time()});
    process.world().trace().note(share.begin, Mark::held, 3, lock.token(), [&] {
        return process.name() + (reads ? " READS" : " WRITES") + " with token " +
               std::string(lock.token().substr(0, 6)) + " until " + text_of(end_of(share));
    });
    if (!lock.held()) {
        share.end = share.begin;
        return &share;
    }
    open_.push_back(&share);
    check(share);
    check_cover();
    return &share;
}

Share* Sharing::granted(SimProcess& process, const Lock& lock, bool reads) {
    Share& share = *holds(process, lock, reads);
    if (share.end != kNever || lock.fence() == 0) return &share;
    fences_.check_reached(lock);
    const std::uint64_t before = reads ? written_ : std::max(read_, written_);
    if (judges_holders_ && lock.fence() <= before && !fences_.excuses(lock.fence())) {
        verdict_.report("sharing", process.name() + " got the fencing number " +
                                       std::to_string(lock.fence()) + " behind " +
                                       std::to_string(before));
    }
    std::uint64_t& highest = reads ? read_ : written_;
    highest = std::max(highest, lock.fence());
    return &share;
}

void Sharing::finish(Share& share) {
    if (share.end == kNever) share.end = std::min(end_of(share), share.process->time());
}

void Sharing::let_go(Share& share) {
    finish(share);
    share.let_go = true;
}

void Sharing::poll(SimProcess& process) {
    for (Share* const share : open_) {
        if (share->process != &process || share->end != kNever) continue;
        if (!share->lock->held()) {
            finish(*share);
        } else if (share->lock->validity_end() != share->checked) {
            check(*share);
            check_cover();
        }
    }
}

void Sharing::check_cover() {
    for (const Share* const share : open_) {
        if (share->end == kNever && !share->process->dead())
            cover_.demand(verdict_, name_, end_of(*share));
    }
}

void Sharing::check(Share& share) {
    share.checked = share.lock->validity_end();
    if (!judges_holders_) return;
    for (const Share& other : shares_) {
        if (&other == &share || (other.reads && share.reads)) continue;
        const Time begin = std::max(share.begin, other.begin);
        // If the grant came too late, the end is before the beginning.
        if (std::min(end_of(share), end_of(other)) <= begin) continue;
        if (excuses && excuses(share, other)) continue;
        return verdict_.report(
            "sharing", share.process->name() + (share.reads ? " reads" : " writes") + " while " +
                           other.process->name() + (other.reads ? " reads" : " writes"));
    }
}

}  // namespace quorumlock::sim
