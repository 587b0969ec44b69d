#include "lib/service/loop/rounds/voters.h"

#include <chrono>
#include <utility>

#include "lib/base/text.h"
#include "lib/service/errors.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

Voters::Voters(const Context& context)
    : env(context.env()),
      settings(context.settings()),
      nodes(context.nodes()),
      all(context.all_nodes()),
      observations(context.observations()),
      labels(context.labels()),
      trips(settings, nodes.size()),
      swaps(context) {}

/// A node measures its handshake, and the probe that ends a silence.
void Voters::on_node_changed(int index) {
    swaps.retry();
    if (!node(index).ready()) return trips.set(index, Nanos{0});
    trips.set(index, node(index).status().round_trip.value_or(Nanos{0}));
    last_heard = env.event_now();
}

std::string_view Voters::note(Nanos acquired) {
    if (settings.options.label.empty()) return {};
    const Nanos second = std::chrono::floor<std::chrono::seconds>(acquired);
    if (std::exchange(noted_at_, second) != second) {
        note_ = holder_note(second, settings.options.label);
    }
    return note_;
}

}  // namespace quorumlock::detail
