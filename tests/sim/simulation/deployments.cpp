#include "tests/sim/simulation/deployments.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <quorumlock/detail/job_turn.h>

#include "lib/recipes/candidacy.h"
#include "lib/service/handles/service_ref.h"
#include "tests/sim/record/entry.h"
#include "tests/sim/simulation/drill.h"
#include "tests/sim/simulation/fault_driver.h"

namespace quorumlock::sim {

namespace {

class Deployments final : private FaultEvents {
  public:
    Deployments(std::uint64_t seed, bool telling)
        : plan_(draw_plan(seed)),
          drill_(plan_, telling),
          faults_(Scene{stage_.world, plan_, stage_.network, stage_.names, stage_.servers,
                        stage_.processes},
                  *this) {}

    Outcome run() {
        for (int process = 0; process < kProcesses; ++process) start(process);
        stage_.run_until(plan_.busy, &drill_.verdict);
        faults_.cease();
        if (is_calm() && instances_.size() < 2 * kProcesses)
            drill_.verdict.report("progress", "hardly any service has ended");
        over_ = true;
        for (Instance& each : instances_) let_go(each);
        return drill_.finish();
    }

  private:
    using Kind = detail::Closing::Kind;
    static constexpr int kProcesses = 3;
    static constexpr Time kTtl = 2 * kSecond;
    static constexpr const char* kName = "r";

    /// One service, which is closed during its only piece of work.
    struct Instance {
        int process = 0;
        Time waits_since = 0;
        Lock block{};
        std::optional<detail::JobTurn> job{};
        std::shared_ptr<detail::Candidacy> candidacy{};
        bool works = false;
        bool exits = false;
        Time safe_until = 0;  ///< After an exit, the servers keep others out until then.

        const Lock& lock() const { return job ? job->lock() : block; }
    };

    /// It has no fault that could excuse a second holder.
    static Plan draw_plan(std::uint64_t seed) {
        Random random(seed, Luck::drill, 22);
        Plan plan = Drill::draw_plan(seed, random.pick(std::array{1, 3, 3, 5}), kProcesses);
        plan.guard = RestartGuard::strict;
        for (ProcessPlan& process : plan.processes) {
            process.options.max_ttl = Nanos(2 * kTtl);
            process.options.restart_guard = plan.guard;
        }
        plan.busy = 40 * kSecond;
        if (random.chance(2, 3)) draw_faults(plan, random);
        std::erase_if(plan.faults, [](const Fault& fault) {
            return fault.kind == FaultKind::wall_back || fault.kind == FaultKind::password_changed;
        });
        return plan;
    }

    Time now() const { return drill_.now(); }
    bool is_calm() const { return plan_.faults.empty(); }
    SimService& service(int process) { return *stage_.services[static_cast<std::size_t>(process)]; }
    void demand(bool holds, const char* rule, const char* otherwise) {
        if (!holds && !over_) drill_.verdict.report(rule, otherwise);
    }

    void note(const Instance& its, const char* what) {
        stage_.trace.note(
            now(), Mark::call, static_cast<std::uint64_t>(its.process), std::string_view(what),
            [&] { return "DEPLOY process " + std::to_string(its.process) + " " + what; });
    }

    template <class F>
    void later(Instance& its, Time delay, F action) {
        stage_.at(now() + delay, [this, &its, action] {
            if (!service(its.process).process().dead()) action();
        });
    }

    void start(int process) {
        service(process).open();
        Instance& its = instances_.emplace_back(Instance{process, now()});
        LockService& locks = service(process).locks();
        detail::ServiceRef(locks).when_closed([this, &its] {
            if (over_) return;
            service(its.process).abandon();
            later(its, 400 * kMilli, [this, &its] { start(its.process); });
        });
        const int kind = luck_.number(0, 2);
        if (kind == 0) return await_block(its);
        if (kind == 1) return await_job(its);
        its.candidacy = std::make_shared<detail::Candidacy>(
            detail::ServiceRef(locks), kName, Nanos(kTtl), [this, &its] {
                using Event = detail::Candidacy::Event;
                if (over_ || !its.candidacy || its.works) return;
                if (its.candidacy->next().kind == Event::Kind::elected) begin(its);
            });
        its.candidacy->stand();
    }

    void await_block(Instance& its) {
        service(its.process)
            .locks()
            .acquire(kName, {.ttl = Nanos(kTtl), .wait = Nanos(kMinute), .renew = true})
            .then([this, &its](Result<Lock> lock) {
                if (!lock || over_) return;
                its.block = *std::move(lock);
                begin(its);
            });
    }

    void await_job(Instance& its) {
        SimService& locks = service(its.process);
        recorded(locks.process(), detail::begin_job(locks.locks(), kName, Nanos(kMinute),
                                                    {.ttl = Nanos(kTtl), .again = true}))
            .then([this, &its](Result<detail::JobTurn> turn) {
                if (!turn || over_) return;
                its.job.emplace(*std::move(turn));
                begin(its);
            });
    }

    void begin(Instance& its) {
        note(its, "begins its work");
        for (const Instance& other : instances_) {
            const bool is_safe = is_calm() || other.lock().held() || now() < other.safe_until;
            demand(!other.works || !is_safe, "exclusion", "two processes work at the same time");
        }
        demand(!is_calm() || now() + 100 * kMilli >= kept_until_, "exclusion",
               "an exit has cut the time for which a lock is kept");
        demand(!is_calm() || now() <= std::max({its.waits_since, ended_at_, kept_until_}) + kSecond,
               "progress", "the successor starts late");
        its.works = true;
        await_as_host(its);
        const Kind kind = luck_.pick(std::array{Kind::by_user, Kind::by_host, Kind::shutdown,
                                                Kind::at_exit, Kind::before_exit});
        // These two also keep a lock whose work they don't know of.
        if (kind != Kind::by_host && kind != Kind::shutdown) (void)detail::begin_block(its.block);
        later(its, luck_.scaled(kMilli, kTtl), [this, &its, kind] { close(its, kind); });
    }

    /// A host waits for held locks before it closes, but not for a leader (rule R11).
    void await_as_host(Instance& its) {
        const auto judge = [this, &its,
                            leads = its.candidacy != nullptr](const Result<void>& result) {
            const bool timed_out = !result && result.error().code() == Errc::timed_out;
            demand(!result || !its.lock().held(), "answers",
                   "a host does not wait for a held lock");
            demand(!timed_out || !leads, "answers", "a host waits for a leader");
        };
        detail::ServiceRef(service(its.process).locks())
            .await_releases(Nanos(kTtl / 4))
            .then(judge);
    }

    void close(Instance& its, Kind kind) {
        its.exits = detail::Closing{kind}.exits();
        note(its, its.exits ? "exits" : "closes its service");
        if (its.exits && its.lock().remaining() > Nanos(kSecond))
            its.safe_until = now() + 400 * kMilli;
        if (its.exits && its.block.held() && luck_.chance(1, 2)) {
            const Time kept = luck_.scaled(300 * kMilli, 2 * kTtl);
            detail::ServiceRef::keep_at_exit(its.block, Nanos(kept));
            kept_until_ = now() + kept;
        }
        LockService& locks = service(its.process).locks();
        if (kind == Kind::shutdown) {
            shut_down(its);
        } else {
            (void)detail::ServiceRef(locks).close({kind});
        }
        locks.try_acquire("other").then([this, &its](const Result<Lock>& lock) {
            demand(!lock && lock.error().code() == Errc::closed, "answers",
                   "a closed service takes a call");
            demand(!its.candidacy || !its.candidacy->leads(), "leaders",
                   "a term outlasts its service");
        });
        later(its, luck_.scaled(kMilli, kind == Kind::at_exit ? 300 * kMilli : 3 * kTtl),
              [this, &its] { end(its); });
    }

    void shut_down(Instance& its) {
        const Time limit = luck_.scaled(kMilli, 4 * kTtl);
        const auto judge = [this, &its, limit, began = now()](const Result<void>& result) {
            const Time took = now() - began;
            const bool named = !result && result.error().message().ends_with("held: \"r\"");
            demand(named || !(its.lock().held() || (is_calm() && its.works)), "answers",
                   "a shutdown ends without naming a held lock");
            demand(!named || took >= limit * 9 / 10, "answers", "a shutdown gives up early");
            demand(!is_calm() || ((result || named) && took <= limit + kSecond), "deadlines",
                   "a shutdown fails, or outlasts its limit");
        };
        service(its.process).locks().shutdown(Nanos(limit)).then(judge);
        const auto judge_release = [this, &its](const Result<void>& result) {
            demand(result || result.error().code() != Errc::closed || !its.lock().held(), "answers",
                   "a shutdown refuses a release by token");
        };
        service(its.process).locks().release("other", std::string(32, 'a')).then(judge_release);
    }

    void end(Instance& its) {
        note(its, "ends its work");
        its.works = false;
        ended_at_ = now();
        const auto judge = [this, must_succeed = is_calm() && !its.exits](const auto& result) {
            demand(result.has_value() || !must_succeed, "loss",
                   "work has lost its lock to a close");
        };
        if (its.job)
            recorded(service(its.process).process(), its.job->end({.succeeded = true})).then(judge);
        if (!its.job && !its.candidacy) detail::end_block(its.block).then(judge);
        let_go(its);
    }

    static void let_go(Instance& its) {
        its.block = Lock();
        its.job.reset();
        if (const auto candidacy = std::exchange(its.candidacy, nullptr)) {
            candidacy->withdraw();
            (void)candidacy->give_up();
        }
    }

    void on_fault(const Fault& /*fault*/) override {}
    void on_fault_over(const Fault& /*fault*/) override {}
    void on_process_clock(int /*process*/) override {}
    void on_death(int /*process*/) override {}
    void on_new_password(int /*server*/, bool /*changed*/) override {}

    const Plan plan_;
    Drill drill_;
    Stage& stage_ = drill_.stage;
    Random& luck_ = drill_.luck;
    FaultDriver faults_;
    std::deque<Instance> instances_;
    Time ended_at_ = 0;
    Time kept_until_ = 0;
    bool over_ = false;
};

}  // namespace

Outcome run_deployments(std::uint64_t seed, bool telling) {
    return Deployments(seed, telling).run();
}

}  // namespace quorumlock::sim
