// The facts behind a Cause. Code decides by these, and never by the words of Cause::text.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <quorumlock/cause.h>

namespace quorumlock {

/// How a connection has failed. If several codes apply, the first one counts.
enum class FailureCode : std::uint8_t {
    // Time limits.
    no_name_service,
    connect_unanswered,
    nothing_heard_yet,
    no_primary_yet,
    no_answer,
    own_pause,
    // These have several possible causes.
    closed_in_handshake,
    closed_in_tls_handshake,
    closes_after_ping,
    socket_denied,
    // These explain themselves.
    refused,
    no_socket,
    name_not_found,
    lookup_failed,
    no_route,
    not_understood,
    closed_by_server,
    reset,
    path_lost,  ///< The kernel has given up the connection.
    stalled,    ///< The server has answered some commands, and then missed the time limit.
    none,
};

constexpr bool is_timeout(FailureCode code) { return code <= FailureCode::own_pause; }
constexpr bool is_obvious(FailureCode code) { return code >= FailureCode::refused; }

/// Why the address may be wrong. If several apply, the first one counts.
enum class AddressDoubt : std::uint8_t { announced, mapped, other_port, none };

/// The text of the cause is "WHAT (ADVICE)AFTER", or "WHAT" if there is no advice.
struct detail::CauseParts {
    CauseClass kind = CauseClass::none;
    std::string what{};
    std::string advice{};
    std::string after{};
    std::string reply{};  ///< The server's own words, if it has sent an error.
    FailureCode failure = FailureCode::none;
    AddressDoubt address = AddressDoubt::none;
    std::string_view scheme_suffix{};  ///< For advice to use TLS. See NodeUri::scheme_suffix.
    bool never_sent = false;           ///< The server has never sent a byte, so it may want TLS.
    bool is_replica = false;           ///< A failover may make it the primary.
    bool is_list = false;              ///< It joins the causes of several servers.
    bool has_likely_causes = false;    ///< `advice` is that of add_likely_causes().

    /// A cause without parts, such as that of a user's node, has only `kind` and `what`.
    static CauseParts of(const Cause& cause);
    /// Writes the text.
    Cause cause() const;
    std::string text() const;

    void append(std::string_view more) { (advice.empty() ? what : after).append(more); }
    /// Earlier advice becomes a part of `what`.
    void advise(std::string newer);
};
using detail::CauseParts;

Cause connection_failure(FailureCode failure, std::string what,
                         CauseClass kind = CauseClass::unreachable);
Cause advised(CauseClass kind, std::string what, std::string advice);
/// The same cause, with `lead` before its text. `failure` applies besides the cause's own code.
Cause with_lead(std::string_view lead, const Cause& cause, FailureCode failure = FailureCode::none);

inline FailureCode failure_of(const Cause& cause) noexcept {
    return cause.parts ? cause.parts->failure : FailureCode::none;
}
/// Empty unless the cause is an error that a server has sent.
inline std::string_view reply_in(const std::shared_ptr<const CauseParts>& parts) noexcept {
    return parts ? std::string_view(parts->reply) : std::string_view();
}

}  // namespace quorumlock
