#include "tests/sim/simulation/losses.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/election.h>

#include "tests/sim/record/entry.h"
#include "tests/sim/simulation/lossy_servers.h"

namespace quorumlock::sim {

namespace {

class Losses {
  public:
    Losses(std::uint64_t seed, bool telling)
        : plan_(LossyServers::draw_plan(seed, kRival + 1)), drill_(plan_, telling) {}

    Outcome run() {
        use_healthy_servers();
        take_locks();
        strike();
        send_rivals();
        if (!drill_.verdict.broken()) end_work();
        give_up_locks();
        return drill_.finish();
    }

  private:
    /// The bystander runs and is idle. The sleeper is paused before the fault, and wakes up late.
    /// Each call of the rival is a new program.
    static constexpr int kHolder = 0, kBystander = 1, kSleeper = 2, kRival = 3;
    /// A connect with all its questions and a round, or a reconnect after a refused write.
    static constexpr Time kPrompt = 500 * kMilli, kReconnect = 2 * kSecond;
    static constexpr Time kProbation = 2 * kSecond;
    enum class Holder : std::uint8_t { runs, is_paused, has_exited };
    struct Held {
        std::string name;
        std::uint64_t fence = 0;
        Lock lock{};       ///< Empty for the job and the leader, and after the holder's exit.
        Time trusted = 0;  ///< Until when a lock without a handle is valid.
    };

    SimService& service(int process) { return *drill_.stage.services.at(process); }
    Time now() const { return drill_.now(); }
    void run_until(Time end) { drill_.stage.run_until(end, &drill_.verdict); }
    void report(const char* checker, const std::string& what) {
        drill_.verdict.report(checker, servers_.describe() + ": " + what);
    }

    template <class T>
    Result<T> await(Operation<T> call) {
        std::optional<Result<T>> result;
        call.then([&result](Result<T> its) { result.emplace(std::move(its)); });
        while (!result && drill_.stage.world.step(kNever)) {
        }
        return std::move(result).value();
    }

    void close(int process) {
        (void)await(service(process).close());
        service(process).abandon();
    }

    /// A new program tries to take the lock, and exits. Returns its fencing token.
    Result<std::uint64_t> try_as_new_program(const std::string& name) {
        service(kRival).open();
        Result<std::uint64_t> fence = try_lock(kRival, name);
        close(kRival);
        return fence;
    }

    Result<std::uint64_t> try_lock(int process, const std::string& name) {
        const Result<Lock> lock = await(service(process).locks().acquire(name, {.ttl = ttl_}));
        answered_at_ = now();
        if (!lock) return lock.error();
        return lock->fence();
    }

    // ---- before the fault ----

    void use_healthy_servers() {
        const Time first = plan_.nodes[0].server.is_new && has_mark_ ? kProbation : 0;
        expect_first_lock(first, first);
        for (const int process : {kHolder, kBystander, kSleeper}) {
            if (process == kHolder || (holder_ != Holder::has_exited && luck_.chance(1, 3)) ||
                luck_.chance(1, 4))
                service(process).open();
        }
        drill_.pass(100 * kMilli, kSecond);
        const bool allows_probation = servers_.disturb();
        expect_first_lock(0, allows_probation ? kProbation : 0);
        drill_.pass(kSecond, 2 * kSecond);
    }

    void expect_first_lock(Time least, Time most) {
        const Time began = now();
        const Result<std::uint64_t> fence = try_as_new_program("lock");
        const Time took = answered_at_ - began;
        if (!fence) return report("quarantines", "healthy: " + fence.error().to_string());
        if (took < least - 10 * kMilli || took > most + kPrompt)
            report("quarantines", "a first lock on healthy servers takes " + text_of(took));
    }

    void take_locks() {
        const bool is_recent = luck_.chance(1, 4);
        if (!is_recent) servers_.take_snapshot();
        LockService& locks = service(kHolder).locks();
        AcquireOptions options{.ttl = ttl_, .renew = holder_ != Holder::has_exited};
        keep(await(locks.acquire("lock", options)));
        keep(await(locks.acquire_slot("slots", 1, options)));
        options.shared = true;
        keep(await(locks.acquire("read", options)));
        options.shared = options.fence = false;
        keep(await(locks.acquire("plain", options)));
        if (holder_ != Holder::has_exited) lead_and_work();
        if (is_recent) servers_.take_snapshot();
        drill_.pass(100 * kMilli, 3 * kSecond);
        if (holder_ != Holder::has_exited) return;
        for (Held& each : held_) {
            each.trusted = service(kHolder).process().clock().when(
                each.lock.validity_end().time_since_epoch().count());
            std::exchange(each.lock, {}).detach();
        }
        close(kHolder);
    }

    void keep(Result<Lock> lock) {
        if (!lock) return report("progress", lock.error().to_string());
        held_.push_back({std::string(lock->resource()), lock->fence(), *std::move(lock)});
    }

    void lead_and_work() {
        LockService& locks = service(kHolder).locks();
        OnceOptions options;
        options.ttl = ttl_;
        Result<detail::JobTurn> turn =
            await(recorded(service(kHolder).process(),
                           detail::begin_job(locks, "job", std::chrono::hours(1), options)));
        if (!turn) return report("progress", turn.error().to_string());
        held_.push_back({"job", job_.emplace(*std::move(turn)).lock().fence()});
        election_.emplace(locks, kLead, ElectionOptions{.ttl = ttl_});
        drill_.pass(kPrompt, kPrompt);
        held_.push_back({kLead});
    }

    bool is_held(const Held& each) const {
        if (each.name == "job") return job_ && job_->lock().held();
        if (each.name == kLead) return election_ && election_->leads();
        return each.lock.held() || now() < each.trusted;
    }

    // ---- the fault ----

    Time quarantine() const {
        return servers_.have_failed_over() ? drill_.quarantine_after_failover()
                                           : drill_.quarantine_after_restart();
    }

    void strike() {
        const Time quarantine = this->quarantine();
        const bool has_sleeper = service(kSleeper).is_open();
        wakes_at_ = now() + (has_sleeper ? luck_.between(5 * kSecond, 2 * quarantine) : 0);
        if (has_sleeper) service(kSleeper).process().pause(wakes_at_);
        if (holder_ == Holder::is_paused) service(kHolder).process().pause(now() + 4 * kSecond);
        // The sleeper and the paused holder may be the first to come, or later than the probation.
        is_witnessed_ = holder_ == Holder::runs || service(kBystander).is_open();
        const bool all_start_later = !service(kHolder).is_open() && !is_witnessed_ && !has_sleeper;
        // A lock's TTL counts from before the fault, and a former primary has 15 s more.
        earliest_grant_ = now() + quarantine - 2 * kSecond;
        servers_.strike();
        const Time back = now();
        drill_.pass(0, all_start_later && luck_.chance(1, 3) ? 2 * quarantine : kSecond);
        first_contact_ = std::max(now(), servers_.writable_at());
        const Time from = all_start_later && servers_.show_date() ? back : first_contact_;
        latest_refusal_ = std::max(from + quarantine, first_contact_ + kProbation) + kReconnect;
    }

    bool may_go_unnoticed() const { return !servers_.show_loss() && !is_witnessed_; }

    void send_rivals() {
        Time restarts_at =
            luck_.chance(1, 5) ? first_contact_ + luck_.between(5 * kSecond, quarantine()) : kNever;
        while (now() < std::max(latest_refusal_, wakes_at_) + 5 * kSecond &&
               !drill_.verdict.broken()) {
            if (now() > restarts_at) {
                restarts_at = kNever;
                servers_.restart_again();
                latest_refusal_ = now() + quarantine() + kReconnect;
            }
            if (luck_.chance(1, 2)) try_held_lock(held_.at(luck_.below(held_.size())));
            try_free_lock();
            drill_.pass(50 * kMilli, now() < first_contact_ + 5 * kSecond ? kSecond : 8 * kSecond);
        }
    }

    /// Returns true if the grant that a new program has just got is excused.
    bool is_excused() {
        if (!has_mark_) return true;
        if (!may_go_unnoticed() || answered_at_ < first_contact_ + kProbation - 10 * kMilli)
            return false;
        was_taken_for_new_ = true;
        return true;
    }

    void try_held_lock(const Held& each) {
        const Result<std::uint64_t> fence = try_as_new_program(each.name);
        if (!fence) return;
        if (!is_excused() && is_held(each))
            return report("exclusion", "a new program gets the held lock " + each.name);
        was_taken_for_new_ |= answered_at_ < earliest_grant_;
        const std::string_view why = has_mark_ ? servers_.why_unnoticed() : excuse::kNoMark;
        if (is_held(each)) ++drill_.stage.tally.totals.excuses[why];
        if (*fence <= each.fence)
            report("fences", "the next holder of " + each.name + " has a smaller fencing token");
    }

    void try_free_lock() {
        const Time began = now();
        const bool by_bystander = service(kBystander).is_open() && luck_.chance(1, 3);
        const std::string name = "free" + std::to_string(began);
        const auto fence = by_bystander ? try_lock(kBystander, name) : try_as_new_program(name);
        if (fence && answered_at_ < earliest_grant_ && (by_bystander || !is_excused()))
            report("quarantines", "a lock is granted at " + text_of(answered_at_));
        if (!fence && began > latest_refusal_)
            report("quarantines", "it has not ended: " + fence.error().to_string());
    }

    // ---- afterwards ----

    void end_work() {
        const bool survives =
            plan_.trusts_holders() && holder_ != Holder::has_exited && !was_taken_for_new_;
        for (const Held& each : held_) {
            const bool can_tell = has_mark_ || each.name == "lock";
            if (survives && can_tell && !is_held(each))
                report("loss", "the holder has lost " + each.name);
        }
        give_up_locks();
        drill_.pass(ttl_.count(), ttl_.count());
        for (const Held& each : held_) {
            const auto fence = try_lock_at_last(each.name);
            if (!fence) return report("progress", each.name + ": " + fence.error().to_string());
            if (*fence <= each.fence)
                report("fences", "the last holder of " + each.name + " has a smaller token");
        }
    }

    Result<std::uint64_t> try_lock_at_last(const std::string& name) {
        // Without the mark, the sleeper's own quarantine has begun only when it woke up.
        const bool by_sleeper = service(kSleeper).is_open() && has_mark_;
        return by_sleeper ? try_lock(kSleeper, name) : try_as_new_program(name);
    }

    void give_up_locks() {
        for (Held& each : held_) each.lock = {};
        job_.reset();
        election_.reset();
    }

    const Plan plan_;
    Drill drill_;
    Random& luck_ = drill_.luck;
    LossyServers servers_{plan_, drill_};
    const Nanos ttl_ = plan_.processes[0].options.max_ttl;
    const Holder holder_ = static_cast<Holder>(luck_.number(0, 2));
    const bool has_mark_ = !plan_.nodes[0].no_mark;
    std::vector<Held> held_;
    std::optional<detail::JobTurn> job_;
    std::optional<Election> election_;
    Time wakes_at_ = 0, first_contact_ = 0;
    Time earliest_grant_ = 0, latest_refusal_ = 0;  ///< The bounds of the quarantine's end.
    Time answered_at_ = 0;                          ///< When the last try has ended.
    bool is_witnessed_ = false;  ///< A former client runs while the servers return.
    bool was_taken_for_new_ = false;
};

}  // namespace

Outcome run_losses(std::uint64_t seed, bool telling) { return Losses(seed, telling).run(); }

}  // namespace quorumlock::sim
