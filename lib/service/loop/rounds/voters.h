// What all rounds of a service share: the nodes, and what their answers have shown. On the loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/node.h>

#include "lib/base/node_set.h"
#include "lib/env/env.h"
#include "lib/protocol/quarantine.h"
#include "lib/service/loop/rounds/background_releases.h"
#include "lib/service/loop/rounds/holder_notes.h"
#include "lib/service/loop/rounds/late_answers.h"
#include "lib/service/loop/rounds/outage.h"
#include "lib/service/loop/rounds/pending_swaps.h"
#include "lib/service/loop/rounds/round_trips.h"
#include "lib/service/settings.h"

namespace quorumlock::detail {

class Availability;
class Context;
class Observations;

class Voters {
  public:
    explicit Voters(const Context& context);

    quorumlock::nodes::Node& node(int i) const noexcept {
        return *nodes[static_cast<std::size_t>(i)];
    }
    int count() const noexcept { return static_cast<int>(nodes.size()); }
    void on_node_changed(int index);

    quorumlock::env::Env& env;
    const Settings& settings;
    const std::span<const std::unique_ptr<quorumlock::nodes::Node>> nodes;
    const NodeSet all;
    Observations* const observations;
    Availability* const availability;
    const std::vector<std::string>& labels;
    const protocol::Quarantines& quarantines;
    RoundTrips trips;
    HolderNotes notes;
    PendingSwaps swaps;
    Outage outage;
    LateAnswers late;
    BackgroundReleases background;
    Instant last_heard{};  ///< When a node last voted, or became ready.
    std::size_t open_renewals = 0;
    quorumlock::env::Timer* awaits_renewal_room = nullptr;
    std::uint64_t questions = 0;  ///< The last nodes::Ask::number.
};

}  // namespace quorumlock::detail
