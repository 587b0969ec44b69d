// Adds all that one service tells its program to the trace, and to the run's totals.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/service/handles/service_state.h"
#include "tests/sim/record/tally.h"

namespace quorumlock::sim {

/// Gives some services an observer or an on_warning that writes to the trace. The others warn
/// through their Env, as a service with default options does.
void draw_listeners(ServiceOptions& options, SimProcess& process, Random luck);

class Recorder final : public detail::Witness {
  public:
    Recorder(SimProcess& process, detail::ServiceState& service, Tally& tally);
    ~Recorder();

    /// Call it after each event of the process.
    void watch_quorum();
    void on_ended() override;

  private:
    void on_completed(const detail::OperationState& operation) override;
    void on_converted(const detail::OperationState& operation) override;
    void on_held(const detail::Lease& lease) override;
    void on_stopped(const detail::Lease& lease) override;
    void on_warning(std::string_view text) override { process_.warn(text); }

    SimProcess& process_;
    detail::ServiceState& service_;
    Tally& tally_;
    std::vector<std::pair<std::string, Token>> granted_;
    bool had_quorum_ = false;
    std::optional<Time> lost_quorum_at_;
};

}  // namespace quorumlock::sim
