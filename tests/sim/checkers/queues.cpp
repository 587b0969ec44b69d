#include "tests/sim/checkers/queues.h"

#include <algorithm>
#include <utility>

namespace quorumlock::sim {

namespace {

constexpr Time kAtOnce = 400 * kMicro;
constexpr Time kInOrder = kSecond;
constexpr Time kLastTurn = 11 * kMilli;
constexpr std::size_t kNewest = 32;

}  // namespace

void Queues::joins(SimProcess& process, int service, int resource, int client, Nanos wait,
                   std::function<bool()> done) {
    places_.push_back({.process = &process,
                       .service = service,
                       .resource = resource,
                       .client = client,
                       .waits = wait > Nanos(0),
                       .ends = process.reading() + wait.count() - kLastTurn,
                       .done = std::move(done)});
}

void Queues::leaves(int process, int client) {
    for (Place& place : places_) {
        if (place.left || place.process->index() != process || place.client != client) continue;
        place.left = true;
        place.left_at = place.process->reading();
        place.done = nullptr;
    }
}

void Queues::died(int process) {
    for (Place& place : places_) {
        if (place.process->index() == process) place.left = true;
        if (place.left) place.done = nullptr;
    }
}

void Queues::granted(int process, int client, const Attempt* attempt) {
    const auto is_own = [&](const Place& place) {
        return !place.left && place.process->index() == process && place.client == client;
    };
    const auto own_place = std::find_if(places_.begin(), places_.end(), is_own);
    if (attempt == nullptr || own_place == places_.end()) return leaves(process, client);
    // If callbacks are delayed, the first waiter may be notified second.
    const bool notified_late =
        ledger_.plan().processes[static_cast<std::size_t>(process)].longest_lag > 0;
    for (auto place = places_.begin(); place != places_.end(); ++place) {
        if (place == own_place || !place->is_of(*attempt) || !place->waits) continue;
        if (notified_late || !own_place->waits || place > own_place || place->over()) continue;
        verdict_.report("queues", "client " + std::to_string(client) + " was granted r" +
                                      std::to_string(attempt->resource) + " before client " +
                                      std::to_string(place->client) +
                                      ", which stood in the same line before it");
    }
    leaves(process, client);
}

/// Whether a waiter has left the queue since then, or a client asks without queueing.
bool Queues::somebody_left(const Attempt& attempt, std::int64_t since) const {
    return std::any_of(places_.begin(), places_.end(), [&](const Place& place) {
        if (!place.is_of(attempt)) return false;
        if (place.left) return place.left_at >= since;
        return !place.waits || place.over();
    });
}

void Queues::look_for_two(const Asked& asked) {
    for (const Asked& other : asked_) {
        if (other.attempt->process != asked.attempt->process ||
            other.attempt->service != asked.attempt->service ||
            other.attempt->resource != asked.attempt->resource) {
            continue;
        }
        const Asked& first = other.written <= asked.written ? other : asked;
        const Asked& second = other.written <= asked.written ? asked : other;
        if (second.written >= first.read || second.written - first.written > kAtOnce) continue;
        if (somebody_left(*asked.attempt, first.written)) continue;
        // If a process is stopped between the request and the write, it may withdraw a command that
        // was just sent.
        const auto process = static_cast<std::size_t>(asked.attempt->process);
        if (ledger_.plan().processes[process].traits.longest_theft > 0) continue;
        verdict_.report("queues", "two of one line ask for r" +
                                      std::to_string(asked.attempt->resource) + " at once, by " +
                                      first.attempt->name() + " and " + second.attempt->name());
    }
}

void Queues::on_attempt(SimProcess& process, const Attempt& attempt, std::int64_t written) {
    const Asked asked{&attempt, written, process.clock().at(world_.now())};
    const int nodes = ledger_.nodes();
    const Time in_order = ways_.in_order_since(process, attempt.service, nodes, nodes);
    // A server may read a command long after its connection has broken and its attempt has ended.
    const Time sent = world_.now() - (asked.read - written);
    if (in_order != kNever && in_order + kInOrder <= sent) look_for_two(asked);
    asked_.push_back(asked);
    if (asked_.size() > kNewest) asked_.pop_front();
}

}  // namespace quorumlock::sim
