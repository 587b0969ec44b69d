// Finds the Sentinels or members of a cluster that a URI with a single host leaves out.
#pragma once

#include <string_view>
#include <vector>

#include "lib/base/text.h"

namespace quorumlock::cli {

/// Empty unless the URI's only host leads to the address of exactly one of them. A load balancer
/// has an address of its own, and the name of a managed service leads to several. It blocks while
/// it asks, and `limit` bounds each step.
std::vector<HostAndPort> other_hosts(std::string_view uri_text, Nanos limit);

}  // namespace quorumlock::cli
