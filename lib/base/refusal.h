// Rule A11: when a wait without a limit ends because the servers refuse the client.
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
    static constexpr Nanos kPatience = std::chrono::seconds(10);

    /// The configuration is right, so a later refusal is an outage.
    void on_accepted() noexcept { accepted_ = true; }
    /// Returns true if the wait that began at `started` must end.
    bool on_refused(Instant started, Instant now) noexcept {
        if (!since_) since_ = now;
        return !accepted_ && now - std::max(started, *since_) >= kPatience;
    }

  private:
    bool accepted_ = false;
    std::optional<Instant> since_;
};

}  // namespace quorumlock
