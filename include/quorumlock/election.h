// Leader election: of all processes that take part, at most one leads at a time.
//
//   const auto lead = [](std::uint64_t term, const std::stop_token& stop) {
//       while (!stop.stop_requested()) schedule_next_job(term);
//   };
//   const Election election(locks, "scheduler", {.on_term = lead});
#pragma once

#include <quorumlock/detail/standard.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include <quorumlock/error.h>
#include <quorumlock/lock_service.h>
#include <quorumlock/time.h>

namespace quorumlock {

/// What an Election calls, and how fast a leader is replaced. The functions are called one at a
/// time on a thread of the service, or in your libuv loop. They must not throw, and should
/// return soon: while one runs, the next one waits. on_lost does not wait for other callbacks of
/// the service, so it may run at the same time as these. Don't end another Election in it.
struct ElectionOptions {
    /// A leader that dies is replaced after this time. See AcquireOptions::ttl.
    Nanos ttl = std::chrono::seconds(10);
    /// This process leads now. `term` is larger than that of every leader before. Send it with all
    /// that you write, so that what you write to can refuse a former leader.
    std::function<void(std::uint64_t term)> on_elected{};
    /// This process no longer leads, and takes part again. Not called after resign().
    std::function<void()> on_lost{};
    /// This process no longer takes part: the service was closed, an option, a URI or the password
    /// is wrong, or the nodes cannot renew a lock (Dapr). Without this function, a mistake goes to
    /// stderr, and a candidate that the servers refuse stands again after a growing pause.
    std::function<void(const Error& why)> on_end{};
    /// Like on_elected, for a leader's loop. It runs on a thread of its own, so it may block, also
    /// in calls of the service. `stop` is stopped as soon as the term ends, also by resign(). In
    /// your libuv loop and in virtual time there is no such thread, so there it must return soon.
    /// Nothing waits for a coroutine or a future that it returns, and the compiler cannot warn.
    std::function<void(std::uint64_t term, std::stop_token stop)> on_term{};
};

/// Takes part in an election until it is destroyed. While another process leads, or too few servers
/// reply, it waits.
///
/// The leader is the holder of the lock `name`. So `quorumlock leader NAME` shows it, if
/// ServiceOptions::label is set.
///
/// Closing or shutting down the service ends the term, but another process can lead only when
/// on_term and on_lost have returned. Nothing waits for a thread of yours that polls leads(), so
/// join it before you resign or stop the service. Otherwise the next leader can overlap with it.
///
/// Any thread may call any method. An Election may outlive its service. Make it after fork(): in a
/// child, the parent's election never leads, and warns of that if you ask it.
class Election {
  public:
    Election(LockService& locks, std::string name, ElectionOptions options);
    Election(Election&&) noexcept = default;
    Election& operator=(Election&& other) noexcept;
    /// The same as resign().
    ~Election();

    /// Returns true while this process leads. Reads the clock at each call, so ask again before
    /// each step that only the leader may take.
    bool leads() const noexcept;
    /// Returns the number of this process's term, which is Lock::fence(). 0: it does not lead.
    std::uint64_t term() const noexcept;
    /// Stops taking part. If this process leads, another one can lead at once. Waits for a function
    /// of ElectionOptions that runs on another thread. None is called after that.
    ///
    /// A callback of the service cannot wait for an on_term that waits for callbacks, as
    /// sync_wait() and once() do. Then this returns at once, and another process can lead when
    /// on_term has returned. Keep what on_term uses alive until then. In on_term, prefer get() to
    /// a std::future, because this cannot see a wait for a future.
    void resign() noexcept;

  private:
    class Candidate;
    std::shared_ptr<Candidate> candidate_;
};

/// Finds out who leads, without taking part. Inspection::holder is different for each term, and
/// empty while nobody leads. Inspection::label() is the leader's ServiceOptions::label.
///
/// Pass the last `holder` as `known` to wait for a change. This asks the servers twice a second,
/// so it may miss a shorter term, and `stop` may take that long. It waits while too few reply.
///
/// Errors: `rejected_by_server`, `unsupported` (Dapr), `cancelled`, `closed`, `invalid_argument`.
[[nodiscard]] Operation<Inspection> observe_leader(LockService& locks, std::string_view name,
                                                   std::optional<std::string_view> known = {},
                                                   std::stop_token stop = {});

}  // namespace quorumlock
