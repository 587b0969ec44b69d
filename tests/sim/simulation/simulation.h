// A single run: a world made from a plan, its clients, and the checkers. The same plan gives the
// same run.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "tests/sim/clients/sharer.h"
#include "tests/sim/clients/sim_client.h"
#include "tests/sim/clients/sim_several.h"
#include "tests/sim/clients/vendor.h"
#include "tests/sim/simulation/fault_driver.h"

namespace quorumlock::sim {

/// The result of a run.
struct Outcome {
    std::uint64_t seed = 0;
    bool strict = false;  ///< No fault of the plan excuses two holders.
    std::optional<Violation> violation;
    std::uint64_t hash = 0;
    int grants = 0;
    int operations = 0;
    int faults = 0;
    int hits = 0;  ///< Faults that hit an open round.
    int excused_overlaps = 0;
    Time excused_time = 0;
    Time lasted = 0;
    std::uint64_t steps = 0;
    std::vector<Trace::Line> lines;  ///< Empty unless the run was recorded as text.
    Totals totals;

    /// Call it when the services have closed, because closing is a part of the run.
    void take_record(const Trace& trace, const Tally& tally) {
        hash = trace.hash();
        lines = trace.lines();
        if (!violation) violation = tally.broken_invariant;
        totals = tally.totals;
        totals.connections = trace.connections();
    }
};

// For the end of a run, when a client waits for a lock that another one holds.
inline constexpr Nanos kLeastLease(10 * kSecond);  ///< Much longer than any wake-up takes.
inline constexpr Nanos kLongestLease(12 * kSecond);
/// The pause between attempts to open a second connection.
inline constexpr Time kReopened = 8 * kSecond;
/// The time until the waiter is subscribed on the nodes.
inline constexpr Time kSubscribed = 1'700 * kMilli;

class Simulation final : public FaultEvents {
  public:
    Simulation(const Plan& plan, bool telling);
    ~Simulation();

    Outcome run();

  private:
    void make_servers();
    void make_sidecar();
    void make_processes();
    void make_clients();
    void make_vendors();
    void make_sharers();
    void on_fault(const Fault& fault) override { judge_->on_fault(fault, true); }
    void on_fault_over(const Fault& fault) override { judge_->on_fault(fault, false); }
    void on_process_clock(int process) override {
        judge_->exclusion.clock_changed(*processes_[static_cast<std::size_t>(process)]);
    }
    void on_death(int process) override;
    void on_new_password(int server, bool changed) override;

    void say(const char* phase);
    /// Runs until `done`, or for `most`. False if that was not enough, or if a rule is broken.
    template <class Done>
    bool run_until(Time most, const Done& done) {
        const Time end = world_.now() + most;
        while (burying_ || !judge_->verdict.broken()) {
            if (done()) return true;
            if (!world_.step(end)) return done();
            if (world_.steps() > kMostSteps)
                judge_->verdict.report("endless", "the run never ends");
        }
        return false;
    }
    void be_busy();
    void settle();
    void acquire_all();
    void acquire_last(SimClient& client, int resource);
    /// Rule W1: a waiter must be woken when another client releases its lock (simulation_wake.cpp).
    void wake_last();
    /// Rule U2: all clients want the same lock, and none starves (simulation_turns.cpp).
    void take_turns();
    /// Rules S1 and S2, and elections (simulation_several.cpp).
    void make_several();
    void share();
    void share_places(SeveralClient& holder, SeveralClient& waiter);
    void share_names(const std::vector<SeveralClient*>& all);
    void lead_in_turn(SeveralClient& first, SeveralClient& second);
    SimClient* other_than(SimClient& client);
    Time round_trips(int number) const;
    bool hold_last(SimClient& client, Nanos ttl);
    void disturb(SimClient& waiter, std::uint64_t way);
    void cut_pushes(SimClient& waiter);
    void try_when_idle();
    int right_clocks(const SimProcess& process) const;
    bool clocks_are_right(const SimProcess& process) const {
        return right_clocks(process) >= plan_.quorum();
    }
    void close_all();
    void close(SimService& service, std::size_t& open);
    void look_around();
    void take_apart();
    /// Whether the client's process is alive and its service is open.
    bool is_there(SimClient& client) const;
    SimClient* anybody();
    /// More than any run needs. A run that takes more is in an endless loop.
    static constexpr std::uint64_t kMostSteps = 3'000'000;

    const Plan& plan_;
    Trace trace_;
    World world_{trace_};
    Names names_;
    std::unique_ptr<Network> network_;
    std::vector<std::unique_ptr<SimServer>> servers_;
    Tally tally_{plan_, servers_};
    std::unique_ptr<SimDapr> dapr_;
    std::unique_ptr<Judge> judge_;
    Bounds bounds_;
    std::vector<std::unique_ptr<SimProcess>> processes_;
    std::vector<std::unique_ptr<SimService>> services_;
    std::vector<std::unique_ptr<SimClient>> clients_;
    std::vector<std::unique_ptr<SeveralClient>> several_;
    std::vector<std::unique_ptr<Vendor>> vendors_;
    std::vector<std::unique_ptr<Sharer>> sharers_;
    std::unique_ptr<FaultDriver> faults_;
    bool burying_ = false;
    MemberEvent<Simulation, &Simulation::look_around> look_{*this};
};

/// Draws the plan of a seed, and runs it.
Outcome run_seed(std::uint64_t seed);

}  // namespace quorumlock::sim
