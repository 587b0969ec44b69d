// Keeps the observer's gauges up to date. Does nothing if there is no observer. On the loop.
#pragma once

#include "lib/env/env.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

class GaugeWatch {
  public:
    explicit GaugeWatch(Context& context) : context_(context) {}

    /// Counts now, and again after a pause while undos are pending or servers are quarantined.
    void update();
    void stop() { context_.env().disarm(timer_); }

  private:
    Context& context_;
    env::TimerOf<&GaugeWatch::update> timer_{*this};
};

}  // namespace quorumlock::detail
