// Asks the servers that a client needs only after a failure: replicas, and spare ways to find them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "tools/cli/servers/ask.h"
#include "tools/cli/servers/redis_checkup.h"

namespace quorumlock::cli {

/// The URIs of DoctorNode::standbys. `primary` has ended.
std::vector<nodes::NodeUri> standbys_of(const nodes::RedisCheckup& primary);

/// Asks one of the Sentinels or cluster members of a URI, as a client would. A Sentinel is then
/// asked whether it could fail over.
class SeedCheckup final : private nodes::SeedQuestion::Events, private nodes::QuestionEvents {
  public:
    /// `uri` has only that seed.
    SeedCheckup(nodes::NodeUri uri, Nanos limit, env::Env& env, nodes::CheckupEvents& events);
    /// Its address and the cause. Its text is empty if it has helped.
    const Cause& failure() const noexcept { return failure_; }
    const SentinelView& view() const noexcept { return view_; }

  private:
    bool on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) override;
    void on_no_seed(const Cause& cause) override;
    void on_connected() override;
    void on_answer(std::size_t index, const resp::Value& reply) override;
    void on_batch_answered() override;
    void on_failed(const Cause& /*cause*/) override { events_.on_checked(); }

    nodes::NodeUri uri_;
    const Nanos limit_;
    env::Env& env_;
    nodes::CheckupEvents& events_;
    nodes::SeedQuestion question_;
    std::optional<nodes::RedisQuestions> sentinel_;
    SentinelView view_;
    std::optional<int> usable_;  ///< The Sentinels that it reaches, including itself.
    Cause failure_;
};

}  // namespace quorumlock::cli
