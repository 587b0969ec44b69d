// A service of the C interface.
#pragma once

#include <memory>
#include <stop_token>

#include <quorumlock/c.h>
#include <quorumlock/lock_service.h>
#include <quorumlock/telemetry/prometheus.h>

#include "lib/c/events.h"
#include "lib/c/options.h"
#include "lib/c/password_requests.h"
#include "lib/c/ticket.h"

namespace quorumlock::c {
class Ending;
}

struct ql_service {
    quorumlock::LockService locks;
    std::shared_ptr<quorumlock::c::Desk> desk;
    std::shared_ptr<quorumlock::c::Events> events;
    std::shared_ptr<quorumlock::PrometheusMetrics> metrics;
    quorumlock::c::Defaults defaults;
    std::shared_ptr<quorumlock::c::PasswordQueue> passwords;
    std::shared_ptr<quorumlock::c::Ending> ending;
    std::stop_source host_stops{};  ///< See ql_end_standbys().
};

namespace quorumlock::c {

/// Prepares a new service for the functions that close it.
void on_opened(ql_service& service);

}  // namespace quorumlock::c
