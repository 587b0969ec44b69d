#include "tests/sim/simulation/schedule.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <list>
#include <set>
#include <string>
#include <utility>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/jobs.h>

#include "lib/recipes/stored_run.h"
#include "tests/sim/checkers/ticks.h"
#include "tests/sim/plan/schedule_plan.h"
#include "tests/sim/record/entry.h"
#include "tests/sim/simulation/schedule_changes.h"
#include "tests/sim/simulation/stage.h"

namespace quorumlock::sim {

namespace {

class Schedule final : private FaultEvents {
  public:
    Schedule(std::uint64_t seed, bool telling)
        : plan_(SchedulePlan::draw(seed)),
          stage_(plan_.world, telling),
          luck_(seed, Luck::schedule, 1),
          faults_(Scene{stage_.world, plan_.world, stage_.network, stage_.names, stage_.servers,
                        stage_.processes},
                  *this) {}

    Outcome run() {
        open(0);
        for (int& process : machines_) process = open(next_process_++);
        for (int tick = 0; tick < SchedulePlan::kTicks; ++tick) {
            for (std::size_t machine = 0; machine < machines_.size(); ++machine) {
                const Time most = plan_.keyed ? kPeriod / 3 : kPeriod / 6 - SchedulePlan::kSlack;
                const Time late = luck_.chance(1, 2) ? 0 : luck_.between(0, most);
                stage_.at(time_of(tick) + late, [this, machine, tick] { invoke(machine, tick); });
            }
        }
        stage_.run_until(plan_.world.busy, &verdict_);
        faults_.cease();
        stage_.run_until(now() + kPeriod, &verdict_);
        ticks_.at_the_end();
        check_history();
        changes_.run(machines_);
        return take_apart();
    }

  private:
    static constexpr Time kPeriod = SchedulePlan::kPeriod;
    static constexpr const char* kJob = "job";
    enum class Fate : std::uint8_t { succeeds, fails, killed };
    struct Job {
        detail::JobTurn turn;
        std::size_t machine;
        int tick;
        Time invoked;
        int number;
        bool parallel;
        bool over = false;  ///< It has recorded its result, or was killed.
        Time started = 0;
        bool running = true;
    };

    static Time time_of(int tick) { return 5 * kSecond + tick * kPeriod; }
    static std::string key_of(int tick) { return "tick {" + std::to_string(tick) + "}"; }
    Time now() const { return stage_.world.now(); }
    SimService& service(int process) { return *stage_.services[static_cast<std::size_t>(process)]; }

    int open(int process) {
        if (plan_.odd_clocks) {
            service(process).process().wall_shift = luck_.between(-60 * kMinute, 60 * kMinute);
        }
        service(process).open();
        return process;
    }

    void note(std::size_t machine, int tick, const char* what) {
        stage_.trace.note(now(), Mark::call, machine, std::string_view(what), [&] {
            return "JOB tick " + std::to_string(tick) + ", process " +
                   std::to_string(machines_[machine]) + ": " + what;
        });
    }

    void invoke(std::size_t machine, int tick) {
        note(machine, tick, "is invoked");
        OnceOptions options;
        options.ttl = Nanos(SchedulePlan::kTtl);
        options.fence = !plan_.odd_clocks;
        if (plan_.keyed) options.key = key_of(tick);
        options.parallel = plan_.parallel && luck_.chance(3, 4);
        const Nanos period(plan_.keyed ? 2 * plan_.world.busy : kPeriod);
        SimService& its = service(machines_[machine]);
        recorded(its.process(), detail::begin_job(its.locks(), kJob, period, options))
            .then([this, machine, tick, invoked = now(),
                   parallel = options.parallel](Result<detail::JobTurn> turn) {
                if (over_) return;
                if (!turn) return ticks_.gave_up(tick, turn.error().to_string());
                note(machine, tick, turn->must_run() ? "runs" : "skips");
                if (!turn->must_run()) return ticks_.skipped(tick);
                jobs_.push_back({*std::move(turn), machine, tick, invoked, ++runs_, parallel});
                start(jobs_.back());
            });
    }

    /// Rule H3: a lock may be lost if a server loses its data before the votes are complete. The
    /// job must stop then.
    void stop_if_lost_early(Job& job) {
        const auto hits = [&job](const Fault& fault) {
            return fault.kind == FaultKind::crash_lose &&
                   std::abs(fault.start - job.started) < kSecond;
        };
        if (!job.running || job.turn.lock().held() ||
            std::ranges::none_of(plan_.world.faults, hits))
            return;
        note(job.machine, job.tick, "has lost its lock");
        ticks_.ended(job.tick, false);
        ++failures_[static_cast<std::size_t>(job.tick)];
        job.running = false;
        job.over = true;
    }

    void start(Job& job) {
        job.started = now();
        for (Job& other : jobs_) stop_if_lost_early(other);
        ticks_.started(job.tick, job.parallel);
        int& failures = failures_[static_cast<std::size_t>(job.tick)];
        const bool may_fail =
            failures + 1 < SchedulePlan::kMachines && now() < time_of(job.tick) + kPeriod / 3;
        Fate fate = may_fail && luck_.chance(1, 2) ? Fate::fails : Fate::succeeds;
        if (fate == Fate::fails && next_process_ < SchedulePlan::kProcesses && luck_.chance(1, 3)) {
            fate = Fate::killed;
        }
        if (fate != Fate::succeeds) ++failures;
        const Time last = draw_end(job, fate);
        stage_.at(last, [this, &job, fate] { end(job, fate); });
        if (fate == Fate::succeeds && job.tick == SchedulePlan::kTicks - 2 &&
            plan_.clocks_back > 0) {
            stage_.at(luck_.between(now(), last), [this] { set_clocks_back(); });
        }
    }

    /// The clients reconnect, and find the same data beside another clock.
    void set_clocks_back() {
        for (const auto& server : stage_.servers) {
            server->jump(-plan_.clocks_back / kMicro);
            server->end_idle(0);
        }
    }

    bool is_alone_on_its_machine(const Job& job) const {
        return std::ranges::none_of(jobs_, [&job](const Job& other) {
            return &other != &job && other.machine == job.machine && !other.over;
        });
    }

    Time draw_end(const Job& job, Fate fate) {
        const Time latest = fate == Fate::succeeds
                                ? std::max(time_of(job.tick) + kPeriod * 5 / 4, now() + kSecond)
                                : now() + kPeriod / 4;
        if (luck_.chance(1, 3)) {  // It ends during the next fault.
            for (const Fault& fault : plan_.world.faults) {
                if (fault.start > now() && fault.start < latest) return fault.start + kMilli;
            }
        }
        if (luck_.chance(1, 3)) return luck_.between(now() + (latest - now()) * 2 / 3, latest);
        return now() + luck_.scaled(kMilli, (latest - now()) / 2);
    }

    void end(Job& job, Fate fate) {
        if (!std::exchange(job.running, false)) return;
        const bool succeeded = fate == Fate::succeeds;
        note(job.machine, job.tick, succeeded ? "succeeds" : "fails or is killed");
        ticks_.ended(job.tick, succeeded);
        if (fate == Fate::killed && is_alone_on_its_machine(job)) {
            job.over = true;
            service(machines_[job.machine]).process().die();
            machines_[job.machine] = open(next_process_++);
            return;
        }
        // The exit code identifies the run in the history.
        recorded(service(machines_[job.machine]).process(),
                 job.turn.end({.succeeded = succeeded, .exit_code = job.number}))
            .then([this, &job](const Result<Once>& ended) {
                if (over_) return;
                job.over = true;
                if (!ended) ticks_.gave_up(job.tick, ended.error().to_string());
            });
        if (!succeeded) return;
        successes_.insert(job.number);
        invoke_straggler(job);
    }

    /// A machine is invoked for a tick long after its time, perhaps after later ticks have run.
    void invoke_straggler(const Job& job) {
        const Time latest =
            plan_.keyed ? plan_.world.busy : job.invoked + kPeriod * 5 / 6 - SchedulePlan::kSlack;
        if (latest <= now()) return;
        const int tick = luck_.number(0, job.tick);
        const std::size_t machine = luck_.below(machines_.size());
        stage_.at(luck_.between(now(), latest), [this, machine, tick] { invoke(machine, tick); });
    }

    /// What `nodes --wait-ready` does between two restarts.
    void restore(const std::string& name) {
        detail::restore_record(service(0).locks(), name).then([this, name](Result<void> restored) {
            if (!restored && !over_) stage_.at(now() + kSecond, [this, name] { restore(name); });
        });
    }
    void on_fault_over(const Fault& fault) override {
        if (fault.kind != FaultKind::crash_lose || over_) return;
        restore(detail::last_name(kJob));
        restore(detail::success_name(kJob));
        restore(detail::failure_name(kJob));
        for (std::size_t i = 0; i < JobHistory::kMaxRuns; ++i)
            restore(detail::history_name(kJob, i));
        for (int tick = 0; plan_.keyed && time_of(tick) < now(); ++tick) {
            restore(detail::key_name(kJob, key_of(tick)));
        }
    }
    void on_fault(const Fault&) override {}
    void on_process_clock(int) override {}
    void on_death(int) override {}
    void on_new_password(int, bool) override {}

    bool has_recent_successes(const JobHistory& history) const {
        return std::ranges::all_of(successes_, [&](int number) {
            return runs_ - number >= static_cast<int>(JobHistory::kMaxRuns) ||
                   std::ranges::any_of(history.runs, [number](const RunRecord& run) {
                       return run.exit_code == number;
                   });
        });
    }

    void check_history() {
        if (successes_.empty()) return;  // Ticks has reported that.
        recorded(service(0).process(), job_history(service(0).locks(), kJob))
            .then([this](const Result<JobHistory>& history) {
                history_is_right_ = history && history->last_success && !history->failing() &&
                                    history->last_success->exit_code == *successes_.rbegin() &&
                                    has_recent_successes(*history);
            });
        stage_.run_until(now() + kMinute, &verdict_);
        if (!history_is_right_) verdict_.report("ticks", "the history lacks a success");
    }

    Outcome take_apart() {
        Outcome outcome;
        outcome.seed = plan_.world.seed;
        over_ = true;
        stage_.close();
        jobs_.clear();
        stage_.run_until(now() + kMinute, nullptr);
        for (const auto& each : stage_.services) {
            if (!each->dismantle()) verdict_.report("bounds", "a job still holds its service");
        }
        outcome.take_record(stage_.trace, stage_.tally);
        if (verdict_.broken()) outcome.violation = verdict_.violation();
        return outcome;
    }

    const SchedulePlan plan_;
    Stage stage_;
    Random luck_;
    Verdict verdict_{stage_.world};
    Ticks ticks_{verdict_, SchedulePlan::kTicks};
    ScheduleChanges changes_{plan_, stage_, verdict_};
    FaultDriver faults_;
    std::array<int, SchedulePlan::kMachines> machines_{};  ///< The process of each.
    std::array<int, SchedulePlan::kTicks> failures_{};
    std::list<Job> jobs_;
    int next_process_ = 1;
    int runs_ = 0;
    std::set<int> successes_;
    bool history_is_right_ = false;
    bool over_ = false;
};

}  // namespace

Outcome run_schedule(std::uint64_t seed, bool telling) { return Schedule(seed, telling).run(); }

}  // namespace quorumlock::sim
