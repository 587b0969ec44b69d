// Eight processes that contend for three locks (contender.cpp), and the ledger that checks them.
#pragma once

#include <sys/types.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/support/grant_ledger.h"
#include "tests/support/process.h"
#include "tests/support/temp_dir.h"

namespace quorumlock::testing::faults {

/// BOOTTIME, like the times in the ledger.
Instant now();

/// The longest time that one kind of operation took, and its limit.
struct Took {
    std::string verb;
    Nanos longest{0}, limit{0};

    Nanos beyond() const { return longest - limit; }
};

class Workload {
  public:
    static constexpr int kProcesses = 8;

    /// Returns when the processes have got locks.
    Workload(const std::vector<std::string>& uris, std::chrono::milliseconds max_ttl, int votes);

    GrantLedger& ledger() { return ledger_; }
    std::vector<pid_t> pids() const;
    /// Runs for `span`, and until there are `grants` more. Calls `beside` repeatedly. Throws
    /// std::runtime_error if there are not enough grants, or if a process has ended.
    void go_on(std::chrono::milliseconds span, long grants,
               const std::function<void()>& beside = nullptr);
    /// The longest delay with which this machine woke a sleeping thread. Operations that exceed
    /// their limits by this much may be late because of the machine.
    Nanos machine_late() const { return late_; }
    /// The unshared memory of each process in KiB.
    std::vector<long> memory() const;
    /// Ends all processes. Returns the longest operation of each kind.
    std::vector<Took> end();

  private:
    std::string what_ended();

    const TempDir dir_;
    GrantLedger ledger_{dir_.file("ledger")};
    std::vector<std::unique_ptr<Process>> running_;
    Nanos late_{0};
};

}  // namespace quorumlock::testing::faults
