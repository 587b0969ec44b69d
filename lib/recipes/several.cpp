// Operations that acquire several ordinary locks: a place of a semaphore, and several names at
// once. Rules S1 and S2.
#include <algorithm>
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

#include "lib/base/text.h"
#include "lib/recipes/cancellation.h"
#include "lib/service/errors.h"
#include "lib/service/handles/service_ref.h"
#include "lib/service/slot_name.h"

namespace quorumlock::detail {

namespace {

constexpr int kMostSlots = 1000;
constexpr std::size_t kMostNames = 100;

/// The common part of both. Like every acquire, it may outlive the LockService that started it.
class Acquires {
  protected:
    Acquires(ServiceRef service, const AcquireOptions& options, const std::stop_token& stop)
        : service_(std::move(service)),
          options_(ServiceRef::bounded(options)),
          until_(now() + options_.wait),
          waits_(options.wait != Nanos{0}),
          cancellation_(stop) {}

    Operation<Lock> acquire(const std::string& name, const AcquireOptions& options) {
        return service_.acquire(name, options, cancellation_.token());
    }
    Instant now() const { return service_.now(); }
    Nanos left() const { return std::max(until_ - now(), Nanos{0}); }
    Error for_caller(const std::string& name, const Error& error) const {
        return with_name(name, waits_ ? error : with_wait_advice(error));
    }

    const ServiceRef service_;
    AcquireOptions options_;
    const Instant until_;  ///< When the caller's wait ends.
    const bool waits_;
    Cancellation cancellation_;
};

/// Tries one place first, because it is usually free. If it is taken, a caller that does not wait
/// tries the others, one at a time. If it asked for all at once, it would take places from others
/// that do the same. A caller that waits asks for all at once, and keeps the first place that it
/// gets.
class SlotSearch final : private Acquires, public std::enable_shared_from_this<SlotSearch> {
  public:
    SlotSearch(ServiceRef service, std::string_view name, int slots, const AcquireOptions& options,
               const std::stop_token& stop)
        : Acquires(std::move(service), options, stop), name_(name), slots_(slots) {
        // Different processes begin with different places.
        const auto time = static_cast<std::uint64_t>(now().time_since_epoch().count());
        next_ =
            static_cast<int>(stable_hash(std::to_string(time)) % static_cast<std::uint64_t>(slots));
    }

    Operation<Lock> start() {
        Operation<Lock> first = try_next();
        answer_.emplace(first);
        auto handle = cancellation_.tie(answer_->handle());
        go_on(std::move(first));
        return handle;
    }

  private:
    Operation<Lock> try_next() {
        AcquireOptions at_once = options_;
        at_once.wait = Nanos{0};
        ++tried_;
        return acquire_one(std::exchange(next_, (next_ + 1) % slots_), at_once);
    }

    /// The caller does not know the names of the slots, so errors leave them out.
    Operation<Lock> acquire_one(int slot, const AcquireOptions& options) {
        return and_then<Lock>(acquire(slot_name(name_, slot), options),
                              [self = shared_from_this(), slot](Result<Lock> lock) -> Result<Lock> {
                                  if (lock) return lock;
                                  return without_name(slot_name(self->name_, slot), lock.error());
                              });
    }

    void go_on(Operation<Lock> operation) {
        operation.then([self = shared_from_this()](Result<Lock> lock) {
            if (lock || !may_change(lock.error())) return self->end(std::move(lock));
            self->note(lock.error());
            if (self->options_.wait > Nanos{0}) return self->wait_for_all();
            if (!is_taken(lock.error())) return self->end(std::move(lock));
            if (self->tried_ == self->slots_) return self->end(self->refusal());
            self->go_on(self->try_next());
        });
    }

    void wait_for_all() {
        open_ = slots_;
        options_.wait = left();
        for (int slot = 0; slot < slots_; ++slot) {
            acquire_one(slot, options_).then([self = shared_from_this()](Result<Lock> lock) {
                (void)lock.has_value();  // It may come too late for anybody to look at it.
                self->on_result(std::move(lock));
            });
        }
    }

    /// A second lock is released by its destructor.
    void on_result(Result<Lock> lock) {
        --open_;
        if (!answer_) return;
        if (lock || !may_change(lock.error())) return end(std::move(lock));
        note(lock.error());
        if (open_ == 0) end(refusal());
    }

    /// Returns true if other clients' keys are in the way: a holder's, or those of split votes.
    static bool is_taken(const Error& error) {
        const auto answered = std::ranges::count_if(
            error.nodes(), [](const NodeReport& node) { return node.vote < NodeVote::failed; });
        return error.code() == Errc::contended ||
               (error.code() == Errc::no_quorum && answered > std::ssize(error.nodes()) / 2);
    }

    /// Returns true if waiting may help: a place may become free, or the servers may come back.
    static bool may_change(const Error& error) {
        const Errc why = error.code();
        return why == Errc::contended || why == Errc::no_quorum || why == Errc::timed_out ||
               why == Errc::expired;
    }

    /// Keeps the most useful error: one with a holder, and of these the one whose lease ends first.
    void note(const Error& error) {
        const auto rank = [](const Error& one) {
            return std::pair(one.code() != Errc::contended,
                             one.holder_remaining().value_or(Nanos::max()));
        };
        if (!error_ || rank(error) < rank(*error_)) error_ = error;
    }

    Error refusal() const {
        if (error_->code() != Errc::contended) return *error_;
        const std::string which = error_->held_here() ? "this program has one of them" +
                                                            expiry_text(error_->holder_remaining())
                                                      : "one of them: " + error_->message();
        return {Errc::contended, "all " + std::to_string(slots_) + " slots are taken; " + which,
                error_->nodes(), error_->holder_remaining(), error_->held_here()};
    }

    void end(Result<Lock> result) {
        auto answer = std::exchange(answer_, std::nullopt);
        cancellation_.cancel();
        if (!result) result = for_caller(name_, result.error());
        answer->complete(std::move(result));
    }

    const std::string name_;
    const int slots_;
    int next_ = 0;   ///< The place to try next.
    int tried_ = 0;  ///< How many were tried one at a time.
    int open_ = 0;   ///< How many it waits for.
    std::optional<Error> error_;
    std::optional<OpenOperation<Lock>> answer_;
};

/// Acquires one name after the other. The order is the same everywhere, so no two clients wait for
/// each other.
class NameChain final : private Acquires, public std::enable_shared_from_this<NameChain> {
  public:
    NameChain(ServiceRef service, std::vector<std::string> names, const AcquireOptions& options,
              const std::stop_token& stop)
        : Acquires(std::move(service), options, stop),
          names_(std::move(names)),
          order_(names_.size()),
          locks_(names_.size()) {
        // The locks that it already has must not expire while it waits for the next one.
        if (!options_.renew.on) options_.renew = true;
        std::iota(order_.begin(), order_.end(), std::size_t{0});
        std::sort(order_.begin(), order_.end(),
                  [this](std::size_t a, std::size_t b) { return names_[a] < names_[b]; });
    }

    Operation<std::vector<Lock>> start() {
        Operation<Lock> first = ask();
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
        go_on(std::move(first));
        return handle;
    }

  private:
    Operation<Lock> ask() {
        AcquireOptions options = options_;
        options.wait = left();
        // max_hold counts from the last acquire, so the earlier locks may need more. See finish().
        if (options.renew.max_hold > Nanos{0} && next_ + 1 < order_.size()) {
            options.renew.max_hold =
                std::min<Nanos>(options.renew.max_hold + options.wait, limits::kMaxWait);
        }
        return acquire(names_[order_[next_]], options);
    }

    void go_on(Operation<Lock> operation) {
        operation.then([self = shared_from_this()](Result<Lock> lock) {
            const std::size_t name = self->order_[self->next_];
            // It ended before this thread had time for it.
            const bool again =
                !lock && lock.error().code() == Errc::expired && self->left() > Nanos{0};
            if (again) return self->begin_again();
            if (!lock) return self->fail(name, lock.error());
            self->locks_[name] = *std::move(lock);
            if (++self->next_ < self->order_.size()) return self->go_on(self->ask());
            self->finish();
        });
    }

    void finish() {
        const auto lost = std::find_if(locks_.begin(), locks_.end(),
                                       [](const Lock& lock) { return !lock.held(); });
        if (lost == locks_.end()) {
            if (const Nanos most = options_.renew.max_hold; most > Nanos{0}) {
                for (const Lock& lock : locks_) ServiceRef::end_renewals_by(lock, now() + most);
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
        answer_->complete(for_caller(names_[name], why));
    }

    const std::vector<std::string> names_;
    std::vector<std::size_t> order_;
    std::vector<Lock> locks_;  ///< In the order of names_.
    std::size_t next_ = 0;
    std::optional<OpenOperation<std::vector<Lock>>> answer_;
};

}  // namespace

}  // namespace quorumlock::detail

namespace quorumlock {

/// Rule S1
Operation<Lock> LockService::acquire_slot(std::string_view name, int slots, AcquireOptions options,
                                          std::stop_token stop) {
    const auto refuse = [](const std::string& why) {
        return Operation<Lock>::ready(Error(Errc::invalid_argument, why));
    };
    if (slots < 1 || slots > detail::kMostSlots)
        return refuse("slots is " + std::to_string(slots) + "; 1 .. 1000 are possible");
    if (options.shared) return refuse("shared is on: a slot is for one client at a time");
    const std::size_t size = detail::slot_name(name, slots - 1).size();
    if (size > limits::kMaxResourceBytes)
        return refuse("the name is " + std::to_string(size - limits::kMaxResourceBytes) +
                      " bytes too long for one with slots");
    const detail::ServiceRef service(*this);
    if (!service) return Operation<Lock>::ready(detail::moved_from_error());
    if (auto wrong = service.check_acquire(options)) {
        return Operation<Lock>::ready(detail::with_name(name, *wrong));
    }
    return std::make_shared<detail::SlotSearch>(service, name, slots, options, stop)->start();
}

/// Rule S2
Operation<std::vector<Lock>> LockService::acquire_all(std::vector<std::string> names,
                                                      AcquireOptions options,
                                                      std::stop_token stop) {
    using Locks = Operation<std::vector<Lock>>;
    std::vector<std::string> sorted = names;
    std::sort(sorted.begin(), sorted.end());
    const auto twice = std::adjacent_find(sorted.begin(), sorted.end());
    if (names.empty() || names.size() > detail::kMostNames || twice != sorted.end()) {
        return Locks::ready(Error(Errc::invalid_argument,
                                  twice != sorted.end() ? "the name " + *twice + " was given twice"
                                                        : std::to_string(names.size()) +
                                                              " names; 1 .. 100 are possible"));
    }
    const detail::ServiceRef service(*this);
    if (!service) return Locks::ready(detail::moved_from_error());
    if (auto wrong = service.check_acquire(options)) {
        return Locks::ready(*std::move(wrong));
    }
    return std::make_shared<detail::NameChain>(service, std::move(names), options, stop)->start();
}

}  // namespace quorumlock
