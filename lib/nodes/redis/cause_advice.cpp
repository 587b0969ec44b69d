#include "lib/nodes/redis/cause_advice.h"

#include <chrono>
#include <format>

#include "lib/base/spelling.h"
#include "lib/base/text.h"

namespace quorumlock::nodes {

namespace {

/// Where causes look alike, the likeliest comes first. A refused login can look like
/// `closes_after_ping`: without SCRIPT, the refusals of our handshake exceed the 1 KB that Redis
/// allows before a login.
std::string failure_advice(const CauseParts& parts) {
    using enum FailureCode;
    switch (parts.failure) {
        case no_name_service:
            return "check this machine's DNS servers, or write the server's address";
        case connect_unanswered:
            return "the server may be down, frozen or far away, a firewall may drop packets, or "
                   "this process may have been paused";
        case nothing_heard_yet:
            return "the server may be far away, down or frozen, the network may drop packets, or "
                   "this process may have been paused";
        case no_primary_yet:
        case no_answer:
            return "the server may be frozen, overloaded, paused by CLIENT PAUSE or far away, or "
                   "the network may drop packets";
        case own_pause:
            return "give it more CPU time";
        case closed_in_handshake:
            return std::format(
                "if the port is forwarded or belongs to a proxy, check that the server behind it "
                "runs, and its bind setting; if it is a TLS port, use rediss{}://; otherwise check "
                "that it leads to Redis and not to another service",
                parts.scheme_suffix);
        case closed_in_tls_handshake:
            return "the server may have reached its maxclients, a proxy may have no server behind "
                   "it, or the port may belong to another service";
        case closes_after_ping:
            return "if there is no proxy, the server may have refused our login: run quorumlock "
                   "doctor";
        case socket_denied:
            return "this user needs to write to the socket and to enter its directory: check the "
                   "user's groups, and the server's unixsocketperm";
        case refused:
            return "start the server, or check its host and port, and that its bind setting has "
                   "this address";
        case no_socket:
            return "start the server, or check its socket's path";
        case name_not_found:
            return "check the host name, and its entry in DNS";
        case lookup_failed:
            return "check the host name, and this machine's DNS servers";
        case no_route:
        case path_lost:
            return "check that the server's machine runs, its address, and the routes and "
                   "firewalls to it";
        case not_understood:
            return "check that the port belongs to Redis and not to another service";
        case closed_by_server:
            return "a proxy may have no working server behind it, the server may have restarted or "
                   "killed this client, or a proxy may lack a command, as twemproxy does: see "
                   "their logs";
        case reset:
            return "the server may have restarted or reached its maxclients, a proxy may have no "
                   "working server behind it, or a proxy or firewall may have ended the "
                   "connection: see their logs";
        case stalled:
        case none:
            break;
    }
    return {};
}

std::string advice_for(const CauseParts& parts, Nanos limit) {
    if (!is_timeout(parts.failure)) return failure_advice(parts);
    return std::format(
        "{}{}; to wait longer, raise {} (--connect-timeout), now {}; it is an option "
        "of the service, and is ignored in a URI",
        parts.never_sent
            ? std::format("if it wants TLS, use rediss{}://; otherwise ", parts.scheme_suffix)
            : "",
        failure_advice(parts), spelled("connect_timeout"), short_duration(limit));
}

/// What to check besides the advice for the failure itself.
std::string_view doubt_advice(AddressDoubt doubt) {
    if (doubt == AddressDoubt::announced) {
        return "if this machine reaches the server at another address, add map= to the node URI, "
               "or make the server announce that address";
    }
    return doubt == AddressDoubt::mapped
               ? "if map= in the node URI has the wrong address, correct it"
               : "correct the scheme and the port in the node URI";
}

}  // namespace

void add_likely_causes(Cause& cause, Nanos limit) {
    if (is_obvious(failure_of(cause)) || cause.parts->has_likely_causes) return;
    CauseParts parts = CauseParts::of(cause);
    parts.advise(advice_for(parts, limit));
    parts.has_likely_causes = true;
    cause = parts.cause();
}

void add_never_sent(CauseParts& parts, std::string_view scheme_suffix) {
    parts.append(std::format("; the server has never sent a byte over redis{}://", scheme_suffix));
    parts.scheme_suffix = scheme_suffix;
    parts.never_sent = true;
}

void explain_first_wait(Cause& cause, std::string_view scheme_suffix, Nanos limit) {
    const FailureCode failure = failure_of(cause);
    if (failure != FailureCode::nothing_heard_yet && failure != FailureCode::no_primary_yet) return;
    CauseParts parts = CauseParts::of(cause);
    parts.advice.clear();
    add_never_sent(parts, scheme_suffix);
    parts.advise(advice_for(parts, limit));
    cause = parts.cause();
}

std::optional<Cause> own_pause(CauseClass kind, Nanos late) {
    if (late < std::chrono::milliseconds(100)) return std::nullopt;
    return connection_failure(
        FailureCode::own_pause,
        std::format("this process was paused for at least {} while it waited for a reply",
                    short_duration(late)),
        kind);
}

Diagnosis diagnosis_of(const Cause& cause, Nanos limit) {
    const CauseParts parts = CauseParts::of(cause);
    Diagnosis found{parts.what + parts.after,
                    parts.advice.empty() ? advice_for(parts, limit) : parts.advice};
    if (parts.address == AddressDoubt::none) return found;
    const std::string_view more = doubt_advice(parts.address);
    // A machine that refuses has been reached, so a stopped server is the likelier cause.
    const bool has_refused = parts.failure == FailureCode::refused && parts.advice.empty();
    if (found.advice.empty() || (has_refused && parts.address != AddressDoubt::other_port)) {
        add_remark(found.advice, more);
    } else {
        found.advice = std::format("{}; otherwise {}", more, found.advice);
    }
    return found;
}

}  // namespace quorumlock::nodes
