// The tickets of ql_lost() for one lock, and what the caller has done with that lock.
#pragma once

#include <atomic>
#include <list>
#include <mutex>
#include <new>
#include <span>
#include <stop_token>
#include <utility>

#include <quorumlock/lock.h>

#include "lib/c/ticket.h"

namespace quorumlock::c {

class LossWatches {
  public:
    /// Completes `ticket` when one of `locks` is lost, or at end().
    void add(ql_ticket& ticket, std::span<const Lock> locks) {
        if (ticket.desk->forked()) return ticket.leave();  // No operation owns it.
        ticket.only_watches = true;
        const std::lock_guard guard(mutex_);
        watches_.remove_if([](const Watch& watch) { return watch.ticket.is_freed(); });
        watches_.emplace_back(ticket, locks);
        if (lost_) OnLoss{ticket}();
        if (given_up_ || lost_) watches_.pop_back();
    }

    /// The caller gives up the lock, so it can no longer be lost. False if it has done so before.
    bool end(const Desk& desk) noexcept {
        std::list<Watch> ended;
        if (desk.forked()) {
            // A thread of the parent may have been using them at the fork. Leak them, so that no
            // destructor runs.
            (void)new (std::nothrow) std::list<Watch>(std::move(watches_));
            return !given_up_.exchange(true);
        }
        const std::lock_guard guard(mutex_);
        ended.swap(watches_);
        return !given_up_.exchange(true);
    }

    /// Reports a loss, because the library releases the lock without the caller's request.
    void lose(const Desk& desk) noexcept {
        if (desk.forked()) return;
        std::list<Watch> ended;
        const std::lock_guard guard(mutex_);
        if (given_up_) return;
        lost_ = true;
        for (const Watch& watch : watches_) OnLoss{watch.ticket}();
        ended.swap(watches_);
    }
    bool lost() const noexcept { return lost_; }

  private:
    struct OnLoss {
        ql_ticket& ticket;
        void operator()() const noexcept {
            ticket.finish(Result<void>(Error(Errc::lost, "the lock is lost")));
        }
    };
    struct Watch {
        Watch(ql_ticket& its_ticket, std::span<const Lock> locks) : ticket(its_ticket) {
            for (const Lock& lock : locks) callbacks.emplace_back(lock.lost(), OnLoss{ticket});
        }
        Watch(const Watch&) = delete;
        Watch& operator=(const Watch&) = delete;
        /// The lock was given up. If it was lost before, the ticket is done already.
        ~Watch() {
            callbacks.clear();
            ticket.end(Result<void>());
        }

        ql_ticket& ticket;
        std::list<std::stop_callback<OnLoss>> callbacks;
    };

    std::mutex mutex_;  // guards the watches, and changes of the flags
    std::list<Watch> watches_;
    std::atomic<bool> given_up_ = false;
    std::atomic<bool> lost_ = false;
};

/// A job that has to run here: between ql_once() and ql_end_job().
struct Job {
    explicit Job(detail::JobTurn its_turn) : turn(std::move(its_turn)) {}

    detail::JobTurn turn;
    LossWatches watches;
    bool begun = false;  ///< ql_must_run() has returned 1. Under the desk's mutex.
};

/// Ends the job as failed, although a handle of its lock may keep it in memory.
inline void abandon(Job& job, const Desk& desk) noexcept try {
    job.watches.end(desk);
    (void)job.turn.end({});
} catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the lock releases itself.
}

}  // namespace quorumlock::c
