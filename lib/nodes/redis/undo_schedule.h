// An UndoList with its alarm: keeps the undos that cannot be sent now until they are due. Rules N5
// and N6.
#pragma once

#include <algorithm>
#include <chrono>

#include "lib/env/env.h"
#include "lib/nodes/redis/redis_pipeline.h"
#include "lib/nodes/undo_list.h"

namespace quorumlock::nodes {

class UndoSchedule : public UndoList {
  public:
    /// When `alarm` fires, its owner sends the undos that are due and calls arm().
    UndoSchedule(env::Env& env, env::Timer& alarm) : env_(env), alarm_(alarm) {}

    /// The server has executed this undo. It is repeated if its acquire may still arrive.
    void answered(const Outstanding& entry) {
        if (!entry.plan.unsure) return;
        UndoPlan plan = entry.plan;
        plan.refused = false;
        const auto again = plan.next_repetition(entry.ttl);
        if (!again) return;
        if (plan.until == Instant::max()) plan.until = plan.end(env_.event_now(), entry.ttl);
        add(entry.resource.view(), entry.token, entry.ttl, plan, *again);
        arm_by(*again);
    }
    /// The server has refused this undo. All earlier commands on its connection have been executed,
    /// so the end of the lease is known.
    void not_executed(const Outstanding& entry) {
        UndoPlan plan = entry.plan;
        const Instant now = env_.event_now();
        plan.until = std::min(plan.until, plan.end(now, entry.ttl));
        plan.refused = true;
        add(entry.resource.view(), entry.token, entry.ttl, plan, now + kPause);
        arm_by(std::min(plan.until, now + kPause));
    }
    /// For a cluster, whose release has not reached the owner of its slot. `until` is the end that
    /// an earlier call has given it, or max(). All of these become due together, so that the
    /// cluster can merge the copies of one release.
    void retry(std::string_view resource, const Token& token, Nanos ttl, Instant until,
               bool at_once = false) {
        const Instant now = env_.event_now();
        if (next_retry_ <= now) next_retry_ = now + kPause;
        const Instant due = at_once ? now : next_retry_;
        until = std::min(until, lease_end(now, ttl));
        add(resource, token, ttl, {.until = until, .refused = true}, due);
        arm_by(std::min(until, due));
    }
    void arm(bool connected) {
        if (const auto next = next_event(connected)) {
            env_.arm(alarm_, *next);
        } else {
            env_.disarm(alarm_);
        }
    }

  private:
    static constexpr Nanos kPause = std::chrono::milliseconds(250);

    void arm_by(Instant at) {
        if (!alarm_.armed() || alarm_.when() > at) env_.arm(alarm_, at);
    }

    env::Env& env_;
    env::Timer& alarm_;
    Instant next_retry_ = Instant::min();
};

}  // namespace quorumlock::nodes
