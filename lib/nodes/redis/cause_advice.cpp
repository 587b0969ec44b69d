#include "lib/nodes/redis/cause_advice.h"

#include <chrono>
#include <cstdint>
#include <utility>

#include "lib/base/text.h"

namespace quorumlock::nodes {

namespace {

enum class FailureKind : std::uint8_t { obvious, ambiguous, timeout };

struct ConnectionFailure {
    std::string_view words;
    FailureKind kind;
    std::string_view advice;  ///< Where causes look alike, the likeliest comes first.
};

constexpr std::string_view kStartServer = "start the server, or check its host and port";
constexpr std::string_view kServerIsSilent =
    "the server may be frozen, overloaded, paused by CLIENT PAUSE or far away, or the network may "
    "drop packets";

/// The first match counts.
constexpr ConnectionFailure kConnectionFailures[] = {
    {"no answer from the name service", FailureKind::timeout,
     "check this machine's DNS servers, or write the server's address"},
    {"no answer to the connect", FailureKind::timeout,
     "the server may be down, frozen or far away, a firewall may drop packets, or this process may "
     "have been paused"},
    {"answered yet", FailureKind::timeout,
     "the server may be far away, down or frozen, the network may drop packets, or this process "
     "may have been paused"},
    {"has answered as the primary yet", FailureKind::timeout, kServerIsSilent},
    {"not answered in time", FailureKind::timeout, kServerIsSilent},
    {"no answer", FailureKind::timeout, kServerIsSilent},
    {"this process was paused for", FailureKind::timeout, "give it more CPU time"},
    {"closed during the handshake", FailureKind::ambiguous,
     "try rediss://; if that fails too, check that the port leads to Redis and not to another "
     "service"},
    {"closed during the TLS handshake", FailureKind::ambiguous,
     "the server may have reached its maxclients, a proxy may have no server behind it, or the "
     "port may belong to another service"},
    // Without SCRIPT, the refusals of our handshake exceed the 1 KB that Redis allows before a
    // login.
    {"replies to PING, but closes", FailureKind::ambiguous,
     "if there is no proxy, the server may have refused our login: run quorumlock doctor"},
    {"connection refused", FailureKind::obvious, kStartServer},
    {"no server runs there", FailureKind::obvious, "start the server, or check its socket's path"},
    {"name not found", FailureKind::obvious, "check the host name, and its entry in DNS"},
    {"the name look-up failed", FailureKind::obvious,
     "check the host name, and this machine's DNS servers"},
    {"no route to host", FailureKind::obvious,
     "check that the server's machine runs, its address, and the routes and firewalls to it"},
    {"not understood: ", FailureKind::obvious,
     "check that the port belongs to Redis and not to another service"},
    {"closed by the server", FailureKind::obvious,
     "the server may have restarted or killed this client, or a proxy such as twemproxy may lack "
     "a command: see their logs"},
    {"connection reset", FailureKind::obvious,
     "the server may have restarted or reached its maxclients, or a proxy or firewall may have "
     "ended the connection: see their logs"},
};

const ConnectionFailure* failure_in(std::string_view text) {
    for (const ConnectionFailure& failure : kConnectionFailures) {
        if (text.find(failure.words) != text.npos) return &failure;
    }
    return nullptr;
}

std::string advice_for(const ConnectionFailure& failure, Nanos limit) {
    std::string advice(failure.advice);
    if (failure.kind != FailureKind::timeout) return advice;
    return advice + "; to wait longer, raise connect_timeout (--connect-timeout), now " +
           short_duration(limit);
}

/// Advice begins with a word and ends its sentence. Other parentheses have an address or a name.
bool is_advice(std::string_view inside, std::string_view after) {
    const Cut first = cut(inside, ' ');
    return first.found && is_name(first.before, "") && (after.empty() || after.starts_with(" ("));
}

}  // namespace

void add_likely_causes(std::string& text, Nanos limit) {
    const ConnectionFailure* const failure = failure_in(text);
    if (failure == nullptr || failure->kind == FailureKind::obvious) return;
    if (text.find(failure->advice) == text.npos) text += " (" + advice_for(*failure, limit) + ")";
}

std::string own_pause_text(Nanos late) {
    if (late < std::chrono::milliseconds(100)) return {};
    return "this process was paused for at least " + short_duration(late) +
           " while it waited for a reply";
}

Diagnosis diagnosis_of(std::string text, Nanos limit) {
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
    return {std::move(text), failure != nullptr ? advice_for(*failure, limit) : ""};
}

}  // namespace quorumlock::nodes
