#include "tools/cli/bench/hold.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <thread>

namespace quorumlock::cli {

namespace {

Error ended_early() { return {Errc::cancelled, "ended before all locks were held"}; }

}  // namespace

Nanos batch_poll_interval(Nanos waited) {
    constexpr Nanos kMin = std::chrono::microseconds(100), kMax = std::chrono::milliseconds(50);
    constexpr int kDivisor = 16;  // Sleeping prolongs a batch by at most this part.
    return std::clamp(waited / kDivisor, kMin, kMax);
}

Result<void> HeldLocks::take_warm() {
    // This allocates what a batch in flight needs, before the measurement starts.
    if (auto warm = take_batch(0, std::min(plan_.hold, kBatch)); !warm) return warm;
    BenchErrors errors(window_);
    give_back(errors);
    if (errors.count() > 0) return errors.kept().front();

    const long before = resident_kib();
    if (auto taken = take(); !taken) return taken;
    bytes_each_ =
        static_cast<double>(resident_kib() - before) * 1024 / static_cast<double>(plan_.hold);
    return {};
}

Result<void> HeldLocks::take() {
    locks_.reserve(plan_.hold);
    for (std::uint64_t i = 0; i < plan_.hold; i += kBatch) {
        if (auto taken = take_batch(i, std::min(kBatch, plan_.hold - i)); !taken) return taken;
        if (taken_ != nullptr) taken_->store(locks_.size(), std::memory_order_relaxed);
    }
    return {};
}

Result<void> HeldLocks::take_batch(std::uint64_t first, std::uint64_t count) {
    if (window_.is_over(bench_now())) return ended_early();
    window_.requested_holds += first + count - requested_;
    requested_ = first + count;
    const std::int64_t start = bench_now();
    std::vector<Operation<Lock>> open;
    open.reserve(count);
    for (std::uint64_t i = first; i < first + count; ++i) {
        open.push_back(service_.acquire(plan_.held(i), plan_.acquire));
    }
    for (auto& operation : open) {
        while (!operation.done()) {
            if (window_.is_over(bench_now())) return ended_early();  // This cancels the rest.
            std::this_thread::sleep_for(batch_poll_interval(Nanos{bench_now() - start}));
        }
        auto lock = operation.get();
        if (!lock) return std::move(lock).error();
        locks_.push_back(std::move(*lock));
    }
    return {};
}

std::uint64_t HeldLocks::lost() const {
    const auto lost =
        std::count_if(locks_.begin(), locks_.end(), [](const Lock& lock) { return !lock.held(); });
    return static_cast<std::uint64_t>(lost);
}

void HeldLocks::give_back(BenchErrors& errors) {
    std::vector<Operation<void>> open;
    open.reserve(kBatch);
    for (std::size_t i = 0; i < locks_.size(); i += kBatch) {
        open.clear();
        for (std::size_t n = i; n < std::min(locks_.size(), i + kBatch); ++n) {
            if (!locks_[n].held()) errors.add("a held lock expired during the run: raise --ttl");
            open.push_back(locks_[n].release());
        }
        for (auto& operation : open) {
            if (auto answer = operation.get(); !answer) errors.add(answer.error());
        }
    }
    locks_.clear();
}

}  // namespace quorumlock::cli
