// Keeps the observer's gauges up to date. Does nothing if there is no observer. On the loop.
#pragma once

#include "lib/base/list.h"
#include "lib/env/env.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

class GaugeWatch {
  public:
    explicit GaugeWatch(Context& context) : context_(context) {}

    /// `open`: the open operations, oldest first.
    void watch(const List<OperationState>& open) noexcept { open_ = &open; }
    /// Counts now, and once a second while a gauge can change without an event.
    void update();
    /// Like update(). The operation is still in the list.
    void on_end(const OperationState& operation);
    /// Like update(), and also reports the loss or return of a server.
    void on_nodes_changed();
    void stop();

  private:
    void on_timer();
    void find_oldest(const OperationState* from);

    Context& context_;
    const List<OperationState>* open_ = nullptr;
    /// Only the timer searches the whole list, because thousands of standbys may be at its front.
    const OperationState* oldest_ = nullptr;
    env::TimerOf<&GaugeWatch::on_timer> timer_{*this};
};

}  // namespace quorumlock::detail
