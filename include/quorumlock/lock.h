// A lock that you hold.
//
//   Result<Lock> lock = locks.acquire("orders:42", {.ttl = 30s}).get();
//   if (!lock) return report(lock.error());
//   if (lock->held()) write_order(lock->fence());
//   if (auto released = lock->release().get(); !released) report(released.error());
#pragma once

#include <quorumlock/detail/standard.h>

#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/operation.h>
#include <quorumlock/time.h>

namespace quorumlock {

class Lock;

namespace detail {
class Core;
class Lease;
class ServiceRef;
/// Begins a block of work, whose lock outlasts an exit for a moment. Error: `closed`.
Result<void> begin_block(const Lock& lock);
/// Releases the lock at the end of a block of work, and says whether it was held until then.
/// It does not wait for a reconnect, and `stop` ends its wait for stalled servers.
/// Errors: `lost`, `closed`.
Operation<void> end_block(Lock& lock, const std::stop_token& stop = {});
/// The same for with_lock(). It blocks, and its only error is `lost`.
Result<void> end_with_lock(Lock& lock, const std::stop_token& stop);
}  // namespace detail

/// Owns one acquired lock. Can be moved, not copied. The destructor releases the lock in the
/// background: it does not block and does not throw.
///
/// Any thread may call any method at any time, except that moving and destroying must not happen
/// during another call. A Lock may outlive its service, and stays held: see LockService::close().
///
/// A Lock is empty if it was default-constructed or moved from. An empty or detached Lock is not
/// held, and extend() and release() return `not_held`.
///
/// Locks are not re-entrant. If you acquire a resource that you hold, you wait for yourself.
class Lock {
  public:
    Lock() noexcept = default;
    Lock(Lock&& other) noexcept;
    Lock& operator=(Lock&& other) noexcept;
    ~Lock();

    /// Returns true while you may act as the holder. Reads the clock at each call, so ask again
    /// before each step that must not happen without the lock. False from the moment release() is
    /// called, and for ever once the lock is lost.
    QUORUMLOCK_MUST_USE("held() only reports; stop your work if it is false")
    bool held() const noexcept;
    /// Returns the time for which the lock stays valid unless it is extended. Zero if it is not
    /// held. With a TTL above ServiceOptions::max_ttl, this is the part that the servers have
    /// confirmed: at most max_ttl. The service confirms the rest in the background.
    Nanos remaining() const noexcept;
    /// Returns the instant at which remaining() reaches zero.
    Instant validity_end() const noexcept;
    /// Returns the fencing token. Every new holder gets a larger number than the one before.
    /// Readers that hold a lock together may have the same number. 0 if
    /// the nodes keep no such numbers (Dapr) or AcquireOptions::fence was false.
    std::uint64_t fence() const noexcept;
    /// Returns the token with which another process can extend or release the lock: 32 letters and
    /// digits. Valid until this object is destroyed or assigned to. Empty if the Lock is empty.
    std::string_view token() const noexcept;
    /// Returns the name of the resource. Valid as long as token().
    std::string_view resource() const noexcept;
    /// Returns the number of the place, from 0, if LockService::acquire_slot() returned this lock.
    /// Otherwise -1.
    int slot() const noexcept;
    /// Returns how many nodes are known to hold the lock.
    int votes() const noexcept;
    /// Returns how many nodes the service has.
    int node_count() const noexcept;
    /// Returns the names of the nodes that are known to hold the lock.
    std::vector<std::string> nodes() const;

    /// Returns a token that is stopped when the lock is lost: at the latest when its validity ends
    /// by the local clock, even if all servers hang. It is not stopped if you release the lock in
    /// time.
    ///
    /// A std::stop_callback on it runs on a thread of the service, or in your libuv loop. It waits
    /// only for those on the same token, so it may run at the same time as your other callbacks.
    /// Each callback that blocks delays the token by about 2 ms. In your own loop, it delays the
    /// token for as long as it blocks.
    std::stop_token lost() const;

    /// Asks a majority to keep the lock for `ttl` from now. Never shortens it. `ttl`: 10 ms ..
    /// 24 h.
    ///
    /// Errors: `lost` (stop your work), `no_quorum` (the lock stays valid until validity_end()),
    /// `not_held`, `unsupported` (Dapr), `invalid_argument`.
    QUORUMLOCK_MUST_USE("the extension can fail; stop your work if the lock is lost")
    Operation<void> extend(Nanos ttl);
    /// Turns a writer's lock into a reader's, and lets no other writer in between. Finish your
    /// writes first: other readers may start before the operation is done. Afterwards token() and
    /// fence() are the reader's. The expiry, the renewal and lost() carry on. A reader's lock stays
    /// as it is.
    ///
    /// Errors: `lost` (stop your work), `not_held`. After these you are still the writer:
    /// `no_quorum`, `rejected_by_server`, `unsupported`, `invalid_argument` (a slot or a job).
    QUORUMLOCK_MUST_USE("the downgrade can fail; stop your work if the lock is lost")
    Operation<void> downgrade();
    /// Releases the lock on all nodes. held() is false when this call returns, before the operation
    /// is done. Success does not prove that you held the lock until now: after a loss, the nodes
    /// may still have your key.
    ///
    /// Errors: `not_held` if the nodes no longer had your key; `no_quorum` if too few nodes
    /// replied within ServiceOptions::outage_grace. The release is then repeated until the service
    /// closes. You need not await it: a close waits for it as for the destructor's release.
    Operation<void> release();
    /// Gives the lock up now, and lets the nodes keep it for `delay` from now: up to 24 h, which
    /// may be shorter or longer than its TTL. Once the operation is done, that holds even if this
    /// process exits. token() no longer releases it. A `delay` of zero or less is release().
    ///
    /// Errors: `not_held` if the lock was gone already; `no_quorum` if too few nodes replied, so it
    /// is repeated until the service closes. After these you still hold it: `unsupported` (Dapr),
    /// and `invalid_argument`, which RestartGuard::strict also returns for more than max_ttl.
    Operation<void> release_after(Nanos delay);

    /// Gives the lock up without a release, and stops the renewal. The nodes keep the lock until
    /// its ttl ends, or until it is released by its token. token(), resource() and fence() stay as
    /// they are. An extend() that is not done yet fails, so wait for it first.
    ///
    /// A detached lock is guarded against restarts only for ServiceOptions::max_ttl. So under
    /// RestartGuard::strict, a lock with more time left is not detached: you get a warning, and
    /// held() stays true.
    void detach() noexcept;

  private:
    friend class detail::Core;
    friend class detail::ServiceRef;
    explicit Lock(detail::Lease* lease) noexcept : lease_(lease) {}
    detail::Lease* lease_ = nullptr;
};

}  // namespace quorumlock
