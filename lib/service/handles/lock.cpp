// The Lock handle: reads the lease's atomic members, and sends everything else to the loop.
#include <algorithm>
#include <format>
#include <memory>
#include <utility>

#include <quorumlock/lock.h>

#include "lib/base/spelling.h"
#include "lib/base/text.h"
#include "lib/env/system.h"
#include "lib/service/handles/service_ref.h"
#include "lib/service/handles/service_state.h"

namespace quorumlock {

using detail::Hold;
using detail::ServiceState;
using detail::Verb;

namespace {

/// Rule P3. Keep the result until the lock's own end is queued, so that the nodes see that first.
std::unique_ptr<Lock> take_claim(detail::Lease& lease) noexcept {
    if (lease.claim.load(std::memory_order_relaxed) == nullptr) return nullptr;
    return std::unique_ptr<Lock>(lease.claim.exchange(nullptr));
}

void end_by_holder(detail::Lease& lease) noexcept {
    if (lease.end_hold(Hold::let_go)) lease.note_given_up(lease.keep->env().now());
}

/// Returns the handle's lease to the loop. Never blocks, never throws.
void drop_handle(detail::Lease* lease) noexcept {
    end_by_holder(*lease);
    const auto claim = take_claim(*lease);
    lease->basis.reset();
    // Keeps the service alive until this call has ended.
    std::shared_ptr<ServiceState> keep = std::move(lease->keep);
    if (keep->runner().forked()) {
        // The parent still holds the lock. Its threads may have been using the service at the fork,
        // so leak the child's copy.
        new (std::nothrow) std::shared_ptr<ServiceState>(std::move(keep));
        return;
    }
    keep->runner().run_in_loop(detail::WatchedLease::of(*lease));
}

bool has_no_lock(const detail::Lease* lease) noexcept {
    return lease == nullptr || lease->hold() == Hold::detached;
}

Operation<void> no_lock(const Lock& lock) {
    const Error error(Errc::not_held,
                      "this Lock holds nothing: it was never acquired, was detached or handed "
                      "over, or was moved to another object");
    return Operation<void>::ready(detail::with_name(lock.resource(), error));
}

std::optional<Error> check_downgrade(const detail::Lease& lease, const nodes::Abilities& nodes) {
    if (!lease.may_downgrade) {
        return Error(Errc::invalid_argument,
                     "a slot, or the lock of a job or a leader, cannot be downgraded");
    }
    if (nodes.shared && nodes.swap) return std::nullopt;
    return Error(Errc::unsupported, "these nodes cannot downgrade a lock; Redis and Valkey can");
}

}  // namespace

Lock::Lock(Lock&& other) noexcept : lease_(std::exchange(other.lease_, nullptr)) {}

Lock& Lock::operator=(Lock&& other) noexcept {
    if (this != &other) {
        if (lease_ != nullptr) drop_handle(lease_);
        lease_ = std::exchange(other.lease_, nullptr);
    }
    return *this;
}

Lock::~Lock() {
    if (lease_ != nullptr) drop_handle(lease_);
}

bool Lock::held() const noexcept { return remaining() > Nanos{0}; }

Nanos Lock::remaining() const noexcept {
    if (lease_ == nullptr || lease_->hold() != Hold::held || lease_->keep->runner().forked()) {
        return Nanos{0};
    }
    if (lease_->basis && !lease_->basis->held()) return Nanos{0};
    return std::max(Nanos{0}, validity_end() - lease_->keep->env().now());
}

Instant Lock::validity_end() const noexcept {
    if (lease_ == nullptr) return {};
    const Instant own = lease_->validity_end();
    return lease_->basis ? std::min(own, lease_->basis->validity_end()) : own;
}

std::uint64_t Lock::fence() const noexcept {
    return lease_ == nullptr ? 0 : static_cast<std::uint64_t>(lease_->fence());
}

std::string_view Lock::token() const noexcept {
    return lease_ == nullptr ? std::string_view{} : lease_->token().view();
}

std::string_view Lock::resource() const noexcept {
    if (lease_ == nullptr) return {};
    return lease_->resource().substr(lease_->keep->core().settings().options.prefix.size());
}

/// "{orders}:3" -> 3. Rule S1.
int Lock::slot() const noexcept {
    const std::string_view name = resource();
    const std::size_t colon = name.rfind(':');
    if (colon == name.npos || name.find('{') > colon || name.size() - colon > 4) return -1;
    return std::max(parse_number<int>(name.substr(colon + 1)).value_or(-1), -1);
}

int Lock::votes() const noexcept { return lease_ == nullptr ? 0 : lease_->holders().size(); }

int Lock::node_count() const noexcept {
    return lease_ == nullptr ? 0 : lease_->keep->core().node_count();
}

std::vector<std::string> Lock::nodes() const {
    std::vector<std::string> names;
    if (lease_ == nullptr) return names;
    lease_->holders().each([&](int node) {
        names.push_back(lease_->keep->core().labels()[static_cast<std::size_t>(node)]);
    });
    return names;
}

std::stop_token Lock::lost() const {
    if (lease_ == nullptr) return {};
    return lease_->keep->lost_token(*lease_);
}

Operation<void> Lock::extend(Nanos ttl) {
    if (has_no_lock(lease_)) return no_lock(*this);
    if (lease_->basis) (void)lease_->basis->extend(ttl);
    return ServiceState::start<void>(lease_->keep, Verb::extend_lock,
                                     [&](auto& call, auto& settings) {
                                         call.lease = lease_;
                                         call.ttl = ttl;
                                         call.refuse(detail::check_extend(ttl, settings));
                                     });
}

Operation<void> Lock::downgrade() {
    if (has_no_lock(lease_)) return no_lock(*this);
    return ServiceState::start<void>(lease_->keep, Verb::downgrade,
                                     [&](auto& call, auto& settings) {
                                         call.lease = lease_;
                                         call.refuse(check_downgrade(*lease_, settings.abilities));
                                     });
}

Operation<void> Lock::release() { return release_after(Nanos{0}); }

Operation<void> Lock::release_after(Nanos delay) {
    return detail::ServiceRef::release(*this, delay, nullptr);
}

Operation<void> detail::ServiceRef::release(Lock& lock, Nanos delay, const std::stop_token* block) {
    Lease* const lease = lock.lease_;
    if (lease == nullptr) return no_lock(lock);
    if (delay > Nanos{0}) {
        if (const auto refused = check_delay(delay, lease->keep->core().settings()))
            return lease->keep->done_operation<void>(with_name(lock.resource(), *refused));
        Core::keep_for(lock, delay);
    }
    end_by_holder(*lease);  // rule R4: before the first byte of the release leaves
    if (has_no_lock(lease)) return no_lock(lock);
    const auto claim = take_claim(*lease);
    if (lease->basis) (void)release(*lease->basis, delay, block);
    auto started =
        ServiceState::start<void>(lease->keep, Verb::release_lock, [&](auto& call, auto&) {
            call.lease = lease;
            call.ttl = delay;
            call.ends_block = block != nullptr;
        });
    if (block != nullptr) handle_of(started)->watch_stop(*block);
    return started;
}

void detail::ServiceRef::rest_on(Lock& lock, std::shared_ptr<Lock> basis) {
    lock.lease_->keep->share_lost_token(*lock.lease_, *basis->lease_);
    lock.lease_->basis = std::move(basis);
}

bool detail::ServiceRef::set_use(const Lock& lock, Use use) noexcept {
    Lease* const lease = lock.lease_;
    if (lease == nullptr) return true;
    bool open = !lease->basis || set_use(*lease->basis, use);
    if (std::unique_ptr<Lock> claim = take_claim(*lease)) {
        open = set_use(*claim, use) && open;
        lease->claim = claim.release();
    }
    lease->worker.store(env::thread_tag(), std::memory_order_relaxed);
    return open && lease->settle_use(use) != Use::closed;
}

bool detail::Core::was_closed(const Lock& lock) noexcept {
    return lock.lease_ != nullptr && lock.lease_->hold() == Hold::closed;
}

bool detail::ServiceRef::was_lost(const Lock& lock) noexcept {
    return lock.lease_ != nullptr && lock.lease_->hold() == Hold::lost;
}

bool detail::ServiceRef::met_evictions(const Lock& lock) noexcept {
    return lock.lease_ != nullptr && lock.lease_->met_evictions();
}

bool detail::ServiceRef::was_given_up(const Lock& lock) noexcept {
    return has_no_lock(lock.lease_) || lock.lease_->hold() == Hold::let_go;
}

void detail::ServiceRef::end_renewals_by(const Lock& lock, Instant end) noexcept {
    lock.lease_->keep->post([&lease = *lock.lease_, end] {
        lease.renewal.end_by(end);
        if (lease.renew_at >= end) lease.renew_at = protocol::RenewalPlan::kNever;
    });
}

std::optional<Error> detail::ServiceRef::check_detach(const Lock& lock) {
    if (!lock.held()) return std::nullopt;
    ServiceState& service = *lock.lease_->keep;
    return check_unattended(lock.lease_->expiry() - service.env().now(),
                            service.core().settings().options);
}

void detail::ServiceRef::keep_on_nodes(const Lock& lock) noexcept {
    lock.lease_->keep->post([lease = lock.lease_] { lease->stays = true; });
}

void detail::ServiceRef::keep_at_exit(const Lock& lock, Nanos time) noexcept {
    Lease* const lease = lock.lease_;
    if (lease == nullptr) return;
    if (lease->basis) keep_at_exit(*lease->basis, time);
    const Instant now = lease->keep->env().now();
    lease->exit_keeps_until = now + std::clamp(time, Nanos{0}, Nanos::max() / 2);
}

void detail::Core::keep_for(const Lock& lock, Nanos delay) noexcept {
    lock.lease_->keep->post([&core = lock.lease_->keep->core(), lease = lock.lease_, delay] {
        core.releaser_.keep_for(*lease, delay);
    });
}

/// The handle keeps its lease: other threads may be reading it, and token() points into it.
void detail::Core::detach(Lock& lock) noexcept {
    Lease* const lease = lock.lease_;
    if (lease == nullptr || !lease->settle(Hold::detached)) return;
    lease->note_given_up(lease->keep->env().now());
    const auto claim = take_claim(*lease);
    if (claim) {  // Rule P4: the next receiver may need it.
        lease->keep->post([its = claim->lease_] { its->stays = false; });
    }
    lease->keep->post([&core = lease->keep->core(), lease] { core.let_go(*lease); });
    if (lease->basis) detach(*lease->basis);
}

void Lock::detach() noexcept {
    if (!detail::ServiceRef::check_detach(*this)) return detail::Core::detach(*this);
    lease_->keep->post([&core = lease_->keep->core()] {
        core.notice(
            std::format("a lock was not detached: strict guards a lock that no program looks after "
                        "only for {}, and this one has more time left",
                        spelled("max_ttl")));
    });
}

}  // namespace quorumlock
