// A drill: an operator's procedure on servers with default settings, while programs with default
// options contend for one lock. Nothing excuses two holders or a smaller fencing token.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/simulation/simulation.h"
#include "tests/sim/simulation/stage.h"

namespace quorumlock::sim {

/// Returns true if this seed has a drill, in place of an ordinary world.
inline bool is_drill(std::uint64_t seed) { return seed % 16 == 6; }
/// `telling`: record the run as text.
Outcome run_drill(std::uint64_t seed, bool telling);

/// Rules N8, N12 and N13 (drill_failover.cpp).
Outcome run_failover_drill(std::uint64_t seed, bool telling);
/// Rules G3 and G4 (drill_restarts.cpp).
Outcome run_restart_drill(std::uint64_t seed, bool telling);
/// Rules R9 and B1 (drill_outages.cpp).
Outcome run_outage_drill(std::uint64_t seed, bool telling);
/// Rules N14 to N16 (drill_addresses.cpp).
Outcome run_address_drill(std::uint64_t seed, bool telling);
/// Rules N17, N18, N20 and N22 (drill_connections.cpp).
Outcome run_connection_drill(std::uint64_t seed, bool telling);
/// Rules G2, N12 and N13 (drill_endpoints.cpp).
Outcome run_endpoint_drill(std::uint64_t seed, bool telling);
/// Rules A10, G7, G8, F10 and F11 (drill_one_server.cpp).
Outcome run_one_server_drill(std::uint64_t seed, bool telling);
/// Rules G10 and N23 (drill_promotion.cpp).
Outcome run_promotion_drill(std::uint64_t seed, bool telling);

/// Returns true if a server that has replied grants no lock because of its quarantine.
bool shows_quarantine(const Error& error);

class Drill {
  public:
    static constexpr const char* kContested = "r";

    /// Servers that have been up for a day, and processes with default options.
    static Plan draw_plan(std::uint64_t seed, int servers, int processes);
    /// Turns the restart guard off in half of the seeds. New locks must then resume at once after a
    /// restart or failover, so no quarantine hides a program that uses the wrong server.
    static void draw_guard(Plan& plan);
    Drill(const Plan& plan, bool telling);

    /// For how long process 0 takes no new locks after a restart or a failover (rule G1).
    Time quarantine_after_restart() const { return quarantine_; }
    Time quarantine_after_failover() const;
    /// Copies a key of a primary to its replica, with the time that it has left.
    void copy_key(int from, int to, const std::string& key);

    Time now() const { return stage.world.now(); }
    SimServer& server(int index) { return *stage.servers[static_cast<std::size_t>(index)]; }
    KnownPeer peer(int index) { return {Stage::address_of(index), server(index).redis().run_id()}; }

    /// The process acquires this lock, and keeps it.
    void hold(int process, const std::string& name, const AcquireOptions& options);
    /// The process acquires and releases kContested again and again. Now and then it is replaced
    /// by a program that has seen nothing yet.
    void contend(int process, Nanos ttl);
    bool holds(int process);
    /// How often kContested has been granted.
    int grants() const { return outcome_.grants; }

    /// Lets a random time pass.
    void pass(Time least, Time most);
    /// Notes a step of the procedure, or a fault.
    void announce(const std::string& what);
    /// Demands a new grant of kContested within this time.
    void await_grant(Time most);
    Outcome finish();

    Stage stage;
    Random luck;
    Verdict verdict{stage.world};

  private:
    struct Program {
        SimService* service = nullptr;
        Nanos ttl{0};  ///< Zero: it keeps its lock.
        std::optional<Lock> lock;
    };

    Program& open(int process);
    void acquire(Program& program);
    void on_granted(Program& program, Lock lock);
    void go_on(Program& program);

    const Time quarantine_;
    std::vector<Program> programs_;
    Outcome outcome_;
    std::uint64_t fence_ = 0;
    bool over_ = false;
};

}  // namespace quorumlock::sim
