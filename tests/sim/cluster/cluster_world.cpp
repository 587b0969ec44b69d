#include "tests/sim/cluster/cluster_world.h"

#include <algorithm>
#include <deque>
#include <string_view>

#include "tests/sim/cluster/cluster_faults.h"
#include "tests/sim/cluster/cluster_program.h"
#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

class ClusterWorld {
  public:
    ClusterWorld(std::uint64_t seed, bool telling) : plan_(draw(seed)), stage_(plan_, telling) {
        for (int index = 0; index < std::ssize(plan_.processes); ++index)
            programs_.emplace_back(plan_, stage_, judge_, work_, index);
    }

    Outcome run() {
        work_under_faults();
        say("every release must arrive");
        // A back-off lasts up to 5 s (rule N23), and a delayed release up to 1 s.
        pass(8 * kSecond);
        judge_.demand_no_locks();
        if (!faults_.leave_a_slot_unowned()) close(programs_.size() / 2);
        say("the programs are idle");
        // A release by token has the TTL max_ttl. Its last repetition comes after that time (rule
        // N6), and may be refused for as long again.
        pass(135 * kSecond);
        // Refused releases postpone the ping that shows a failback. In the quarantine that follows,
        // a strict program asks for the map.
        if (plan_.guard == RestartGuard::strict && faults_.leave_a_slot_unowned())
            pass(95 * kSecond);
        judge_.demand_quiet(true);
        pass(20 * kSecond);
        judge_.demand_quiet(false);
        say("every lock must be free");
        faults_.end_last_fault();
        programs_.back().take_each_lock();
        await_programs();
        close(programs_.size());
        return finish();
    }

  private:
    static Plan draw(std::uint64_t seed) {
        Random luck(seed, Luck::plan, 1);
        Plan plan = Drill::draw_plan(seed, SimCluster::kServers, luck.number(2, 4));
        // A key takes its expiry to another member, so different clocks would break assumption 1.
        for (NodePlan& node : plan.nodes) {
            node.server.ppm = plan.nodes[0].server.ppm;
            node.server.wall = plan.nodes[0].server.wall;
        }
        const auto deletion = static_cast<ConditionalDelete>(luck.number(0, 2));
        for (NodePlan& node : plan.nodes) node.conditional_delete = deletion;
        plan.uri = luck.chance(1, 4) ? "redis+auto://" : "redis+cluster://";
        plan.uri += "10.0.0.0,10.0.0.3,10.0.0.4";
        if (luck.chance(1, 3)) plan.uri += " redis://10.0.0.1 redis://10.0.0.2";
        plan.guard = luck.chance(1, 8) ? RestartGuard::strict : RestartGuard::automatic;
        const bool forbids_marks = Random(seed, Luck::plan, 2).chance(1, 6);
        for (NodePlan& node : plan.nodes) node.no_mark = forbids_marks;
        plan.prefix = luck.chance(1, 4) ? "app:" : "";
        plan.resources = ClusterWork::draw_names(luck);
        plan.busy = luck.between(3 * kSecond, 8 * kSecond);
        for (ProcessPlan& process : plan.processes) {
            process.options.restart_guard = plan.guard;
            process.options.prefix = plan.prefix;
        }
        return plan;
    }

    Time now() const { return stage_.world.now(); }
    /// A violation does not stop the run, because every coroutine must come to its end.
    void pass(Time time) { stage_.run_until(now() + time, nullptr); }
    void say(const char* phase) {
        stage_.trace.note(now(), Mark::phase, 0, std::string_view(phase),
                          [&] { return std::string("--- ") + phase; });
    }

    void work_under_faults() {
        for (ClusterProgram& program : programs_) program.run();
        pass(1'500 * kMilli);
        faults_.begin(now() + plan_.busy);
        pass(plan_.busy);
        // Locks are released during the last faults too, and then nobody takes them again.
        say("the work ends");
        work_.has_ended = true;
        await_programs();
        while (!faults_.have_healed()) pass(100 * kMilli);
    }

    void await_programs() {
        const Time end = now() + 15 * kMinute;
        while (!std::ranges::all_of(programs_, &ClusterProgram::is_idle)) {
            if (now() > end) return judge_.verdict.report("deadlines", "a program does not end");
            pass(100 * kMilli);
        }
    }

    void close(std::size_t programs) {
        for (std::size_t index = 0; index < programs; ++index) {
            if (programs_[index].is_open()) programs_[index].close(/*all_is_well=*/true);
        }
        await_programs();
    }

    Outcome finish() {
        Outcome outcome;
        outcome.seed = plan_.seed;
        judge_.deadlines.finish();
        stage_.close();
        for (const auto& service : stage_.services) {
            if (!service->dismantle())
                judge_.verdict.report("bounds", "a closed service is still in use");
        }
        if (judge_.verdict.broken()) outcome.violation = judge_.verdict.violation();
        outcome.take_record(stage_.trace, stage_.tally);
        return outcome;
    }

    const Plan plan_;
    Stage stage_;
    SimCluster cluster_{stage_, Random(plan_.seed, Luck::network, 1)};
    ClusterJudge judge_{plan_, stage_, cluster_};
    ClusterFaults faults_{plan_, stage_, cluster_, judge_};
    ClusterWork work_{.is_pipeline = plan_.seed / 4 % 3 == 0};
    std::deque<ClusterProgram> programs_;
};

}  // namespace

Outcome run_cluster_world(std::uint64_t seed, bool telling) {
    return ClusterWorld(seed, telling).run();
}

}  // namespace quorumlock::sim
