// For `nodes`: finds out whether servers would accept a lock, without writing anything. It opens
// one connection to each server, in a thread of its own.
#pragma once

#include <atomic>
#include <cstddef>
#include <future>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <quorumlock/time.h>

#include "tools/cli/common/context.h"

namespace quorumlock::cli {

/// The Refusal::what of a key. The others are commands.
inline constexpr const char* kKeySubject = "key";

/// What one node has answered. For a cluster, it has the answers of all primaries.
struct WriteCheck {
    /// Something that this user cannot do, although other users or kinds of locks may work.
    struct Refusal {
        std::string what;  ///< The same on all versions of the server, unlike `text`.
        std::string text;
        bool by_acl = true;            ///< False: the server lacks the command.
        std::string without_advice{};  ///< Only for a key: `text` without its advice.
    };
    /// An error that we cannot explain, so it may or may not stop locks.
    struct OddError {
        std::string what;  ///< Equal if two servers give the same error for the same question.
        std::string text;
        bool harmless = false;  ///< Locks have another way.
    };
    /// A server's start, or the restart or failover that its mark names.
    struct Start {
        Instant at{};
        bool is_failover = false;
    };
    std::string fault;          ///< Why nobody gets a lock there, or why the check has failed.
    bool writes_stall = false;  ///< That is the `fault`: it answers only reads.
    std::vector<Refusal> refusals;
    std::vector<OddError> odd_errors;
    std::vector<Start> starts;         ///< Only with CheckScope::for_restart.
    std::size_t servers = 0;           ///< How many have answered all questions.
    std::set<std::string> accepted;    ///< Named as in Refusal::what.
    std::optional<Nanos> clock_ahead;  ///< Of this machine's. Not known for a cluster.
    bool unfinished = false;           ///< The limit of WriteChecks::wait() has passed.
};

struct CheckScope {
    bool fence = true;  ///< Also the commands for fencing tokens.
    /// Also the servers' starts and, with `fence`, TIME in scripts. It takes another round trip.
    bool for_restart = false;
};

class WriteChecks {
  public:
    /// Starts to check the nodes that are `wanted`.
    WriteChecks(Settings settings, CheckScope scope, const std::vector<bool>& wanted);
    ~WriteChecks();

    void cancel(std::size_t node) noexcept { wanted_[node] = false; }
    /// Returns an entry for each node. Without a `limit`, each step may take connect_timeout. Call
    /// it once.
    std::vector<WriteCheck> wait(Nanos limit = Nanos::max());

  private:
    class Loop;

    const Settings settings_;
    const CheckScope scope_;
    std::vector<std::atomic<bool>> wanted_;
    std::atomic<Nanos> limit_{Nanos::max()};
    std::future<std::vector<WriteCheck>> results_;
};

}  // namespace quorumlock::cli
