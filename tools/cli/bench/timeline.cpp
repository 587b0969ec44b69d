#include "tools/cli/bench/timeline.h"

namespace quorumlock::cli {

namespace {

constexpr std::int64_t kShortest = 100'000'000;
/// A run has at most 600 even slices.
constexpr std::int64_t kFirstDoubling = 600 * kShortest;

void merge_into(Timeline::Slices& slices, std::int64_t begin, const PackedLatencies& more) {
    const auto [slice, added] = slices.try_emplace(begin, more);
    if (added) return;
    LatencyHistogram both;
    (void)both.merge(slice->second);
    (void)both.merge(more);
    slice->second = both.pack();
}

}  // namespace

std::int64_t Timeline::length_at(std::int64_t at) noexcept {
    std::int64_t length = kShortest;
    for (std::int64_t limit = kFirstDoubling; at >= limit; limit *= 2) length *= 2;
    return length;
}

void Timeline::begin_slice(std::int64_t at) {
    end_slice();
    const std::int64_t length = length_at(at);
    begin_ = at / length * length;
    end_ = begin_ + length;
}

void Timeline::end_slice() const {
    if (open_.count() == 0) return;
    merge_into(slices_, begin_, open_.pack());
    open_.clear();
}

void Timeline::merge(const Slices& slices) {
    for (const auto& [begin, latencies] : slices) merge_into(slices_, begin, latencies);
}

const Timeline::Slices& Timeline::slices() const {
    end_slice();
    return slices_;
}

Timeline::Slices Timeline::even_slices(std::int64_t run) const {
    const std::int64_t length = length_at(run);
    Slices even;
    for (const auto& [begin, latencies] : slices()) {
        merge_into(even, begin / length * length, latencies);
    }
    return even;
}

LatencyHistogram Timeline::total() const {
    LatencyHistogram all;
    for (const auto& [begin, latencies] : slices()) (void)all.merge(latencies);
    return all;
}

LatencyHistogram unpacked(const PackedLatencies& slice) {
    LatencyHistogram latencies;
    (void)latencies.merge(slice);
    return latencies;
}

}  // namespace quorumlock::cli
