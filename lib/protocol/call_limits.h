// How long a call, a close or an exit may take. Some values of the options select a mode, and only
// this class decodes them. It has no clock and no I/O. timing.h has the limit of a single request.
// Rules A10, R6 and R13.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include <quorumlock/options.h>
#include <quorumlock/time.h>

namespace quorumlock::protocol {

/// The defaults of ServiceOptions. A longer value also covers the start of a program.
inline constexpr Nanos kDefaultOutageGrace = std::chrono::seconds(5);
inline constexpr Nanos kDefaultConnectTimeout = std::chrono::seconds(1);
/// The longest pause between two attempts of a call.
inline constexpr Nanos kMaxRetryPause = std::chrono::milliseconds(200);

enum class CallKind : std::uint8_t {
    try_acquire,
    try_with_deadline,  ///< Its caller's `wait` is used up.
    extension,
    downgrade,
    release,
};

struct Call {
    CallKind kind = CallKind::try_acquire;
    Instant started{};
    Nanos ttl{0};
    /// Of the handle's lock. nullopt: the call has no handle.
    std::optional<Instant> validity_end{};
};

/// How long a close waits for the servers to confirm its releases.
struct DrainLimit {
    Nanos silence{0};  ///< After the last confirmation.
    Nanos total{0};
};

class CallLimits {
  public:
    /// No call starts again.
    CallLimits() = default;
    /// `nodes_repeat`: all nodes have Abilities::repeats.
    CallLimits(const ServiceOptions& options, bool nodes_repeat) noexcept;

    // ---- calls in an outage ----

    /// Until when a call that an outage has failed may start again. The end of the outage's own
    /// grace may come sooner.
    Instant of(const Call& call) const noexcept;
    /// When the grace of an outage ends, for all calls. `is_stall`: a server is silent, not down.
    Instant grace_end(Instant outage_began, bool is_stall) const noexcept;
    /// A try whose connections have died waits for new ones until then, whatever its other limits.
    Instant reconnect_end(Instant now) const noexcept { return now + connect_timeout_; }
    /// The end of the user's node_timeout, which not even a pause of the process extends. nullopt
    /// if there is none.
    std::optional<Instant> timeout_end(Instant started) const noexcept;
    bool has_grace() const noexcept { return has_grace_; }

    // ---- the start of a program ----

    /// Calls get the grace even if no server has ever replied.
    bool grace_covers_start() const noexcept { return grace_covers_start_; }
    /// The first calls wait for servers that are not up yet.
    bool awaits_late_servers() const noexcept { return awaits_late_servers_; }

    // ---- closes and exits ----

    /// The user has set a drain_timeout, so no outage extends a close.
    bool has_drain_timeout() const noexcept { return drain_timeout_.has_value(); }
    /// `exit_waited`: how long the exit has waited for releases in the background. It shares the
    /// user's drain_timeout with the closes and waits that follow.
    DrainLimit of_drain(Nanos exit_waited) const noexcept;
    Nanos of_background_wait(Nanos exit_waited) const noexcept;

  private:
    Nanos grace(Nanos ttl) const noexcept;

    Nanos outage_grace_{0};
    Nanos node_timeout_{0};
    Nanos connect_timeout_{0};
    std::optional<Nanos> drain_timeout_;
    bool has_grace_ = false;
    bool timeout_limits_calls_ = false;  ///< If not, node_timeout only limits each request.
    bool grace_covers_start_ = false;
    bool awaits_late_servers_ = false;
};

/// How long a close waits for a silent minority. `patience`: see Abilities.
Nanos minority_silence(Nanos patience, Nanos round_trip) noexcept;
/// Until when closes and exits wait for a release in the background. `call_end`: the limit of the
/// same release as a call.
Instant background_release_end(Instant call_end, Instant grace_end) noexcept;

}  // namespace quorumlock::protocol
