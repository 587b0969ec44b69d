// Asks the servers that a client needs only after a failure: replicas, and spare ways to find them.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/servers/redis_checkup.h"

namespace quorumlock::cli {

/// The URIs of DoctorNode::standbys. `primary` has ended.
std::vector<nodes::NodeUri> standbys_of(const nodes::RedisCheckup& primary);

/// Asks one of the Sentinels or cluster members of a URI, as a client would.
class SeedCheckup final : private nodes::SeedQuestion::Events {
  public:
    /// `uri` has only that seed.
    SeedCheckup(nodes::NodeUri uri, Nanos limit, env::Env& env, nodes::CheckupEvents& events);
    /// Its address and the cause. Empty if it has helped.
    const std::string& failure() const noexcept { return failure_; }

  private:
    bool on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) override;
    void on_no_seed(const Cause& cause) override;

    nodes::NodeUri uri_;
    nodes::CheckupEvents& events_;
    nodes::SeedQuestion question_;
    std::string failure_;
};

}  // namespace quorumlock::cli
