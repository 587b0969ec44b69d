// The wait for a term. Election, the C interface and `quorumlock lead` all stand for election here.
#pragma once

#include <cstdint>
#include <stop_token>
#include <string_view>

#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

/// What a candidate does if the servers refuse its password or permissions.
enum class OnRefusal : std::uint8_t {
    fail_if_it_lasts,  ///< Rule A11.
    fail_at_once,      ///< Also if its first try is refused: a supervisor will start it again.
    wait,              ///< It has led through another service, so its configuration is right.
};

/// Returns true if this result of campaign() is not final: the term ended before it was taken
/// (rule T4).
inline bool stands_again(const Error& error) { return error.code() == Errc::expired; }

/// Waits without a limit until this process leads. It first asks after `pause`.
Operation<Lock> campaign(const ServiceRef& service, std::string_view name, AcquireOptions options,
                         const std::stop_token& stop,
                         OnRefusal on_refusal = OnRefusal::fail_if_it_lasts, Nanos pause = {});

}  // namespace quorumlock::detail
