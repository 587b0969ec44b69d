#include "tools/cli/bench/outages.h"

#include <algorithm>

namespace quorumlock::cli {

void OutageWatch::start(std::int64_t now) noexcept {
    std::int64_t never = 0;
    started_.compare_exchange_strong(never, now);
}

void OutageWatch::granted(std::int64_t now, std::int64_t idle) noexcept {
    // Most grants only read, so that fast threads don't compete for this memory.
    constexpr std::int64_t kPrecision = 1'000'000;
    std::int64_t last = last_grant();
    do {
        if (now < last + kPrecision) return;
    } while (!last_.compare_exchange_weak(last, now, std::memory_order_relaxed));
    if (last == 0) last = started_;
    const Gap gap{last + idle, now, failed_.exchange(0, std::memory_order_relaxed)};
    if ((last == 0 && gap.failed == 0) || !gap.counts()) return;
    if (const std::size_t index = count_.fetch_add(1); index < gaps_.size()) gaps_[index] = gap;
}

std::vector<Outage> OutageWatch::between(std::int64_t began, std::int64_t ended,
                                         std::int64_t idle) const {
    std::vector<Outage> all;
    const auto add = [&](const Gap& whole) {
        const Gap gap{std::max(whole.from, began), std::min(whole.until, ended), whole.failed};
        if (!gap.counts()) return;
        all.push_back({gap.from - began, gap.until - began, gap.failed, gap.until < ended});
    };
    for (std::size_t i = 0; i < std::min(count_.load(), gaps_.size()); ++i) add(gaps_[i]);
    add({last_grant() + idle, ended, failed_.load()});
    std::ranges::sort(all, {}, &Outage::from);
    return all;
}

std::int64_t OutageWatch::time_before(std::int64_t began, std::int64_t idle) const {
    if (started_ == 0) return 0;
    const Gap open{std::max(last_grant(), started_.load()) + idle, began, failed_.load()};
    std::int64_t sum = open.counts() ? began - open.from : 0;
    for (std::size_t i = 0; i < std::min(count_.load(), gaps_.size()); ++i)
        sum += std::min(gaps_[i].until, began) - std::min(gaps_[i].from, began);
    return sum < kShortestWithFailure ? 0 : sum;
}

}  // namespace quorumlock::cli
