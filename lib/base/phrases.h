// Words that several files must agree on. cause_advice.cpp recognizes a failed connection by them,
// so a message that is built from these constants keeps its advice when it is reworded.
#pragma once

namespace quorumlock::phrase {

inline constexpr const char* kNoAnswer = "no answer";
inline constexpr const char* kNoNameService = "no answer from the name service";
inline constexpr const char* kNoAnswerToConnect = "no answer to the connect";
inline constexpr const char* kNoAnswerYet = "has not answered yet";
inline constexpr const char* kNoSentinelYet = "no Sentinel has answered yet";
inline constexpr const char* kNoMemberYet = "no member of the cluster has answered yet";
inline constexpr const char* kNoPrimaryYet = "no endpoint has answered as the primary yet";
inline constexpr const char* kLateHandshake =
    "connected, but the handshake was not answered in time";
inline constexpr const char* kOwnPause = "this process was paused for";

inline constexpr const char* kClosedInHandshake = "closed during the handshake";
inline constexpr const char* kClosedInTlsHandshake = "closed during the TLS handshake";
inline constexpr const char* kClosesAfterPing = "replies to PING, but closes the connection";
inline constexpr const char* kClosedByServer = "closed by the server";
inline constexpr const char* kNotUnderstood = "not understood: ";

inline constexpr const char* kRefused = "connection refused";
inline constexpr const char* kReset = "connection reset";
inline constexpr const char* kAborted = "software caused connection abort";
inline constexpr const char* kTimedOut = "timed out";
inline constexpr const char* kNoRoute = "no route to host";
inline constexpr const char* kHostDown = "host is down";
inline constexpr const char* kNoSocket = "no server runs there";
inline constexpr const char* kSocketDenied = "permission denied for the socket";
inline constexpr const char* kNameNotFound = "name not found";
inline constexpr const char* kLookupFailed = "the name look-up failed";

/// Follows a timeout, and is followed by the rest of the URI's scheme: "+cluster://" or "://".
inline constexpr const char* kNeverSent = "the server has never sent a byte over redis";
/// The same follows this.
inline constexpr const char* kMayWantTls = "does the server want TLS? then use rediss";

// Remarks about the address, which follow one of the failures above.
inline constexpr const char* kAddMap = "If you reach the server at another one, add map=";
inline constexpr const char* kMapped = "map= in the URI leads to this address";
inline constexpr const char* kWantsOtherPort = "usually wants rediss:// and port";

/// Precedes any advice to allow a key. With a wider ACL, a client that has forgotten its prefix
/// would take locks that the others hold.
inline constexpr const char* kPrefixFirst =
    "first check that the prefix (--prefix) is the one that your other clients use; only if it "
    "is, ";
/// The same for a refused database.
inline constexpr const char* kDatabaseFirst =
    "first check that the node URI has the database that your other clients use, or a lock can "
    "have two holders; only if it has, ";

/// Follows any advice to name a server, if the message shows an address that we have learned. The
/// client checks who is at a learned address, but it trusts the hosts of a URI (rules N14, N15).
inline constexpr const char* kStableHosts =
    "use only names or addresses that never pass to another server, so no IP address of a pod";

/// The advice for two URIs that lead to one server. Leaving one out would leave a single host.
inline constexpr const char* kOneUri =
    "a cluster's members, or one primary's Sentinels, belong in one URI, as in "
    "redis+cluster://HOST:PORT,HOST:PORT or redis+sentinel://HOST:PORT,HOST:PORT/NAME (rediss+ for "
    "TLS)";
/// Follows kOneUri if only the URIs' texts are alike.
inline constexpr const char* kNeverJoin =
    "but never join the Sentinels of different primaries: give those different names, or list "
    "another host first";

}  // namespace quorumlock::phrase
