#include "lib/service/loop/rounds/voters.h"

#include "lib/service/loop/context.h"
#include "lib/service/loop/servers/servers.h"

namespace quorumlock::detail {

Voters::Voters(const Context& context)
    : env(context.env()),
      settings(context.settings()),
      nodes(context.nodes()),
      all(context.all_nodes()),
      observations(context.observations()),
      availability(context.availability()),
      labels(context.labels()),
      quarantines(context.servers().quarantines()),
      trips(settings, nodes.size()),
      notes(context),
      swaps(context),
      outage(context),
      late(context),
      background(context, outage, late) {}

/// A node measures its handshake, and the probe that ends a silence.
void Voters::on_node_changed(int index) {
    swaps.retry();
    outage.on_node_changed();
    if (!node(index).ready()) return trips.set(index, Nanos{0});
    trips.set(index, node(index).status().round_trip.value_or(Nanos{0}));
    last_heard = env.event_now();
}

}  // namespace quorumlock::detail
