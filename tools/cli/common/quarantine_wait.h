// `run` and `acquire` without --wait outlast a quarantine, so that a restart costs no cron job its
// run. They still don't wait for another holder.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/lock_service.h>

#include "tools/cli/common/context.h"
#include "tools/cli/common/signals.h"

namespace quorumlock::cli {

struct WantedLocks {
    std::vector<std::string> names;
    bool shared = false;
    int slots = 0;  ///< 0: they are not a semaphore.
    int permits = 1;
};

class QuarantineWait {
  public:
    /// The references must outlive this.
    QuarantineWait(const Context& context, LockService& service, WantedLocks wanted, bool quiet);

    /// Calls `attempt`, and again after each quarantine that has made it fail. Returns `contended`
    /// if another client has the locks meanwhile. The last three are as in wait_interruptibly().
    template <class Attempt>
    auto outlast(const Attempt& attempt, SignalSource& signals, std::optional<int>& interrupted_by,
                 const std::function<bool(int signal)>& ends = asks_to_end) -> decltype(attempt()) {
        for (;;) {
            auto result = attempt();
            if (result || interrupted_by || !is_worth_waiting(result.error())) return result;
            if (auto held = await_end(signals, interrupted_by, ends)) return *std::move(held);
            if (interrupted_by) return result;
        }
    }

  private:
    /// What one server has shown of one lock.
    struct Seen {
        std::optional<std::uint64_t> first_fence;
        std::string token;  ///< Of a holder that excludes us. Empty: none.
        Instant token_since{};
    };

    bool is_worth_waiting(const Error& error);
    /// Returns the error if another client has the locks.
    std::optional<Error> await_end(SignalSource& signals, std::optional<int>& interrupted_by,
                                   const std::function<bool(int signal)>& ends);
    std::optional<Error> find_holder();
    std::optional<Error> check_slots();
    bool is_held(const std::string& name, const Inspection& seen);
    bool was_held(const std::string& name, const Inspection& seen);
    bool excludes_us(const std::string& token) const;
    void announce(Nanos left);

    const Context& context_;
    LockService& service_;
    const WantedLocks wanted_;
    bool is_silent_;
    std::optional<Instant> give_up_at_;
    std::map<std::pair<std::string, std::size_t>, Seen> seen_;  ///< By name and node.
};

}  // namespace quorumlock::cli
