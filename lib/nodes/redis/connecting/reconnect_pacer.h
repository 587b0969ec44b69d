// Decides when a client may open its next connection to a server. It has no clock and no I/O: its
// owner reports what has happened and when, and asks what it may do. Rule N23.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/cause.h>
#include <quorumlock/time.h>

#include "lib/base/backoff.h"
#include "lib/nodes/redis/connecting/reconnect_pace.h"

namespace quorumlock::nodes {

class ReconnectPacer {
  public:
    /// How far the last attempt has come, and so what it has cost the server. Each attempt begins
    /// at `dialing` and only moves down this list, also if it tries several addresses.
    enum class State : std::uint8_t {
        fresh,     ///< There has been no attempt.
        dialing,   ///< The look-up or the connect has no answer.
        refused,   ///< Nobody listens.
        accepted,  ///< TCP is connected, to a silent server or only to its proxy.
        answered,  ///< The server has replied, or has completed a TLS handshake.
        working,   ///< The attempt has succeeded, which ends the outage.
    };

    /// `random` returns 64 uniform bits.
    explicit ReconnectPacer(std::function<std::uint64_t()> random) : random_(std::move(random)) {}

    State state() const noexcept { return state_; }

    // ---- an attempt ----

    void on_dialing(Instant now);
    void on_accepted(Instant now);
    void on_answered() noexcept;
    /// The connection has ended, or could not be made. `by_peer`: not for a look-up or a time
    /// limit.
    void on_closed(bool by_peer) noexcept;
    /// The owner has closed the connection.
    void on_dropped() noexcept { is_this_wait_late_ = false; }
    /// The owner has all the replies that it needs.
    void on_working() noexcept;
    /// The server has replied on another connection, so its silence is no sign of a wrong address.
    void mark_server_known() noexcept { is_server_known_ = true; }
    bool is_server_known() const noexcept { return is_server_known_; }

    // ---- a silent connection ----

    /// A question goes to the idle connection at `address`.
    void on_question(const std::string& address, Instant now);
    /// The connection is open, and the wait for its replies begins.
    void on_open() noexcept { has_early_probe_ = has_early_probe_ && !is_server_known_; }
    void restart_silence(Instant now) noexcept { silent_since_ = now; }
    /// The server has ended its silence. Call restart_silence() instead if this process was paused.
    void on_heard(Instant now);
    /// This process was paused, so the connection may be dead, and the outage long over (rule A13).
    void on_resumed(Instant now);
    /// An accepted connection has missed its time limit. Returns true if it must be given up.
    [[nodiscard]] bool on_overdue(Instant now);
    /// A wait was overdue within the last kLongestSilence.
    bool was_slow(Instant now) const noexcept { return now < slow_until_; }
    /// Silence is most likely overload, which another connection would make worse.
    bool is_overloaded(Instant now) const noexcept { return now < overloaded_until_; }
    void forget_overload() noexcept { overloaded_until_ = Instant::min(); }

    // ---- probes beside it ----

    /// The service needs the server. Returns true if it is time for begin_probe().
    [[nodiscard]] bool on_urged(Urgency urgency, Instant now);
    bool is_urged(Instant now) const noexcept { return now < urged_until_; }
    /// Returns the addresses that this probe must leave out. `is_accepted`: the silent connection
    /// is.
    const std::vector<std::string>& begin_probe(bool is_accepted, Instant now);
    /// The server at `address` has a connection of ours to work on.
    void spare(const std::string& address, Instant now);
    /// The server makes progress, so the pause before the next probe starts again.
    void postpone_probe(Instant now);
    /// A probe was closed at no cost to the server, as by a proxy that has none.
    void stop_sparing(const std::string& address) { std::erase(spared_, address); }

    // ---- knocks before TLS probes: rule N25 ----

    /// Something runs there, so the probes of this wait need no more knocks.
    void on_knock_answered(Instant now);
    bool has_knock_answer() const noexcept { return has_knock_answer_; }
    /// Like spare(), but the server has only a knock to work on.
    void spare_after_knock(const std::string& address, Instant now);

    // ---- after a failure of a node's own connection ----

    /// `greeted_at`: when the last handshake was sent.
    void on_failed(CauseClass why, Instant greeted_at, Instant now);
    /// The Sentinels have been choosing a primary for `waited`. Returns when to ask them again.
    Instant on_failover_pending(Nanos waited, Instant now);
    /// Returns the time of the next attempt, or of the next PING to a loading server.
    Instant back_off(CauseClass why, Instant now);
    void end_back_off(Instant now) noexcept { back_off_end_ = now; }
    /// A service without a quorum skips the back-off, but waits until then.
    Instant earliest_attempt(Instant now) const noexcept;
    /// It does not skip the back-off after this failure.
    static bool keeps_back_off(CauseClass why) noexcept;
    void on_new_password() noexcept { rejected_backoff_.reset(); }

    // ---- after a failure of another connection, whose owner has its own schedule ----

    /// Returns true if this failure calls for a pause.
    [[nodiscard]] bool pause_after(CauseClass why, Instant now);
    bool is_paused(Instant now) const noexcept { return now < paused_until_; }

    // ---- a node's ready connection ----

    void on_ready();
    /// If it falls silent, only a holder pings the server on a new connection before then (rule
    /// N8).
    Instant earliest_ping() const noexcept { return earliest_ping_; }
    /// It has replied after all, so that ping was needless.
    void on_needless_ping(Instant silent_since, Instant now);

  private:
    void advance(State state) noexcept;
    Nanos pause_after_failure(Instant now) const;

    const std::function<std::uint64_t()> random_;
    State state_ = State::fresh;
    bool is_server_known_ = false;
    Instant outage_began_{};

    // Silence.
    Instant silent_since_{};
    Nanos silence_limit_ = kLongestSilence;
    Instant slow_until_ = Instant::min();
    Instant overloaded_until_ = Instant::min();
    bool is_this_wait_late_ = false;  ///< The overload has shown on this connection, in this wait.

    // Probes.
    Instant waiting_since_{};  ///< The start of the outage, or the question on an idle connection.
    Instant probed_at_{};
    Instant urged_until_ = Instant::min();
    bool has_early_probe_ = false;     ///< The first one of this wait may go to any address.
    std::vector<std::string> spared_;  ///< These addresses get none before `spared_until_`.
    Instant spared_until_{};
    bool has_knock_answer_ = false;

    // Failures.
    Backoff unreachable_backoff_{std::chrono::milliseconds(50), std::chrono::seconds(5)};
    Backoff rejected_backoff_{std::chrono::seconds(1), std::chrono::seconds(10)};
    Instant back_off_end_{};
    Instant retry_from_{};
    Instant paused_until_ = Instant::min();

    // Pings.
    Nanos ping_pause_{0};
    Instant earliest_ping_ = Instant::min();
};

}  // namespace quorumlock::nodes
