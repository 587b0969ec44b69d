#include "lib/nodes/redis/cause_advice.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <utility>

#include "lib/base/phrases.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes {

namespace {

enum class FailureKind : std::uint8_t { obvious, ambiguous, timeout };

struct ConnectionFailure {
    std::string_view words;
    FailureKind kind;
    std::string_view advice;  ///< Where causes look alike, the likeliest comes first.
};

constexpr std::string_view kTlsScheme = "rediss://";
constexpr std::string_view kStartServer =
    "start the server, or check its host and port, and that its bind setting has this address";
constexpr std::string_view kCheckRoute =
    "check that the server's machine runs, its address, and the routes and firewalls to it";
constexpr std::string_view kNothingHeardYet =
    "the server may be far away, down or frozen, the network may drop packets, or this process may "
    "have been paused";
constexpr std::string_view kServerIsSilent =
    "the server may be frozen, overloaded, paused by CLIENT PAUSE or far away, or the network may "
    "drop packets";

/// The first match counts.
constexpr ConnectionFailure kConnectionFailures[] = {
    {phrase::kNoNameService, FailureKind::timeout,
     "check this machine's DNS servers, or write the server's address"},
    {phrase::kNoAnswerToConnect, FailureKind::timeout,
     "the server may be down, frozen or far away, a firewall may drop packets, or this process may "
     "have been paused"},
    {phrase::kNoAnswerYet, FailureKind::timeout, kNothingHeardYet},
    {phrase::kNoSentinelYet, FailureKind::timeout, kNothingHeardYet},
    {phrase::kNoMemberYet, FailureKind::timeout, kNothingHeardYet},
    {phrase::kNoPrimaryYet, FailureKind::timeout, kServerIsSilent},
    {phrase::kLateHandshake, FailureKind::timeout, kServerIsSilent},
    {phrase::kNoAnswer, FailureKind::timeout, kServerIsSilent},
    {phrase::kOwnPause, FailureKind::timeout, "give it more CPU time"},
    {phrase::kClosedInHandshake, FailureKind::ambiguous,
     "if the port is forwarded or belongs to a proxy, check that the server behind it runs, and "
     "its bind setting; if it is a TLS port, use rediss://; otherwise check that it leads to Redis "
     "and not to another service"},
    {phrase::kClosedInTlsHandshake, FailureKind::ambiguous,
     "the server may have reached its maxclients, a proxy may have no server behind it, or the "
     "port may belong to another service"},
    // Without SCRIPT, the refusals of our handshake exceed the 1 KB that Redis allows before a
    // login.
    {phrase::kClosesAfterPing, FailureKind::ambiguous,
     "if there is no proxy, the server may have refused our login: run quorumlock doctor"},
    {phrase::kSocketDenied, FailureKind::ambiguous,
     "this user needs to write to the socket and to enter its directory: check the user's groups, "
     "and the server's unixsocketperm"},
    {phrase::kRefused, FailureKind::obvious, kStartServer},
    {phrase::kNoSocket, FailureKind::obvious, "start the server, or check its socket's path"},
    {phrase::kNameNotFound, FailureKind::obvious, "check the host name, and its entry in DNS"},
    {phrase::kLookupFailed, FailureKind::obvious,
     "check the host name, and this machine's DNS servers"},
    {phrase::kNoRoute, FailureKind::obvious, kCheckRoute},
    {phrase::kHostDown, FailureKind::obvious, kCheckRoute},
    {phrase::kNotUnderstood, FailureKind::obvious,
     "check that the port belongs to Redis and not to another service"},
    {phrase::kClosedByServer, FailureKind::obvious,
     "a proxy may have no working server behind it, the server may have restarted or killed this "
     "client, or a proxy may lack a command, as twemproxy does: see their logs"},
    {phrase::kReset, FailureKind::obvious,
     "the server may have restarted or reached its maxclients, a proxy may have no working server "
     "behind it, or a proxy or firewall may have ended the connection: see their logs"},
    {phrase::kAborted, FailureKind::obvious, kCheckRoute},
    {phrase::kTimedOut, FailureKind::obvious, kCheckRoute},
};

/// A phrase, and what to check besides the advice for the failure itself.
constexpr std::pair<std::string_view, std::string_view> kAddressRemarks[] = {
    {phrase::kAddMap,
     "if this machine reaches the server at another address, add map= to the node URI, or make the "
     "server announce that address"},
    {phrase::kMapped, "if map= in the node URI has the wrong address, correct it"},
    {phrase::kWantsOtherPort, "correct the scheme and the port in the node URI"},
};

/// A server's error may have any words, so they don't count.
bool has_phrase(std::string_view text, std::string_view words) {
    const auto at = text.rfind(words);
    return at != text.npos && !has_reply_advice(text.substr(at));
}

const ConnectionFailure* failure_in(std::string_view text) {
    for (const ConnectionFailure& failure : kConnectionFailures) {
        if (has_phrase(text, failure.words)) return &failure;
    }
    return nullptr;
}

/// The scheme for TLS, if the rest of a scheme follows these words. Otherwise empty.
std::string tls_scheme_after(std::string_view words, std::string_view text) {
    if (!has_phrase(text, words)) return {};
    const std::string_view rest = text.substr(text.rfind(words) + words.size());
    return "rediss" + std::string(cut(rest, ':').before) + "://";
}

std::string advice_for(const ConnectionFailure& failure, std::string_view text, Nanos limit) {
    std::string advice(failure.advice);
    if (const auto at = advice.find(kTlsScheme); at != advice.npos) {
        const std::string scheme = tls_scheme_after(phrase::kMayWantTls, text);
        if (!scheme.empty()) advice.replace(at, kTlsScheme.size(), scheme);
    }
    if (failure.kind != FailureKind::timeout) return advice;
    if (const std::string scheme = tls_scheme_after(phrase::kNeverSent, text); !scheme.empty())
        advice.insert(0, "if it wants TLS, use " + scheme + "; otherwise ");
    return advice + "; to wait longer, raise connect_timeout (--connect-timeout), now " +
           short_duration(limit) + "; it is an option of the service, and is ignored in a URI";
}

/// Advice begins with a word and ends its sentence. Other parentheses have an address or a name.
bool is_advice(std::string_view inside, std::string_view after) {
    const Cut first = cut(inside, ' ');
    return first.found && is_name(first.before, "") && (after.empty() || after.starts_with(" ("));
}

Diagnosis split_advice(const std::string& text, Nanos limit) {
    const std::string_view all = text;
    std::size_t depth = 0, end = 0;
    for (std::size_t i = all.size(); i-- > 1;) {
        if (all[i] == ')' && depth++ == 0) end = i;
        if (all[i] != '(' || depth == 0 || --depth > 0) continue;
        const std::string_view inside = all.substr(i + 1, end - i - 1), after = all.substr(end + 1);
        if (all[i - 1] == ' ' && is_advice(inside, after))
            return {std::string(all.substr(0, i - 1)).append(after), std::string(inside)};
    }
    const ConnectionFailure* const failure = failure_in(text);
    return {text, failure != nullptr ? advice_for(*failure, text, limit) : ""};
}

}  // namespace

void add_likely_causes(std::string& text, Nanos limit) {
    const ConnectionFailure* const failure = failure_in(text);
    if (failure == nullptr || failure->kind == FailureKind::obvious) return;
    if (text.find(cut(failure->advice, ';').before) != text.npos) return;
    text += " (" + advice_for(*failure, text, limit) + ")";
}

std::string never_sent_text(std::string_view scheme_suffix) {
    return phrase::kNeverSent + std::string(scheme_suffix) + "://";
}

void explain_first_wait(std::string& text, std::string_view scheme_suffix, Nanos limit) {
    const auto begins_it = [&text](const char* words) { return text.starts_with(words); };
    const std::array waits{phrase::kNoAnswerYet, phrase::kNoSentinelYet, phrase::kNoMemberYet,
                           phrase::kNoPrimaryYet};
    if (std::ranges::none_of(waits, begins_it)) return;
    text = split_advice(text, limit).facts;
    add_remark(text, never_sent_text(scheme_suffix));
    add_likely_causes(text, limit);
}

std::string own_pause_text(Nanos late) {
    if (late < std::chrono::milliseconds(100)) return {};
    return std::string(phrase::kOwnPause) + " at least " + short_duration(late) +
           " while it waited for a reply";
}

Diagnosis diagnosis_of(const std::string& text, Nanos limit) {
    Diagnosis found = split_advice(text, limit);
    for (const auto& [words, advice] : kAddressRemarks) {
        if (!has_phrase(text, words)) continue;
        // A machine that refuses has been reached, so a stopped server is the likelier cause.
        if (found.advice == kStartServer && words != phrase::kWantsOtherPort) {
            found.advice += "; " + std::string(advice);
        } else {
            found.advice.insert(0,
                                std::string(advice) + (found.advice.empty() ? "" : "; otherwise "));
        }
        break;
    }
    return found;
}

}  // namespace quorumlock::nodes
