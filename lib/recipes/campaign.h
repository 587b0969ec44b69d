// Waits until this process becomes the leader. Election, the C interface and `quorumlock lead` all
// use this.
#pragma once

#include <cstdint>
#include <stop_token>
#include <string_view>

#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

/// What a candidate does if the servers refuse its password or permissions.
enum class OnRefusal : std::uint8_t {
    fail_if_it_lasts,  ///< Fails after 10 s, so that a wrong password is noticed (rule A11).
    fail_at_once,      ///< Fails even on the first try: a supervisor will start it again.
    wait,  ///< Keeps waiting: it has led through another service, so its configuration is right.
};

/// Returns true if the caller should campaign again: it won, but the lock expired before it took
/// the result (rule T4).
inline bool stands_again(const Error& error) { return error.code() == Errc::expired; }

/// Waits without a limit until this process leads. It first asks after `pause`.
Operation<Lock> campaign(const ServiceRef& service, std::string_view name, AcquireOptions options,
                         const std::stop_token& stop,
                         OnRefusal on_refusal = OnRefusal::fail_if_it_lasts, Nanos pause = {});

}  // namespace quorumlock::detail
