// All checkers of a run. Judge passes them the events of the world.
#pragma once

#include "tests/sim/checkers/answers.h"
#include "tests/sim/checkers/commands.h"
#include "tests/sim/checkers/deadlines.h"
#include "tests/sim/checkers/exclusion.h"
#include "tests/sim/checkers/fences.h"
#include "tests/sim/checkers/labels.h"
#include "tests/sim/checkers/leftovers.h"
#include "tests/sim/checkers/loss.h"
#include "tests/sim/checkers/marks.h"
#include "tests/sim/checkers/progress.h"
#include "tests/sim/checkers/queues.h"
#include "tests/sim/checkers/renewals.h"
#include "tests/sim/checkers/retries.h"
#include "tests/sim/checkers/several.h"
#include "tests/sim/checkers/sharing.h"
#include "tests/sim/dapr/sim_dapr.h"
#include "tests/sim/world/sim_server.h"

namespace quorumlock::sim {

class Judge final : public ServerEvents, public DaprEvents {
  public:
    Judge(World& world, const Plan& plan, std::vector<std::unique_ptr<SimServer>>& servers)
        : verdict(world),
          ledger(plan, servers),
          ways(world, plan),
          renewals(ledger, ways, verdict),
          cover(world, plan, servers),
          votes(world, ledger, cover, verdict),
          marks(world, ledger, verdict),
          exclusion(world, ledger, renewals, cover, votes, verdict),
          retries(world, ledger, ways, verdict),
          queues(world, ledger, ways, verdict),
          commands(world, ledger, renewals, retries, queues, votes, verdict),
          deadlines(verdict),
          loss(world, verdict),
          leftovers(world, ledger, ways, verdict),
          progress(world, ledger),
          answers(ledger, verdict),
          fences(ledger, verdict),
          several(plan, fences, verdict),
          sharing(plan, fences, cover, verdict),
          labels(plan.seed, verdict),
          world_(world) {}

    Verdict verdict;
    Ledger ledger;
    Ways ways;
    Renewals renewals;
    Cover cover;
    Votes votes;
    Marks marks;
    Exclusion exclusion;
    Retries retries;
    Queues queues;
    Commands commands;
    Deadlines deadlines;
    Loss loss;
    Leftovers leftovers;
    Progress progress;
    Answers answers;
    Fences fences;
    Several several;
    Sharing sharing;
    Labels labels;

    /// Called when code has run in this process.
    void poll(SimProcess& process) {
        exclusion.poll(process);
        loss.poll(process);
        sharing.poll(process);
    }
    void extended_by_token(const Attempt& attempt, Time called, Nanos ttl);
    /// A fault has begun or ended.
    void on_fault(const Fault& fault, bool begins);

    void on_command(SimServer& server, Link* link, std::int64_t written,
                    const std::vector<std::string_view>& words) override;
    void on_key_set(SimServer& server, Link* link, std::string_view key, std::string_view value,
                    WallMicros expires) override;
    void on_key_loaded(SimServer& server, std::string_view key, std::string_view value) override;
    void on_key_gone(SimServer& server, Link* link, std::string_view key, std::string_view value,
                     Gone why) override;
    void on_restart(SimServer& server) override;
    void on_handshake(Link& link) override;
    void on_clock_changed(SimServer& server, bool forward) override;

    void on_dapr_lock(SimServer& server, SimProcess& process, int service, std::int64_t written,
                      const DaprAsk& ask) override {
        commands.sidecar_reads_lock(server, process, service, written, ask);
    }
    void on_dapr_unlock(SimServer& server, SimProcess& process, const DaprAsk& ask,
                        bool lock_open) override {
        commands.sidecar_reads_unlock(server, process, ask, lock_open);
    }
    void on_dapr_acts(std::string_view owner) override { commands.sidecar_acts(owner); }
    void on_dapr_undone(SimServer& server, std::string_view owner, bool delivered) override {
        commands.sidecar_undid(server, owner, delivered);
    }
    void on_dapr_trouble(SimServer& server, SimProcess& process, bool answered) override {
        ways.on_sidecar_trouble(process, server.index(), answered ? kAskedAgain : kFound);
    }

  private:
    std::string_view lock_of(std::string_view key, std::string_view value);
    void on_mark_written(SimServer& server, Link& link, std::string_view text);
    void excuse_new_servers();

    World& world_;
};

}  // namespace quorumlock::sim
