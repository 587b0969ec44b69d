// Helpers for tests of a whole service. Those that users' conformance tests need too are installed.
#pragma once

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/testing/conformance/support.h>

namespace quorumlock::testing {

/// Opens a service as users do. open_service() would wait 10 s for each reply.
inline LockService service_on(const std::vector<std::string>& uris, ServiceOptions options = {}) {
    return open_service(uris, std::move(options));
}

/// For a test that shortens the TTL so that it need not wait. That would shorten the time limit for
/// replies too, so this keeps the limit of the default TTL.
inline ServiceOptions for_short_ttls() {
    ServiceOptions options;
    options.node_timeout = std::chrono::milliseconds(500);
    return options;
}

}  // namespace quorumlock::testing
