// Reads the memory of each Redis primary that has a maxmemory, on connections of its own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tools/cli/common/context.h"

namespace quorumlock::cli {

struct ServerMemory {
    std::string server;
    std::int64_t free = 0;  ///< The bytes below maxmemory. It is negative above it.
    bool evicts = false;
    /// The entries of each hash table. A database has one for its keys, and one for their TTLs.
    std::vector<std::int64_t> tables{};
};

class MemoryWatch {
  public:
    /// Returns the time until that server's next reading, or nullopt to stop reading it.
    using OnReading = std::function<std::optional<Nanos>(const ServerMemory&)>;

    /// Blocks until it has read each server that is connected according to `nodes`. Later readings
    /// come on another thread. Servers that refuse INFO are left out.
    MemoryWatch(const Settings& settings, const std::vector<NodeInfo>& nodes, OnReading on_reading);
    ~MemoryWatch();

    /// Starts the later readings. Throws std::system_error if their thread cannot start.
    void keep_reading();

  private:
    class Loop;
    std::unique_ptr<Loop> loop_;
};

}  // namespace quorumlock::cli
