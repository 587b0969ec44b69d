// Ends a run before its keys fill a server, which would then refuse all locks or evict other keys.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tools/cli/bench/plan.h"
#include "tools/cli/servers/memory_watch.h"

namespace quorumlock::cli {

class MemoryGuard {
  public:
    /// The arguments must outlive this.
    MemoryGuard(const Context& context, const BenchPlan& plan, BenchWindow& window)
        : context_(context), plan_(plan), window_(window) {}

    /// Watches the servers. If the workload keeps only a few keys, it reads each server once.
    void start(const Settings& settings, const std::vector<NodeInfo>& nodes);
    /// See MemoryWatch::OnReading.
    std::optional<Nanos> on_reading(const ServerMemory& memory);
    /// The locks of --hold take no more memory from now on.
    void on_locks_held() noexcept { holds_all_ = true; }
    /// Stops watching. If it has ended the run, it prints why, and returns that.
    RunError finish();

  private:
    struct Room {
        std::int64_t reserve = 0;      ///< The bytes that stay free.
        std::int64_t ample_until = 0;  ///< The run cannot have filled the server before this time.
    };

    std::optional<Nanos> on_cache_reading(const ServerMemory& memory);
    std::optional<Nanos> end_run(const ServerMemory& memory);
    bool takes_locks() const { return plan_.hold > 0 && !holds_all_; }
    bool leaves_counters() const;
    std::string advice() const;

    const Context& context_;
    const BenchPlan& plan_;
    BenchWindow& window_;
    std::atomic<bool> holds_all_ = false;
    std::map<std::string, Room> rooms_;  ///< By server.
    std::optional<ServerMemory> nearly_full_;
    std::optional<MemoryWatch> watch_;
};

}  // namespace quorumlock::cli
