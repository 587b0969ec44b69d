// How often a client may connect to a server that is in trouble. Each connection costs the server a
// handshake, even if the client has given up by then. A fleet that reconnects faster than the
// server completes handshakes keeps it down forever. These are the times of rule N23, and
// ReconnectPacer has its state.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>

#include <quorumlock/time.h>

namespace quorumlock::nodes {

/// A connection that the server has accepted is kept until it has been silent for this long.
inline constexpr Nanos kLongestSilence = std::chrono::seconds(30);
/// That time grows up to this, because a server's queue of handshakes can be longer.
inline constexpr Nanos kLongestOverload = std::chrono::minutes(2);

/// Longer than a hiccup of 3 s, and shorter than the default `outage_grace`.
inline constexpr Nanos kMinProbePause = std::chrono::seconds(4);
inline constexpr Nanos kMaxProbePause = std::chrono::seconds(16);

/// The least time between two connections that only find out whether a failover has ended.
inline constexpr Nanos kBetweenLogins = std::chrono::milliseconds(250);

/// A healthy server replies sooner than this.
constexpr Nanos silence_timeout_for(Nanos round_trip) {
    return std::chrono::milliseconds(250) + 4 * round_trip;
}

/// Passed down to the connections while the service lacks its quorum.
struct Urgency {
    Nanos silence_timeout{0};
    bool lock_expires = false;  ///< See Node::reconnect_before_expiry().
};

/// Up to a quarter less, which keeps a fleet from probing in step.
constexpr Nanos with_jitter(Nanos pause, std::uint64_t random) {
    const std::uint64_t jitter = random % static_cast<std::uint64_t>(pause.count() / 4);
    return pause - Nanos(static_cast<std::int64_t>(jitter));
}

/// The pause is as long as the outage so far.
constexpr Nanos pause_before_probe(Nanos outage, std::uint64_t random) {
    return with_jitter(std::clamp(outage, kMinProbePause, kMaxProbePause), random);
}

/// A knock costs the server little, but a line in its log.
constexpr Nanos pause_before_knock(Nanos outage) {
    return std::clamp<Nanos>(outage / 5, std::chrono::seconds(1), kMinProbePause);
}

inline constexpr Nanos kMaxSuccessorPause = std::chrono::seconds(8);

/// The pause between two questions for the successor of a primary that refuses writes. There may be
/// none, so the pause grows with the outage.
constexpr Nanos pause_before_successor(Nanos outage, std::uint64_t random) {
    return with_jitter(std::clamp<Nanos>(outage, std::chrono::seconds(2), kMaxSuccessorPause),
                       random);
}

/// How often a service without a quorum urges its nodes to reconnect.
constexpr Nanos urging_interval(bool holds_locks) {
    return std::chrono::milliseconds(holds_locks ? 25 : 150);
}

/// Nodes probe a silent server only every few seconds, which may be too late for a lock. So they
/// also do it when 30 %, 15 % and 7.5 % of its TTL are left. The first two follow the longest
/// outages that a job and a lock must survive (rule E6). `last`: the last such probe for any lock.
constexpr std::optional<Instant> next_holder_probe(Instant expiry, Nanos ttl, Instant last,
                                                   Instant now) {
    for (const Nanos left : {ttl * 3 / 10, ttl * 3 / 20, ttl * 3 / 40}) {
        if (expiry - left > now) return std::max(expiry - left, last + ttl / 25);
    }
    return std::nullopt;
}

}  // namespace quorumlock::nodes
