// lead --listen: what probes and Prometheus learn about this process.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include <quorumlock/telemetry/prometheus.h>

#include "tools/cli/common/interruptible.h"
#include "tools/cli/run/page_server.h"

namespace quorumlock::cli {

enum class LeadRole {
    leader,
    standby,
    no_quorum,  ///< A standby that could not take over.
    stopping,   ///< It still holds the lock, while its command shuts down.
    lost,       ///< It has lost the lock, and its command has not exited yet.
};

/// Lasts for all terms, so its counters only grow. Only for the main thread.
class LeadStatus {
  public:
    explicit LeadStatus(const std::string& name);
    LeadStatus(const LeadStatus&) = delete;
    LeadStatus& operator=(const LeadStatus&) = delete;

    /// See PageServer::listen().
    Result<void> listen(const std::string& address);
    /// For each term's service. Null before listen().
    std::shared_ptr<Observer> observer() const { return metrics_; }
    /// Answers requests during one wait. `role` is asked anew for each of them.
    SideJob serving(std::function<LeadRole()> role);

    void count_term() noexcept { ++terms_; }
    void count_check(bool passed) noexcept { ++(passed ? passed_ : failed_); }

  private:
    PageServer::Page page(std::string_view path) const;
    std::string metrics(LeadRole role) const;

    std::string label_;
    std::shared_ptr<PrometheusMetrics> metrics_;
    std::function<LeadRole()> role_;
    PageServer server_;
    std::uint64_t terms_ = 0, passed_ = 0, failed_ = 0;
};

}  // namespace quorumlock::cli
