// The metrics of services, with the names and units of OpenTelemetry. PrometheusMetrics counts them
// and writes them as text; OtlpExporter sends them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/time.h>

namespace quorumlock::telemetry {

/// Durations counted into buckets.
class Histogram {
  public:
    /// Upper bounds in microseconds: from a round trip on one machine to a lease held for an hour.
    static constexpr std::array<std::int64_t, 20> kEnds{
        100,       250,        500,        1'000,      2'500,       5'000,        10'000,
        25'000,    50'000,     100'000,    250'000,    500'000,     1'000'000,    2'500'000,
        5'000'000, 10'000'000, 30'000'000, 60'000'000, 600'000'000, 3'600'000'000};

    void add(Nanos duration);
    /// The count of each bucket alone. The last bucket has no upper bound.
    const std::array<std::uint64_t, kEnds.size() + 1>& counts() const noexcept { return counts_; }
    Nanos sum() const noexcept { return sum_; }
    /// Writes its lines in the Prometheus text format. `labels`: `node="a"`, or empty.
    void append_to(std::string& text, std::string_view name, std::string_view labels) const;

  private:
    std::array<std::uint64_t, kEnds.size() + 1> counts_{};
    Nanos sum_{0};
};

/// "0.0025", without an exponent and without trailing zeros.
std::string seconds_of(Nanos time);

/// Names are literals. Values are printable.
using Labels = std::vector<std::pair<std::string_view, std::string>>;

template <class Value>
struct Metric {
    const char* name;
    const char* unit;  ///< "s", or in braces what is counted.
    const char* help;
    std::map<Labels, Value> series{};  // A map, so that the text is sorted.
};
using Numbers = Metric<std::uint64_t>;
using Histograms = Metric<Histogram>;

struct Figures {
    Numbers acquires{"quorumlock.acquires", "{acquire}", "Acquires that ended, by outcome."};
    Numbers waits{"quorumlock.waits", "{acquire}",
                  "Acquires with a wait that ended, by outcome, without elections and jobs."};
    Numbers extends{"quorumlock.extends", "{extension}", "Extensions that ended, by outcome."};
    Numbers releases{"quorumlock.releases", "{release}", "Releases that ended, by outcome."};
    Numbers breaks{"quorumlock.breaks", "{lock}", "Locks broken by an operator, by outcome."};
    Numbers holds{"quorumlock.holds", "{lock}", "Locks that ended, by how they ended."};
    Numbers executes{"quorumlock.executes", "{call}", "Functions run under a lock, by outcome."};
    Numbers answers{"quorumlock.node.answers", "{reply}", "Replies from nodes, by step and vote."};
    Numbers dropped{"quorumlock.dropped_events",
                    "{event}",
                    "Events dropped because telemetry was too slow.",
                    {{Labels{}, 0}}};

    Histograms acquire{"quorumlock.acquire", "s", "Time from the start of an acquire to its end."};
    Histograms wait{"quorumlock.wait", "s",
                    "Time before an acquire's last attempt, without elections and jobs."};
    Histograms hold{"quorumlock.hold", "s", "Time for which a lock was held."};
    Histograms round_trip{"quorumlock.node.round_trip", "s", "Time to a node's answer."};

    Numbers held{"quorumlock.held", "{lock}", "Locks held now.", {{Labels{}, 0}}};
    Numbers waiting{"quorumlock.waiting", "{acquire}", "Acquires in progress.", {{Labels{}, 0}}};
    Numbers undo_pending{"quorumlock.undo_pending",
                         "{undo}",
                         "Undos that nodes have not confirmed yet.",
                         {{Labels{}, 0}}};
    Numbers quarantined{"quorumlock.quarantined",
                        "{node}",
                        "Nodes that grant no new locks because they have restarted.",
                        {{Labels{}, 0}}};
    Numbers nodes{"quorumlock.nodes", "{node}", "Configured nodes.", {{Labels{}, 0}}};
    Numbers ready{
        "quorumlock.nodes.ready", "{node}", "Nodes that can grant a lock now.", {{Labels{}, 0}}};
    Numbers quorum{"quorumlock.quorum", "{node}", "Nodes that a lock needs.", {{Labels{}, 0}}};
    Numbers oldest_wait{"quorumlock.oldest_wait",
                        "s",
                        "Age of the oldest acquire in progress, without elections and jobs.",
                        {{Labels{}, 0}}};
    Numbers leader{"quorumlock.leader", "{leader}",
                   "1 while this process leads the election, 0 while it is a candidate."};

    /// Calls `write` with each metric and its type: "counter", "histogram" or "gauge".
    template <class Write>
    void each(Write&& write) const {
        for (const Numbers* one : {&acquires, &waits, &extends, &releases, &breaks, &holds,
                                   &executes, &answers, &dropped}) {
            write(*one, "counter");
        }
        for (const Histograms* one : {&acquire, &wait, &hold, &round_trip}) {
            write(*one, "histogram");
        }
        for (const Numbers* one : {&held, &waiting, &undo_pending, &quarantined, &nodes, &ready,
                                   &quorum, &oldest_wait, &leader}) {
            write(*one, "gauge");
        }
    }
};

}  // namespace quorumlock::telemetry
