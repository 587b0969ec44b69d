// What an operation is asked to do, and how far it has got.
#pragma once

#include <cstdint>

namespace quorumlock::detail {

enum class Verb : std::uint8_t {
    acquire,
    extend_lock,
    downgrade,
    release_lock,
    extend_token,
    adopt,
    release_token,
    inspect,
    census,  ///< An inspection that also counts the waiters, and the slots if `slots` is set.
    nodes,
    marks,
    set_password,
    await_releases,
    close,
    flush,   ///< Waits for the releases in the background.
    custom,  ///< completed by code above the service, not by the loop
};

/// What a verb acts on. That decides when the service accepts it, and what its errors name.
enum class Target : std::uint8_t {
    life,     ///< The end of the service. A closed service accepts these too.
    service,  ///< The service itself. These don't wait for connections.
    nodes,
    records,  ///< Those of a job's runs.
    name,     ///< The lock whose key is the operation's `resource`.
    handle,   ///< The lock of the operation's `lease`.
};

/// The value of a verb's result.
enum class Yield : std::uint8_t { nothing, lock, inspection, node_list };

struct VerbTraits {
    Target target;
    Yield yield = Yield::nothing;
};

constexpr VerbTraits traits_of(Verb verb) noexcept {
    switch (verb) {
        case Verb::acquire:
        case Verb::adopt:
            return {Target::name, Yield::lock};
        case Verb::extend_lock:
        case Verb::downgrade:
        case Verb::release_lock:
            return {Target::handle};
        case Verb::extend_token:
        case Verb::release_token:
            return {Target::name};
        case Verb::inspect:
        case Verb::census:
            return {Target::name, Yield::inspection};
        case Verb::nodes:
            return {Target::nodes, Yield::node_list};
        case Verb::marks:
            return {Target::records};
        case Verb::close:
        case Verb::flush:
            return {Target::life};
        case Verb::set_password:
        case Verb::await_releases:
        case Verb::custom:
            break;
    }
    return {Target::service};
}

/// Where an operation is on the loop. The stage decides what its timer means.
enum class CallStage : std::uint8_t {
    outside,  ///< It has not started, or it has ended.

    // Before it is dispatched:
    pausing,         ///< The timer ends the pause that a recipe has asked for.
    awaiting_nodes,  ///< The service is still connecting. The timer ends a `wait`.
    rechecking,      ///< The process was paused. The timer polls for new connections.
    awaiting_room,   ///< In the BurstQueue.
    awaiting_retry,  ///< In the RetryQueue.

    // After it:
    asking,            ///< A round, a survey or a login is open. These have their own timers.
    behind_extension,  ///< An earlier extension of its lock is open.
    waiting,   ///< An acquire with a `wait`. The timer starts its last try, and then ends it.
    settling,  ///< A try after split votes. The timer starts its next attempt.
    awaiting_holders,  ///< The timer polls for the locks that a stopping host waits for.
    flushing,          ///< The timer polls for the releases in the background.
    closing,           ///< The timer is the limit of a shutdown.
};

}  // namespace quorumlock::detail
