// Collects what `doctor` judges. Asks all nodes at once, each within its time limit.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/lock_service.h>

#include "tools/cli/common/context.h"
#include "tools/cli/servers/redis_facts.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {

/// Optional questions.
struct DoctorQuestions {
    std::string resource;      ///< Checks the rights on this lock's keys; empty: none.
    std::string scan_pattern;  ///< Empty: no SCAN.
    bool standbys = false;     ///< Also asks the servers that a failover needs.
    std::size_t scan_limit = 10'000;
    int certificate_days = 30;  ///< Warns about certificates that expire sooner.
};

/// A certificate that a connection needs.
struct DoctorCertificate {
    enum class Whose : std::uint8_t {
        server,     ///< The server's own.
        authority,  ///< Its issuer, if that is not in our own file.
        client,     ///< From the URI's cert=, including its issuers.
        ca,         ///< From the URI's ca=.
    };
    Whose whose = Whose::server;
    env::TlsCertificate it;
};

/// What one Sentinel says about a failover.
struct SentinelView {
    std::string place;
    std::string primary;    ///< Its name for the primary.
    std::string no_quorum;  ///< Its NOQUORUM reply. Empty: it has a quorum, or does not say.
    bool primary_down = false;
    bool none_spare = false;          ///< A failover needs all the Sentinels that it reaches.
    int unreached = 0;                ///< How many Sentinels it remembers, but does not reach.
    int quorum = 1;                   ///< How many Sentinels must report the primary as down.
    std::optional<Nanos> down_after;  ///< Its down-after-milliseconds.
};

struct DoctorNode {
    std::string label;
    std::string kind;           ///< "redis", "sentinel", "cluster", "dapr", "memory".
    std::string identity;       ///< Equal if two URIs certainly mean one node; otherwise empty.
    bool over_network = false;  ///< redis: neither a socket file nor loopback.
    /// redis: how its certificate is verified; nullopt: plain text.
    std::optional<env::TlsOptions::Verify> tls;
    /// rediss: includes those in files, even if the server was not reached.
    std::vector<DoctorCertificate> certificates;
    std::chrono::seconds wall{0};            ///< When they were checked, since 1970.
    std::optional<nodes::RedisFacts> redis;  ///< redis, sentinel: those of the primary.
    std::vector<DoctorNode> members;         ///< cluster: its primaries.
    NodeInfo reported;                       ///< All other kinds: what the service reports.
    bool is_list = false;                    ///< redis: the URI has several endpoints.
    /// The servers that a failover may promote: the other endpoints of a list, or the replicas that
    /// Sentinels or a cluster manage.
    std::vector<DoctorNode> standbys;
    /// The Sentinels or cluster members in the URI that lead to no server, and why.
    std::vector<Cause> failed_seeds;
    std::vector<SentinelView> sentinels;  ///< Those in the URI that know the primary.
    /// The Sentinels in the URI that lack a quorum, or report the primary as down.
    std::vector<SentinelView> troubled_sentinels;
    bool needs_every_sentinel = false;  ///< See SentinelView::none_spare.
    /// The first Sentinel that has a quorum, but does not reach all Sentinels that it remembers.
    std::optional<SentinelView> misses_sentinels;
    UriWithHosts uri;                      ///< Only for a cluster and for Sentinels.
    std::vector<HostAndPort> other_hosts;  ///< Those that a URI with a single host leaves out.

    bool answered() const;
};

/// In the order of the URIs. Errors: invalid_argument and unsupported for the URIs and options,
/// before anything is sent; no_quorum if this process cannot open an event loop.
Result<std::vector<DoctorNode>> ask_all(const Settings& settings, const DoctorQuestions& questions);

}  // namespace quorumlock::cli
