// Follows locks of all kinds from their grant through their hand-overs, without asking a server. It
// demands:
//
// - No two hold a name at once, unless both read.
// - A text is adopted at most once, and only if nobody else has had its locks since the sender.
// - A receiver has the sender's fencing tokens. Any other holder has larger ones than all before.
// - A writer is a reader from the start of its downgrade. If that fails, nobody has read meanwhile,
//   or the lock is lost.
//
// Only a grant that its sender has cancelled is exempt, with all of its receivers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/handover.h>
#include <quorumlock/token.h>

namespace quorumlock::testing {

enum class LockKind : std::uint8_t { plain, reader, writer, slot, names };
inline constexpr std::size_t kLockKinds = 5;

/// `names` includes the name of `plain`. Readers and writers have a name of their own.
inline Operation<std::vector<Lock>> acquire_kind(LockService& locks, LockKind kind,
                                                 AcquireOptions options) {
    if (kind == LockKind::names) return locks.acquire_all({"orders:2", "orders:1"}, options);
    options.shared = kind == LockKind::reader;
    auto one = kind == LockKind::slot
                   ? locks.acquire_slot("orders:slots", 2, options)
                   : locks.acquire(kind == LockKind::plain ? "orders:1" : "orders:shared", options);
    return detail::and_then<std::vector<Lock>>(std::move(one),
                                               [](Result<Lock> lock) -> Result<std::vector<Lock>> {
                                                   if (!lock) return std::move(lock).error();
                                                   std::vector<Lock> all;
                                                   all.push_back(*std::move(lock));
                                                   return all;
                                               });
}

/// Not thread-safe.
class Custody {
  public:
    using Holding = std::list<std::vector<Lock>>::iterator;

    /// The first broken demand. Empty if there is none.
    const std::string& violation() const { return violation_; }

    Holding acquired(std::vector<Lock> locks) { return enter(std::move(locks), false); }
    Holding adopted(const std::string& text, std::vector<Lock> locks) {
        const auto sent = sent_.extract(text);
        if (sent.empty()) {
            report(locks.front(), "its text is adopted a second time");
        } else if (sent.mapped() != fences_of(locks)) {
            report(locks.front(), "its receiver has another fencing token than its sender");
        }
        return enter(std::move(locks), true);
    }
    /// Returns the text, or nothing if a lock is lost. The holding ends either way.
    std::optional<std::string> send(Holding holding) {
        std::optional<std::string> text;
        if (auto handed = hand_over(*holding)) {
            text = *handed;
            sent_[*handed] = fences_of(*holding);
        }
        release(holding);
        return text;
    }
    /// For the first lock of the holding. Pass the result to downgraded().
    Operation<void> downgrade(Holding holding) {
        downgrading_.insert(&holding->front());
        return holding->front().downgrade();
    }
    void downgraded(Holding holding, bool succeeded) {
        const Lock& lock = holding->front();
        downgrading_.erase(&lock);
        if (succeeded && !reads(lock)) report(lock, "it is a writer's after its downgrade");
        check(lock, !succeeded);
    }
    /// Call it before break_lock().
    void cancel(std::string_view token) { cancelled_.insert(grant_of(token)); }
    bool holds(const Lock& lock) const {
        return lock.held() && !cancelled_.contains(grant_of(lock.token()));
    }
    void release(Holding holding) { holdings_.erase(holding); }
    void release_all() { holdings_.clear(); }

  private:
    struct Largest {
        std::uint64_t of_writers = 0, of_all = 0;
    };

    bool reads(const Lock& lock) const {
        return downgrading_.contains(&lock) ||
               Token::parse(lock.token()).value_or(Token{}).shared();
    }
    /// The digits that neither a hand-over nor a downgrade changes.
    static std::string grant_of(std::string_view token) { return std::string(token.substr(1, 15)); }
    static std::vector<std::uint64_t> fences_of(const std::vector<Lock>& locks) {
        std::vector<std::uint64_t> fences(locks.size());
        std::ranges::transform(locks, fences.begin(), &Lock::fence);
        return fences;
    }

    Holding enter(std::vector<Lock> locks, bool handed) {
        for (const Lock& lock : locks) check(lock, handed);
        return holdings_.insert(holdings_.end(), std::move(locks));
    }

    void check(const Lock& lock, bool handed) {
        if (!holds(lock)) return;  // Later holders may have been entered already.
        check_exclusion(lock);
        Largest& largest = largest_[std::string(lock.resource())];
        const std::uint64_t before = reads(lock) ? largest.of_writers : largest.of_all;
        if (handed && lock.fence() < before) report(lock, "it is adopted after another holder");
        if (!handed && lock.fence() <= before) report(lock, "its fencing token has not grown");
        largest.of_all = std::max(largest.of_all, lock.fence());
        if (!reads(lock)) largest.of_writers = lock.fence();
    }

    void check_exclusion(const Lock& lock) {
        for (const std::vector<Lock>& holding : holdings_) {
            for (const Lock& other : holding) {
                const bool share = &other == &lock || (reads(other) && reads(lock));
                if (other.resource() == lock.resource() && holds(other) && !share)
                    report(lock, "it has two holders");
            }
        }
    }

    void report(const Lock& lock, const char* what) {
        if (!violation_.empty()) return;
        violation_ =
            std::string(lock.resource()) + ", token " + std::string(lock.token()) + ": " + what;
    }

    std::list<std::vector<Lock>> holdings_;
    std::map<std::string, std::vector<std::uint64_t>> sent_;  ///< Texts that were not adopted yet.
    std::map<std::string, Largest> largest_;
    std::set<const Lock*> downgrading_;
    std::set<std::string> cancelled_;
    std::string violation_;
};

}  // namespace quorumlock::testing
