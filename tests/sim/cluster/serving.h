// Which calls to a cluster may fail.
//
// - `serving`: a healthy shard keeps serving, whatever happens to the others. Among three nodes, it
//   gives its vote although one of the other nodes has failed. As the only node, it serves holders
//   during a quarantine (rule G7).
// - `hiccups`: if the cluster is the only node, a call outlasts a short outage of its shard, as it
//   does that of a single server (rule A10).
//
// Without a hash tag, a job's records and a hand-over's claim are in other slots than the lock.
// That stated limit excuses a failure while any shard is in trouble. docs/internals/testing.md has
// the other excuses.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <quorumlock/error.h>

#include "tests/sim/checkers/verdict.h"
#include "tests/sim/cluster/troubles.h"

namespace quorumlock::sim {

struct ClusterCall {
    enum class Kind : std::uint8_t { acquire, job, adoption, downgrade, of_holder };

    Kind kind = Kind::acquire;
    const char* what = "";
    std::vector<std::string> names{};
    Nanos wait{0};
    Time began = 0;
    Time service_opened = 0;
};

class Serving {
  public:
    Serving(const Plan& plan, const Troubles& troubles, Totals& totals, Verdict& verdict)
        : plan_(plan), troubles_(troubles), totals_(totals), verdict_(verdict) {}

    void failed(const SimProcess& process, const ClusterCall& call, const Error& error);

  private:
    bool must_outlast(const ClusterCall& call) const;

    const Plan& plan_;
    const Troubles& troubles_;
    Totals& totals_;
    Verdict& verdict_;
};

}  // namespace quorumlock::sim
