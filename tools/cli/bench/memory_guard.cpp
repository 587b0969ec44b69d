#include "tools/cli/bench/memory_guard.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <system_error>

#include "tools/cli/bench/hold.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {

namespace {

/// A run may take nine tenths of the free memory, and some more for the buffers of its connections.
constexpr std::int64_t kReserveDivisor = 16;
/// A full cache still shows some free memory, because it evicts whole keys.
constexpr std::int64_t kMinCacheReserve = 1'048'576;
constexpr std::int64_t kForOthers = 65'536, kCounterBytes = 150, kLockBytes = 512;
/// A lock, its counter and their commands.
constexpr std::int64_t kCycleBytes = 1024;
constexpr Nanos kMaxInterval = std::chrono::seconds(1);

/// Without a minimum, a few runs in a row would use up the reserve. The cycles that are in flight
/// when the run ends still leave their counters.
std::int64_t min_reserve(const BenchPlan& plan, std::uint64_t requested_holds) {
    const int in_flight = plan.rate > 0 ? 1 : std::max(plan.workers, plan.threads);
    const auto processes = static_cast<std::uint64_t>(plan.processes);
    const auto next_locks = static_cast<std::int64_t>(
        std::min(processes * plan.hold - requested_holds, processes * HeldLocks::kBatch));
    return kForOthers + in_flight * kCounterBytes + next_locks * kLockBytes;
}

/// An upper bound for the keys that this workload adds to a server that has `free` bytes.
double max_new_keys(const BenchPlan& plan, bool leaves_counters, std::int64_t free) {
    constexpr double kMinKeyBytes = 64, kMaxKeysPerLock = 4;
    const double fitting = static_cast<double>(free) / kMinKeyBytes;
    const double locks = static_cast<double>(plan.hold) + std::max(plan.workers, plan.threads);
    double keys = kMaxKeysPerLock * plan.processes * locks;
    if (leaves_counters) {
        if (plan.rate_to > 0 || (plan.cycles == 0 && plan.rate <= 0)) return fitting;
        keys += static_cast<double>(plan.warmup) +
                (plan.cycles > 0 ? static_cast<double>(plan.cycles) : plan.rate * plan.seconds);
    }
    return std::min(keys, fitting);
}

/// A hash table doubles in one step when its entries pass a power of two, and a cache then evicts
/// to pay for it. Returns the bytes for the tables that `new_keys` can make double.
std::int64_t table_growth(const ServerMemory& memory, double new_keys) {
    constexpr std::int64_t kBytesPerEntry = 16;
    std::int64_t bytes = 0;
    for (const std::int64_t entries : memory.tables) {
        const auto size = static_cast<double>(std::bit_ceil(static_cast<std::uint64_t>(entries)));
        if (static_cast<double>(entries) + new_keys > size) bytes += entries * kBytesPerEntry;
    }
    return bytes;
}

/// A time in which this workload cannot use these bytes.
Nanos time_to_use(const BenchPlan& plan, bool takes_locks, std::int64_t free) {
    constexpr double kMaxBytesPerSecond = 100e6, kMaxBytesPerCycle = 4096;
    double speed = kMaxBytesPerSecond;
    double rate = std::max(plan.rate, plan.rate_to);
    if (plan.pause > Nanos{0}) rate = plan.threads * 1e9 / static_cast<double>(plan.idle());
    if (rate > 0 && !takes_locks) speed = std::min(speed, rate * kMaxBytesPerCycle);
    const double seconds = std::clamp(static_cast<double>(free) / speed, 0.001, 3600.0);
    return std::chrono::duration_cast<Nanos>(std::chrono::duration<double>(seconds));
}

}  // namespace

void MemoryGuard::start(const Settings& settings, const std::vector<NodeInfo>& nodes) {
    watch_.emplace(settings, nodes,
                   [this](const ServerMemory& memory) { return on_reading(memory); });
    try {
        watch_->keep_reading();
    } catch (const std::system_error& error) {
        window_.start_error = error.code().value();
        window_.end(bench_now());
    }
}

std::optional<Nanos> MemoryGuard::on_reading(const ServerMemory& memory) {
    if (nearly_full_) return std::nullopt;
    if (memory.evicts) return on_cache_reading(memory);
    const bool taking = takes_locks();
    if (!taking && !leaves_counters()) return std::nullopt;
    const auto known = rooms_.find(memory.server);
    // A server that others have filled takes no keys, and the run reports its refusals.
    if (memory.free <= 0 && (known == rooms_.end() || bench_now() < known->second.ample_until)) {
        rooms_.erase(memory.server);
        return kMaxInterval;
    }
    Room& room =
        rooms_.try_emplace(memory.server, Room{memory.free / kReserveDivisor}).first->second;
    if (memory.free >= std::max(room.reserve, min_reserve(plan_, window_.requested_holds))) {
        const Nanos time = time_to_use(plan_, taking, memory.free);
        room.ample_until = time > 2 * kMaxInterval ? bench_now() + time.count() : 0;
        return std::min(time, kMaxInterval);
    }
    return end_run(memory);
}

/// A full cache refuses nothing, so the run ends whoever has filled it.
std::optional<Nanos> MemoryGuard::on_cache_reading(const ServerMemory& memory) {
    const bool taking = takes_locks();
    std::int64_t reserve = min_reserve(plan_, window_.requested_holds) +
                           kCycleBytes * plan_.processes * std::max(plan_.workers, plan_.threads);
    if (!taking && !leaves_counters())
        return memory.free < reserve ? end_run(memory) : std::nullopt;
    const Room& room =
        rooms_.try_emplace(memory.server, Room{memory.free / kReserveDivisor}).first->second;
    reserve += std::max(room.reserve, kMinCacheReserve) +
               table_growth(memory, max_new_keys(plan_, leaves_counters(), memory.free));
    if (memory.free < reserve) return end_run(memory);
    return std::min(time_to_use(plan_, taking, memory.free - reserve), kMaxInterval);
}

std::optional<Nanos> MemoryGuard::end_run(const ServerMemory& memory) {
    nearly_full_ = memory;
    window_.ended_for_memory = true;
    window_.end(bench_now());
    return std::nullopt;
}

RunError MemoryGuard::finish() {
    watch_.reset();
    if (!nearly_full_) return {};
    const std::string text =
        "stopped early, because " + one_line(nearly_full_->server) +
        " is near its maxmemory, where it would " +
        (nearly_full_->evicts ? "evict other programs' keys; " : "refuse everybody's locks; ") +
        advice();
    context_.fail("bench", Error(Errc::no_quorum, text));
    return {.text = text, .needs_a_person = true};
}

bool MemoryGuard::leaves_counters() const {
    return plan_.acquire.fence && !plan_.reuse_names && !plan_.acquire.renew.on;
}

std::string MemoryGuard::advice() const {
    const std::int64_t for_one_worker = kForOthers + kCounterBytes + kCycleBytes * plan_.processes;
    if (nearly_full_->evicts && nearly_full_->free < for_one_worker)
        return "not even one worker fits, so raise maxmemory or measure another server";
    if (!leaves_counters() && plan_.hold == 0)
        return "each worker needs some memory, so lower --workers or raise maxmemory";
    if (!leaves_counters()) return "each held lock takes memory, so lower --hold";
    return std::string("each new name leaves a fencing counter for a few minutes, so ") +
           (plan_.hold > 0 ? "lower --hold, " : "") + "set a lower --rate or add --reuse-names";
}

}  // namespace quorumlock::cli
