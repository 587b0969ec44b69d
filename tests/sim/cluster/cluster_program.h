// A program of a cluster world. Its workers take every kind of lock, run jobs, and hand locks over.
// It may also stand for an election. Now and then a program that has seen nothing replaces it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/election.h>
#include <quorumlock/task.h>

#include "tests/sim/checkers/ticks.h"
#include "tests/sim/cluster/cluster_judge.h"
#include "tests/sim/cluster/pause.h"

namespace quorumlock::sim {

/// What the programs of a world share.
struct ClusterWork {
    struct Handed {
        std::string text;
        std::vector<std::string> names;
        bool reads = false;
        Time asked = 0;  ///< When the first holder asked for the locks.
        int failures = 0;
    };
    /// One run key of a job.
    struct Tick {
        Ticks runs;
        Time first_invoked = 0;
        bool is_unrecorded = false;  ///< A run has begun, and its result is not confirmed.
    };

    /// Returns the names of all locks.
    static std::vector<std::string> draw_names(Random& luck);

    const bool is_pipeline;  ///< Most locks are handed over.
    std::deque<Handed> handed{};
    std::map<std::string, Tick> ticks{};
    bool has_ended = false;
};

class ClusterProgram {
  public:
    ClusterProgram(const Plan& plan, Stage& stage, ClusterJudge& judge, ClusterWork& work,
                   int index);

    /// Works until ClusterWork::has_ended, and leaves its service open.
    detail::Unawaited run();
    /// Demands every lock, once all quarantines have ended.
    detail::Unawaited take_each_lock();
    detail::Unawaited close(bool all_is_well);
    bool is_idle() const noexcept { return busy_ == 0; }
    bool is_open() const noexcept { return service_.is_open(); }

  private:
    /// The locks of one call.
    struct Holding {
        std::vector<Lock> locks;
        bool reads = false;
        Time asked = 0;
        std::vector<Share*> shares{};
    };

    detail::Unawaited work();
    Task<> acquire();
    Task<> adopt();
    Task<> hold(Holding& holding);
    Task<> downgrade(Holding& holding);
    Task<> give_up(Holding& holding);
    Task<> run_job();
    void stand_for_election();
    template <class T>
    Task<Result<T>> call(ClusterCall about, Operation<T> operation);
    void let_go(Holding& holding);
    void poll();

    Time now() const { return stage_.world.now(); }
    Pause pause(Time least, Time most) { return {stage_, luck_.scaled(least, most)}; }
    bool goes_on() const noexcept { return !work_.has_ended && !is_replaced_; }

    const Plan& plan_;
    Stage& stage_;
    ClusterJudge& judge_;
    ClusterWork& work_;
    SimService& service_;
    SimProcess& process_ = service_.process();
    Random luck_;
    std::optional<Election> election_;
    Reign* reign_ = nullptr;
    Time opened_ = 0;
    int busy_ = 0;  ///< The coroutines that the world has started, and that have not ended.
    int workers_ = 0;
    bool is_replaced_ = false;
};

}  // namespace quorumlock::sim
