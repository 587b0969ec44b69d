// Virtual time for tests: no sleeps, no threads, and every run is the same. The service is the real
// one, but your test controls its clock, its timers and its random numbers. Link
// quorumlock::testing.
//
//   VirtualTime time;
//   ScriptedNodes nodes(3);
//   LockService locks = time.open({.nodes = nodes.factories()}).value();
//   auto lock = locks.acquire("orders:42", {.ttl = 10s}).get();
//   time.advance(10s);
//   EXPECT_FALSE(lock->held());
#pragma once

#include <cstdint>
#include <memory>

#include <quorumlock/lock_service.h>
#include <quorumlock/options.h>
#include <quorumlock/result.h>
#include <quorumlock/time.h>

namespace quorumlock::testing {

class VirtualEnv;

/// Expiries, renewals, timeouts, callbacks and coroutines run on the thread of the test, during
/// run(), advance() or a blocking call. Call everything on that thread.
///
/// A blocking call, such as get(), with_lock(), execute() or the destructor of a service, lets
/// virtual time pass until it is done. So an acquire that waits 5 s in vain takes no real time. If
/// nothing can ever complete the call, it returns `would_deadlock`.
///
/// A service may outlive this object. Time then passes only during blocking calls. If you destroy
/// a service in a callback, it closes while time passes: call advance() afterwards.
class VirtualTime {
  public:
    /// The same seed gives the same random numbers.
    explicit VirtualTime(std::uint64_t seed = 1);
    ~VirtualTime();
    VirtualTime(const VirtualTime&) = delete;
    VirtualTime& operator=(const VirtualTime&) = delete;

    /// Opens a service with options.nodes: scripted nodes, or your own if they need no threads. You
    /// can open several services, also on the same ScriptedNodes, and use
    /// NamedLocks::over(service). Errors as LockService::open(). options.loop must be null.
    Result<LockService> open(ServiceOptions options);

    /// Returns the virtual time. Compare it with Lock::validity_end().
    Instant now() const noexcept;
    /// Runs what is due now, such as answers and callbacks. No time passes.
    void run();
    /// Lets time pass, and runs everything that becomes due, in order. `by` is 0 or more.
    void advance(Nanos by);
    /// Lets time pass without running anything, as if the process had been stopped.
    void skip(Nanos by);

  private:
    std::shared_ptr<VirtualEnv> env_;
};

}  // namespace quorumlock::testing
