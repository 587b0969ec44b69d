// Rule (e). This checker sees every command that a server reads, and keeps the ledger up to date.
//
// - An ACQUIRE is sent once: each server that can execute it reads its token at most once (rules
//   N2, N9 and A2), or once more by rule F9. A REPAIR comes only after an EXTEND of its token (rule
//   H1), and is written only while its lock is held (rule H2).
// - No undo is overtaken: no server executes a SET after it has read a RELEASE of the same token
//   (rules N5, N6 and N9). If a server refuses CLIENT KILL, or what makes it safe, rule N6 promises
//   less. The undo is then repeated, and Leftovers checks the result.
// - No command makes a lease end earlier than before (rule E2).
// - A service changes only its own locks: RELEASE and EXTEND change no key but that of their token,
//   and CLIENT KILL names only connections of the same service (rule N6).
// - No EXTEND is read after a RELEASE of its token (rule N9), where the same can be promised.
// - A service sends a RELEASE only for tokens that it made or was asked to release. The key of a
//   detached lock is deleted only by a service that was asked to.
// - A sidecar gets one lock request for each token (rule N2). It gets the unlock request only when
//   nobody waits for the reply to the lock request any more (rule D4).
#pragma once

#include "tests/sim/checkers/queues.h"
#include "tests/sim/checkers/renewals.h"
#include "tests/sim/checkers/retries.h"
#include "tests/sim/checkers/votes.h"
#include "tests/sim/dapr/dapr_api.h"

namespace quorumlock::sim {

class Commands {
  public:
    Commands(World& world, Ledger& ledger, Renewals& renewals, Retries& retries, Queues& queues,
             Votes& votes, Verdict& verdict)
        : world_(world),
          ledger_(ledger),
          renewals_(renewals),
          retries_(retries),
          queues_(queues),
          votes_(votes),
          verdict_(verdict) {}

    void read(SimServer& server, Link* link, std::int64_t written,
              const std::vector<std::string_view>& words);
    /// Returns the attempt whose vote has changed, or null.
    Attempt* key_set(SimServer& server, Link* link, std::string_view key, std::string_view value,
                     WallMicros expires);
    void key_loaded(SimServer& server, std::string_view value);
    Attempt* key_gone(SimServer& server, Link* link, std::string_view key, std::string_view value,
                      Gone why);
    // Requests that come through a Dapr sidecar (commands_sidecar.cpp).
    void sidecar_reads_lock(SimServer& server, SimProcess& process, int service,
                            std::int64_t written, const DaprAsk& ask);
    void sidecar_reads_unlock(SimServer& server, SimProcess& process, const DaprAsk& ask,
                              bool lock_open);
    void sidecar_acts(std::string_view owner);
    void sidecar_undid(SimServer& server, std::string_view owner, bool delivered);
    /// The keys that the server has lost or that we have deleted no longer keep rivals out.
    void excuse_ended_keys(int node, std::string_view why);

    int sets() const noexcept { return sets_; }

  private:
    void read_set(SimServer& server, Link& link, std::int64_t written,
                  const std::vector<std::string_view>& words);
    void read_acquire(SimServer& server, Link& link, std::int64_t written,
                      std::string_view resource, std::string_view token, std::string_view ttl);
    void read_repair(Link& link, std::int64_t written, Attempt& attempt, std::string_view ttl);
    void read_script(SimServer& server, Link& link, std::int64_t written,
                     const std::vector<std::string_view>& words);
    void note_unwritten(SimServer& server, Attempt& attempt, Nanos ttl);
    void read_kill(SimServer& server, Link& link, std::string_view id);
    bool is_ordered(const Attempt& attempt, const SimServer& server) const noexcept;
    std::int64_t promise_of(std::int64_t written, Nanos ttl) const noexcept;

    World& world_;
    Ledger& ledger_;
    Renewals& renewals_;
    Retries& retries_;
    Queues& queues_;
    Votes& votes_;
    Verdict& verdict_;
    std::string_view changing_;  ///< The token of the command that is being executed.
    bool sidecar_ = false;       ///< One of our sidecars executes the command.
    bool acquiring_ = false;     ///< That command is an ACQUIRE.
    std::int64_t promise_ = 0;   ///< Until when the command lets its client hold the lock.
    int sets_ = 0;
};

}  // namespace quorumlock::sim
