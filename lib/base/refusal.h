// Decides when a wait warns or fails because the servers refuse the client. Otherwise a program
// with a wrong password would wait in silence. Rule A11.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

#include <quorumlock/error.h>
#include <quorumlock/time.h>

namespace quorumlock {

/// Returns true if the servers refuse this client's password, permissions or database. A replica
/// may be promoted, so that does not count.
inline bool refuses_client(const Error& error) {
    return error.code() == Errc::rejected_by_server &&
           std::none_of(error.nodes().begin(), error.nodes().end(), [](const NodeReport& node) {
               return node.kind == CauseClass::not_primary;
           });
}

class RefusalWatch {
  public:
    /// A longer wait counts as having no limit.
    static constexpr Nanos kLongestLimit = std::chrono::hours(24);
    /// Long enough for three more connections, each of which reads the password again.
    static constexpr Nanos kGiveUpAfter = std::chrono::seconds(10);
    /// A wait with a limit warns after this time, so that a password that is being replaced causes
    /// no alarm.
    static constexpr Nanos kWarnAfter = std::chrono::seconds(8);

    /// The servers have accepted this client, so its configuration is right. A later refusal counts
    /// as an outage, and ends no wait.
    void on_accepted() noexcept { accepted_ = true; }
    /// Returns true if the wait that began at `started` must end.
    bool on_refused(Instant started, Instant now) noexcept {
        if (!since_) since_ = now;
        return !accepted_ && now - std::max(started, *since_) >= kGiveUpAfter;
    }

  private:
    bool accepted_ = false;
    std::optional<Instant> since_;
};

}  // namespace quorumlock
