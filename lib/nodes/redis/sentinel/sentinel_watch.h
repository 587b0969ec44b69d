// Finds the primary by asking all Sentinels, and reports when it can no longer be trusted.
// Rule N12.
//
// After SENTINEL FAILOVER, the old primary accepts writes for about ten seconds that the new one
// never gets. For the first second, only the Sentinel that runs the failover knows of it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/primary_watch.h"
#include "lib/nodes/redis/sentinel/sentinel_link.h"
#include "lib/nodes/redis/sentinel/sentinel_roster.h"

namespace quorumlock::nodes {

class SentinelWatch final : public PrimaryWatch, private SentinelLink::Events {
  public:
    using Events = PrimaryWatch::Events;

    /// `limit` bounds each step with each Sentinel. The references must outlive the watch.
    SentinelWatch(const NodeUri& uri, Nanos limit, env::Env& env, Events& events);

    void locate() override;
    void probe_if_silent(Urgency urgency) override;
    bool confirm_silent_primary() override;
    bool has_slow_server() const override;
    bool has_mute_server() const override;
    bool has_just_located() const override;
    void stop() override;
    void suspect_failover() override;
    /// Polls the Sentinels that forbid SUBSCRIBE, if their last report is too old for a vote.
    void on_vote() override;
    bool may_be_outdated(std::int64_t replicas) const override;
    /// A warning if the Sentinels forbid SENTINEL MASTER, or else empty.
    std::string remark() const override;

  private:
    void on_sentinel_reply(SentinelLink& link, bool differs) override;
    void on_failover(const std::optional<HostAndPort>& to) override;
    void decide();
    const SentinelReport* newest_report();
    void depose();

    const Nanos limit_;
    env::Env& env_;
    Events& events_;
    SentinelRoster roster_;
    std::deque<SentinelLink>& links_ = roster_.links();
    env::TimerOf<&SentinelWatch::decide> decision_timer_{*this};
    bool locating_ = false;
    Instant asked_at_{};
    Instant answer_serves_until_{};  ///< See has_just_located().
    std::size_t checks_ = 0;         ///< Calls of confirm_silent_primary().
    Cause cause_;                    ///< Why Sentinels have not reported.
    std::size_t turn_ = 0;           ///< Rotates among Sentinels that disagree.
    SentinelReport located_;         ///< Port 0: none yet.
    bool trusted_ = false;           ///< located_ is not deposed.
    Instant suspect_until_{};
};

}  // namespace quorumlock::nodes
