// Acquires several names at once. Rule S2.
#include <algorithm>
#include <format>
#include <functional>
#include <memory>
#include <numeric>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/detail/late_use.h>
#include <quorumlock/detail/open_operation.h>
#include <quorumlock/lock_service.h>

#include "lib/recipes/cancellation.h"
#include "lib/recipes/several.h"
#include "lib/service/errors.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

namespace {

/// Asks for all names in one attempt. If it has to wait, it waits for one name after the other, and
/// keeps those that it has, so that it cannot starve. The order is the same everywhere, so no two
/// clients wait for each other.
class NameChain final : public std::enable_shared_from_this<NameChain> {
  public:
    NameChain(ServiceRef service, std::vector<std::string> names, const AcquireOptions& options,
              const std::stop_token& stop)
        : service_(std::move(service)),
          options_(ServiceRef::bounded(options)),
          until_(service_.now() + options_.wait),
          cancellation_(stop),
          names_(std::move(names)),
          order_(names_.size()),
          locks_(names_.size()) {
        // The locks that it already has must not expire while it waits for the next one.
        if (!options_.renew.on) options_.renew = {};
        options_.renew.on = true;
        std::iota(order_.begin(), order_.end(), std::size_t{0});
        std::sort(order_.begin(), order_.end(),
                  [this](std::size_t a, std::size_t b) { return names_[a] < names_[b]; });
    }

    Operation<std::vector<Lock>> start() {
        const auto set = names_.size() > 1 ? std::make_shared<KeySet>() : nullptr;
        Operation<Lock> first = set ? ask_for_all(set) : ask();
        answer_.emplace(first);
        using Locks = std::vector<Lock>;
        auto handle =
            and_then<Locks>(cancellation_.tie(answer_->handle()), [](Result<Locks> locks) {
                // Rule T4, as for a single lock
                if (!locks) return locks;
                const auto ended =
                    std::find_if_not(locks->begin(), locks->end(), std::mem_fn(&Lock::held));
                if (ended == locks->end()) return locks;
                return Result<Locks>(ended_early_error(*ended));
            });
        set ? take_all(std::move(first), set) : go_on(std::move(first));
        return handle;
    }

  private:
    Nanos left() const { return std::max(until_ - service_.now(), Nanos{0}); }

    Operation<Lock> ask_for_all(const std::shared_ptr<KeySet>& set) {
        for (const std::size_t name : order_) set->names.push_back(names_[name]);
        const bool waits = options_.wait > Nanos{0};
        return service_.acquire(set->names.front(), options_, cancellation_.token(),
                                {.advises_wait = !waits, .probes = waits, .set = set});
    }

    void take_all(Operation<Lock> operation, std::shared_ptr<KeySet> all) {
        operation.then([self = shared_from_this(), set = std::move(all)](Result<Lock> last) {
            if (!last && self->left() > Nanos{0}) return self->begin_again();
            if (!last) return self->answer_->complete(std::move(last).error());
            set->locks.push_back(*std::move(last));
            for (std::size_t i = 0; i < set->locks.size(); ++i)
                self->locks_[self->order_[i]] = std::move(set->locks[i]);
            self->finish();
        });
    }

    Operation<Lock> ask() {
        AcquireOptions options = options_;
        options.wait = left();
        // max_hold counts from the last acquire, so the earlier locks may need more. See finish().
        if (options.renew.max_hold > Nanos{0} && next_ + 1 < order_.size()) {
            options.renew.max_hold =
                std::min<Nanos>(options.renew.max_hold + options.wait, limits::kMaxWait);
        }
        return service_.acquire(names_[order_[next_]], options, cancellation_.token(),
                                {.gives_way = next_ > 0, .has_deadline = options_.wait > Nanos{0}});
    }

    void go_on(Operation<Lock> operation) {
        operation.then([self = shared_from_this()](Result<Lock> lock) {
            const std::size_t name = self->order_[self->next_];
            // It ended before this thread had time for it.
            const bool again =
                !lock && lock.error().code() == Errc::expired && self->left() > Nanos{0};
            if (again) return self->begin_again();
            if (!lock && self->has_given_way(lock.error())) return self->wait_alone(name);
            if (!lock) return self->fail(name, lock.error());
            self->locks_[name] = *std::move(lock);
            if (++self->next_ < self->order_.size()) return self->go_on(self->ask());
            self->finish();
        });
    }

    bool has_given_way(const Error& why) const {
        return why.code() == Errc::cancelled && !cancellation_.token().stop_requested();
    }

    /// Rule U7: other clients may be able to get all the names, so it keeps none while it waits.
    void wait_alone(std::size_t name) {
        release_all();
        AcquireOptions options = options_;
        options.wait = left();
        service_.acquire(names_[name], options, cancellation_.token(), {.has_deadline = true})
            .then([self = shared_from_this(), name](Result<Lock> lock) {
                if (!lock) return self->fail(name, lock.error());
                self->locks_[name] = *std::move(lock);
                self->begin_again();
            });
    }

    void finish() {
        const auto lost = std::find_if(locks_.begin(), locks_.end(),
                                       [](const Lock& lock) { return !lock.held(); });
        if (lost == locks_.end()) {
            if (const Nanos most = options_.renew.max_hold; most > Nanos{0}) {
                for (const Lock& lock : locks_)
                    ServiceRef::end_renewals_by(lock, service_.now() + most);
            }
            return answer_->complete(std::move(locks_));
        }
        const auto name = static_cast<std::size_t>(lost - locks_.begin());
        if (left() == Nanos{0}) {
            return fail(name, {Errc::expired, "was lost before the others were acquired"});
        }
        begin_again();
    }

    void begin_again() {
        release_all();
        next_ = 0;
        go_on(ask());
    }

    void release_all() {
        for (Lock& lock : locks_) lock = Lock();
    }

    void fail(std::size_t name, const Error& why) {
        release_all();
        answer_->complete(
            for_caller(names_[name], why, /*advises_wait=*/options_.wait <= Nanos{0}));
    }

    const ServiceRef service_;
    AcquireOptions options_;
    const Instant until_;  ///< When the caller's wait ends.
    Cancellation cancellation_;
    const std::vector<std::string> names_;
    std::vector<std::size_t> order_;
    std::vector<Lock> locks_;  ///< In the order of names_.
    std::size_t next_ = 0;
    std::optional<OpenOperation<std::vector<Lock>>> answer_;
};

}  // namespace

}  // namespace quorumlock::detail

namespace quorumlock {

/// Rule S2
Operation<std::vector<Lock>> LockService::acquire_all(std::vector<std::string> names,
                                                      AcquireOptions options,
                                                      std::stop_token stop) {
    using Locks = Operation<std::vector<Lock>>;
    if (auto error = detail::check_name_count(names.size())) return Locks::ready(*std::move(error));
    std::vector<std::string> sorted = names;
    std::sort(sorted.begin(), sorted.end());
    const auto twice = std::adjacent_find(sorted.begin(), sorted.end());
    if (twice != sorted.end()) {
        return Locks::ready(
            detail::wrong_argument("name", std::format("the name {} was given twice", *twice)));
    }
    const detail::ServiceRef service(*this);
    if (!service) return Locks::ready(detail::moved_from_error());
    if (auto wrong = service.check_acquire(options)) {
        return Locks::ready(*std::move(wrong));
    }
    for (const std::string& name : sorted) {
        if (auto wrong = service.check_resource(name))
            return Locks::ready(detail::with_name(name, *wrong));
    }
    return std::make_shared<detail::NameChain>(service, std::move(names), options, stop)->start();
}

}  // namespace quorumlock
