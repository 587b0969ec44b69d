// Advice that several messages give in the same words.
#pragma once

namespace quorumlock::phrase {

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
    "TLS), with the same login and database";
/// Follows kOneUri if only the URIs' texts are alike.
inline constexpr const char* kNeverJoin =
    "but never join the Sentinels of different primaries: give those different names, or list "
    "another host first";

}  // namespace quorumlock::phrase
