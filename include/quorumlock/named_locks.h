// Locks by name, for programs that acquire a lock in one place and release it in another.
//
//   auto locks = NamedLocks::open("redis://10.0.0.1");
//   if (locks->try_acquire("orders:42", 60s).get().value()) {
//       ship_order();
//       auto released = locks->release("orders:42").get();
//       if (!released.has_value()) report(released.error());
//   }
//   auto shipped = locks->execute("orders:42", [] { ship_order(); }, {.wait = 5s});
//   if (!shipped || !shipped->ran()) retry_later();
#pragma once

#include <concepts>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/named_locks_interface.h>

namespace quorumlock {

namespace detail {
class LockTable;
}

/// Remembers the locks that it acquired, and finds them by their names. Two objects don't share
/// their locks, so use one for each part of the program that must not release what another part
/// acquired.
///
/// Any thread may call any method. Can be moved, not copied; moving and destroying must not happen
/// during another call. After a move and in a forked child process, every call returns `closed`.
/// Don't let threads use a static object while the program exits: make it with `new` instead.
///
/// The destructor releases all locks, except that a function of execute_async() that still runs
/// keeps its own.
class NamedLocks final : public NamedLocksInterface {
  public:
    /// Opens a service of its own, with the parameters and errors of LockService::open(). The
    /// destructor closes it.
    static Result<NamedLocks> open(std::vector<std::string> uris = {}, ServiceOptions options = {});
    template <std::convertible_to<std::string_view> Uris>
    static Result<NamedLocks> open(const Uris& uris, ServiceOptions options = {}) {
        return open(detail::split_uris(uris), std::move(options));
    }
    /// Uses a service that exists already. Once it is closed, try_acquire() returns `closed`, but
    /// you can still extend and release the locks that you have.
    static NamedLocks over(LockService& service);

    NamedLocks(NamedLocks&&) noexcept;
    NamedLocks& operator=(NamedLocks&&) noexcept;
    ~NamedLocks() override;

    using NamedLocksInterface::try_acquire;
    [[nodiscard]] Operation<bool> try_acquire(std::string_view resource,
                                              Nanos expiry = kDefaultExpiry,
                                              std::stop_token stop = {}) override;
    Operation<bool> release(std::string_view resource) override;
    QUORUMLOCK_MUST_USE("the extension can fail; stop your work if the lock is lost")
    Operation<bool> extend(std::string_view resource, Nanos expiry = kDefaultExpiry) override;

  protected:
    [[nodiscard]] Operation<bool> try_acquire_with(std::string_view resource,
                                                   const NamedLockOptions& options,
                                                   std::stop_token stop) override;
    [[nodiscard]] Operation<detail::RunHoldPtr> hold_for_run(std::string_view resource,
                                                             const NamedLockOptions& options,
                                                             bool takes_lock,
                                                             std::stop_token stop) override;

  private:
    explicit NamedLocks(std::shared_ptr<detail::LockTable> table);
    void end() noexcept;

    std::optional<LockService> own_;
    std::shared_ptr<detail::LockTable> table_;
};

}  // namespace quorumlock
