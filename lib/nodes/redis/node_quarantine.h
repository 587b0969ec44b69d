// The time in which one server may not vote, because it may have lost its locks. The service
// decides how long that is (lib/protocol/quarantine.h). Rule G1.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <utility>

#include <quorumlock/node.h>

#include "lib/env/env.h"

namespace quorumlock::nodes {

class NodeQuarantine {
  public:
    /// When `alarm` fires, its owner calls end().
    NodeQuarantine(env::Env& env, env::Timer& alarm) : env_(env), alarm_(alarm) {}

    /// After a pause of the process, other events may come before the alarm that is due.
    bool active() const noexcept { return begun_ && env_.event_now() < alarm_.when(); }
    Nanos time_left() const noexcept {
        return std::max(alarm_.when() - env_.event_now(), Nanos{0});
    }
    bool trusts_keys() const noexcept { return renews_ || !active(); }
    bool refuses(const Ask& ask) const noexcept {
        return active() && traits_of(ask.step).votes && !ask.restores && !ask.by_holder &&
               !(renews_ && ask.step == Step::extend);
    }

    /// Applies the service's verdict on a handshake. `again` is ServerIdentity::again. Unless
    /// `trusts_keys`, the server does not even extend a lock whose key it has.
    void admit(const Admission& admission, bool again, bool trusts_keys) {
        const bool begins = admission.quarantined_until > env_.event_now();
        if (begins || !again) renews_ = admission.renews && trusts_keys;
        if (begins) {
            last_until(admission.quarantined_until);
        } else if (!again) {
            end();
        }
    }
    /// For describe().
    void note_failover(bool is_failover) noexcept { is_failover_ = is_failover; }
    void last_until(Instant until) {
        begun_ = true;
        env_.arm(alarm_, until);
    }
    /// Returns false if there was none.
    bool end() {
        env_.disarm(alarm_);
        return std::exchange(begun_, false);
    }

    /// Reuses the memory of `cause`.
    void describe(Cause& cause) const {
        char text[160];
        std::snprintf(text, sizeof text,
                      "%s, and may have lost its locks: it grants no new ones for %.1f s more",
                      renews_ && !is_failover_ ? "started recently" : "was promoted or replaced",
                      std::chrono::duration<double>(time_left()).count());
        cause.kind = CauseClass::quarantined;
        cause.text.assign(text);
    }

  private:
    env::Env& env_;
    env::Timer& alarm_;
    bool begun_ = false;   ///< Until the alarm fires.
    bool renews_ = false;  ///< See Admission.
    bool is_failover_ = false;
};

}  // namespace quorumlock::nodes
