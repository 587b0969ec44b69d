// Judges one server: what it is, and how it keeps its keys.
#include <algorithm>
#include <chrono>
#include <cstdio>

#include "lib/base/phrases.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/output.h"
#include "tools/cli/doctor/findings.h"

namespace quorumlock::cli {
namespace {

class ServerJudge {
  public:
    ServerJudge(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                std::vector<Finding>& findings)
        : index_(index),
          node_(node),
          facts_(*node.redis),
          terms_(terms),
          alone_(alone),
          findings_(findings) {}

    void judge() {
        reach();
        transport();
        if (auto wrong = facts_.wrong_mode(node_.tls.has_value());
            !wrong.empty() && node_.kind != "cluster") {
            return say("role", Severity::error, std::move(wrong));
        }
        address();
        database();
        keys();
        lock();
        if (facts_.info.empty()) {  // judge_rights() says why.
            return say(
                "info", Severity::note,
                "its role, version, writes, persistence, eviction and memory were not checked, "
                "because INFO gave nothing");
        }
        role();
        version();
        writes();
        storage();
    }

    void judge_settings() {
        if (facts_.info.empty()) return;
        version();
        storage();
    }

  private:
    void storage() {
        persistence();
        eviction();
        memory();
    }
    void say(const char* check, Severity severity, std::string means, std::string advice = "") {
        findings_.push_back({index_, check, severity, std::move(means), std::move(advice)});
    }
    std::string_view info(std::string_view key) const { return facts_.field(key); }
    std::int64_t count(std::string_view key) const { return facts_.count(key).value_or(0); }
    void unknown(const char* check, const std::string& what, const char* field) {
        say(check, Severity::note, what + " is unknown: INFO does not report " + field,
            "ask the provider");
    }

    void reach() {
        char text[64];
        std::snprintf(text, sizeof text, "answers within %.3f ms",
                      in_milliseconds(facts_.round_trip));
        // Rule T5 for a ttl of 30 s.
        const Nanos configured = terms_.service.node_timeout;
        const Nanos patience =
            configured > Nanos{0} ? configured : Nanos(std::chrono::milliseconds(500));
        if (facts_.round_trip <= patience / 2) return say("reach", Severity::ok, text);
        say("reach", Severity::warning,
            std::string(text) + ", and counts as unresponsive after " + format_duration(patience),
            "fix the network, or raise --node-timeout");
        findings_.back().is_late = true;
    }

    void address() {
        if (facts_.shards.size() > 1) {
            say("address", Severity::warning,
                "is a proxy that shards or balances over at least " +
                    std::to_string(facts_.shards.size()) +
                    " servers: a restart of one may not be noticed, so a lock can get two holders",
                nodes::kOneServerPerProxy);
        } else if (!facts_.shards.empty() && !facts_.run_id().empty() &&
                   *facts_.shards.begin() != facts_.run_id()) {
            say("address", Severity::warning,
                "passes INFO and the locks to servers with different run_ids: a restart of the "
                "locks' server is not noticed, so a lock can get two holders",
                "connect directly, or let all routes of the proxy lead to one server");
        }
        if (facts_.primaries < 2) return;
        say("address", Severity::error,
            "leads to " + std::to_string(facts_.primaries) +
                " independent servers, and each of them grants the same lock",
            "name each server by a name or address of its own, without a load balancer");
    }

    void database() {
        if (!facts_.behind_proxy() || !facts_.scripts_select) return;
        const bool refused =
            !*facts_.scripts_select && terms_.service.restart_guard == RestartGuard::strict;
        say("database", refused ? Severity::error : Severity::warning,
            std::string("seems to be behind a proxy, which may forget the database or share it "
                        "between its clients: ") +
                (*facts_.scripts_select
                     ? "our commands select it themselves, but other programs "
                       "may get the wrong one"
                     : "SELECT is refused in a script, so a lock may have two holders") +
                (refused ? ", and strict refuses this server" : ""),
            "stop all clients, and then move them to database 0, with --prefix; jobs forget their "
            "runs");
    }

    /// If a certificate is refused or expired, the connection fails, and reach says why.
    void transport() {
        using Verify = env::TlsOptions::Verify;
        if (node_.tls == Verify::full) return say("transport", Severity::ok, "TLS");
        if (node_.tls) {
            return say(
                "transport", Severity::warning,
                node_.tls == Verify::chain
                    ? "TLS accepts the certificate of any server of its CA (verify=ca)"
                    : "TLS accepts any certificate (verify=none): anybody on the network path can "
                      "read and change the traffic",
                "remove verify= from the node URI, so that the certificate is checked in full; try "
                "that with doctor first");
        }
        if (!node_.over_network) return say("transport", Severity::ok, "loopback or a socket file");
        say("transport", Severity::warning,
            "plain text to " + facts_.address +
                ": anybody who sees the traffic can read the password and forge votes",
            "use rediss://, or keep the servers in a network of their own");
    }

    void role() {
        const std::string_view is = info("role");
        if (is == "slave" || is == "replica") {
            return say("role", Severity::error,
                       "is a replica of " + one_line(info("master_host")) + ":" +
                           one_line(info("master_port")) + ", and replicas never vote",
                       "name the primary; " + std::string(phrase::kStableHosts));
        }
        if (is.empty()) return unknown("role", "whether it is a primary", "role");
        if (!facts_.count("connected_slaves")) {
            return unknown("role", "whether it has replicas", "connected_slaves");
        }
        const bool fails_over = node_.kind == "sentinel" || node_.kind == "cluster";
        const std::size_t replicas = facts_.replicas(/*also_without_port=*/!fails_over).size();
        if (replicas == 0 && fails_over) {
            return say("role", Severity::warning,
                       "has no replica that could take its place, so a failure stops all locking",
                       "connect a replica");
        }
        if (replicas == 0) return say("role", Severity::ok, "a primary without replicas");
        const std::string has =
            "has " + std::to_string(replicas) + (replicas == 1 ? " replica" : " replicas");
        if (!fails_over && !alone_) {
            const bool is_guarded = terms_.service.restart_guard != RestartGuard::off &&
                                    !info("master_replid2").empty();
            return say("role", Severity::warning,
                       has + ": a failover loses the locks that were not copied yet, " +
                           (is_guarded ? "so the new primary has no vote during its quarantine"
                                       : "and they can get a second holder"),
                       "check the fencing token where you write; if it stores only locks, remove "
                       "the replicas");
        }
        say("role", Severity::ok, has);
    }

    void version() {
        const std::string_view redis = info("redis_version");
        const std::string_view valkey = info("valkey_version");
        if (redis.empty() && valkey.empty()) {
            return unknown("version", "its version", "redis_version");
        }
        if (const auto kvrocks = info("kvrocks_version"); !kvrocks.empty() && facts_.too_old()) {
            return say("version", Severity::error,
                       "Kvrocks " + one_line(kvrocks) + " is not supported and has no vote",
                       "keep your locks on Redis or Valkey");
        }
        const std::string is =
            valkey.empty() ? "Redis " + one_line(redis) : "Valkey " + one_line(valkey);
        if (!facts_.too_old()) return say("version", Severity::ok, is);
        say("version", Severity::error, is + " is too old and has no vote",
            "upgrade to Redis 6.0 or newer, or Valkey");
    }

    void writes() {
        if (facts_.writes_refused.kind == CauseClass::none) {
            // judge_rights() reports a user that may not write.
            if (!facts_.refused[static_cast<std::size_t>(nodes::Right::set)].empty() ||
                !facts_.select_refused.empty())
                return;
            return say("writes", Severity::ok, "are accepted");
        }
        if (facts_.writes_refused.kind == CauseClass::not_primary) return;  // role() reports that
        findings_.push_back(
            diagnosed(index_, "writes", "grants nothing: ", facts_.writes_refused, terms_));
    }

    void persistence() {
        const bool aof = count("aof_enabled") == 1;
        const bool known = facts_.count("aof_enabled") && (!aof || facts_.appendfsync);
        const std::string how = !facts_.count("aof_enabled") ? "its persistence is unknown"
                                : !aof                       ? "no append-only file"
                                : facts_.appendfsync
                                    ? "an append-only file, appendfsync " + *facts_.appendfsync
                                    : "an append-only file, appendfsync unknown";
        if (aof && facts_.appendfsync == "always") {
            return say("persistence", Severity::ok,
                       how + ": a restart loses no lock" +
                           (terms_.service.restart_guard != RestartGuard::off
                                ? ", but clients cannot know that, and quarantine it"
                                : ""));
        }
        if (terms_.service.restart_guard != RestartGuard::off) return quarantine(how);
        say("persistence", known ? Severity::error : Severity::warning,
            how + " and --restart-guard off: a restart " + (known ? "loses" : "may lose") +
                " held locks, and then grants them again",
            aof && !known ? "run doctor as an administrator, to be sure of appendfsync always"
                          : "use --restart-guard auto; or " + fsync_advice());
    }

    std::string fsync_advice() const {
        if (facts_.config_refused)
            return std::string(kAskForAppendOnly) +
                   ", with appendfsync always, which slows all writes";
        return "run CONFIG SET appendfsync always, which slows all writes, and then " +
               std::string(kAppendOnlyAdvice);
    }

    /// Promises a quarantine only if clients can see what it is for. `how`: its persistence.
    void quarantine(const std::string& how) {
        const bool strict = terms_.service.restart_guard == RestartGuard::strict;
        const char* const hidden = !facts_.uptime_s()                         ? "uptime_in_seconds"
                                   : facts_.run_id().empty()                  ? "run_id"
                                   : strict && info("master_replid2").empty() ? "master_replid2"
                                                                              : nullptr;
        if (hidden != nullptr) {
            return say("persistence", strict ? Severity::error : Severity::warning,
                       how + ", and INFO has no " + hidden +
                           ": a restart or a failover may not be noticed, so no quarantine can be "
                           "promised" +
                           (strict ? ", and strict refuses this server" : ""),
                       "check the fencing token where you write, or use servers that report it");
        }
        if (alone_ && !strict && facts_.saves_data() != true) return may_look_new(how);
        say("persistence", Severity::ok,
            how + ": after a restart it is quarantined (--restart-guard " +
                (strict ? "strict" : "auto") + ")");
    }

    /// The only server is taken for new if it returns without its mark (rule G11).
    void may_look_new(const std::string& how) {
        const std::string then =
            ", it looks new after a restart, and gets a quarantine only if a running program "
            "remembers it";
        if (!facts_.saves_data().has_value())
            return say("persistence", Severity::ok, how + ": unless it saves its data" + then);
        say("persistence", Severity::note,
            how + " and no snapshots: because it returns empty" + then,
            "so that new programs notice a restart too, " +
                std::string(facts_.config_refused ? kAskForAppendOnly : kAppendOnlyAdvice));
    }

    void eviction() {
        const std::string policy = one_line(info("maxmemory_policy"));
        if (policy.empty()) {
            return say("eviction", Severity::warning,
                       "its maxmemory-policy is unknown: INFO does not report it; a full server "
                       "may evict held locks",
                       "ask the provider for a server with noeviction; many use volatile-lru");
        }
        const std::int64_t evicted = count("evicted_keys");
        const std::string has_evicted =
            "it has evicted " + std::to_string(evicted) + (evicted == 1 ? " key" : " keys");
        if (policy == "noeviction") {
            return say("eviction", evicted > 0 ? Severity::note : Severity::ok,
                       "maxmemory-policy noeviction" +
                           (evicted > 0 ? ", but " + has_evicted + " under an earlier one" : ""));
        }
        const bool bounded = count("maxmemory") > 0;
        // The restart guard refuses these (rule G6).
        const RestartGuard guard = terms_.service.restart_guard;
        const bool refused = guard == RestartGuard::strict ||
                             (guard != RestartGuard::off && bounded && policy == "volatile-ttl");
        say("eviction", bounded || refused || evicted > 0 ? Severity::error : Severity::warning,
            "maxmemory-policy " + policy + ": " +
                (bounded                     ? ""
                 : facts_.count("maxmemory") ? "once maxmemory is set, "
                                             : "maxmemory is unknown; if it is set, ") +
                "a full server evicts held locks" +
                (refused ? ", so the restart guard refuses this server" : "") +
                (evicted > 0 ? "; " + has_evicted + " already" : ""),
            "if it is also a cache, give the locks another server; otherwise set maxmemory-policy "
            "noeviction, also on its replicas, so that a full server refuses writes");
    }

    void memory() {
        const std::int64_t most = count("maxmemory");
        const std::int64_t used = count("used_memory");
        if (!facts_.count("maxmemory")) {
            return unknown("memory", "its memory limit", "maxmemory");
        }
        if (most == 0) return say("memory", Severity::ok, "no maxmemory");
        if (!facts_.count("used_memory")) return unknown("memory", "how full it is", "used_memory");
        // A server may report any number, and a product of integers could overflow.
        const double part = static_cast<double>(used) / static_cast<double>(most);
        const auto share = used >= most ? 100 : static_cast<std::int64_t>(part * 100);
        const std::string is = std::to_string(share) + " % of maxmemory are used";
        if (share < 90) return say("memory", Severity::ok, is);
        say("memory", Severity::warning,
            is + ": a full server grants nothing (OOM), though it still releases",
            "raise maxmemory, or find out what fills it; fencing counters are kept for "
            "--fence-retention");
    }

    void keys() {
        if (terms_.questions.scan_pattern.empty()) return;
        if (!facts_.scan_refused.empty()) {
            return say("keys", Severity::warning,
                       "the keys cannot be listed: " + facts_.scan_refused,
                       "run doctor as a user with +scan +pttl and these keys");
        }
        if (facts_.long_keys.kind != CauseClass::none) {
            const CauseParts why = CauseParts::of(facts_.long_keys);
            return say("keys", Severity::warning, "the keys cannot be listed: " + why.what,
                       why.advice);
        }
        constexpr std::size_t kShownOfKey = 60;  // The finding must fit ten of them.
        std::string names;
        for (std::size_t i = 0; i < facts_.odd_keys.size() && i < 10; ++i) {
            const nodes::OddKey& key = facts_.odd_keys[i];
            names += (i == 0 ? "" : ", ") + printable(key.name, kShownOfKey) +
                     (key.name.size() > kShownOfKey ? "..." : "") +
                     (key.pttl < 0 ? " (never expires)"
                                   : " (" + std::to_string(key.pttl / 1000) + " s left)");
        }
        if (facts_.odd_keys.size() > 10) names += ", ...";
        const std::string looked =
            facts_.scan_complete ? "all matching keys were checked"
                                 : "about " + std::to_string(facts_.scanned) +
                                       " keys were checked, and there are more (--scan-limit)";
        if (names.empty()) {
            return say("keys", facts_.scan_complete ? Severity::ok : Severity::note,
                       "no key without an expiry time; " + looked);
        }
        say("keys", Severity::warning,
            std::to_string(facts_.odd_keys.size()) +
                " key(s) without an expiry time, or longer than 24 h, so not set by these "
                "clients: " +
                names + "; " + looked,
            "find out what set them: they may be another program's data. Delete only those that "
            "nothing needs (DEL); for a lock, use quorumlock break NAME");
    }

    void lock() {
        if (!facts_.resource_foreign) return;
        say("lock", Severity::error,
            "another program uses the key " + one_line(terms_.questions.resource) +
                ", so this lock cannot be taken here",
            "use another name for the lock, or for the key");
    }

    const int index_;
    const DoctorNode& node_;
    const nodes::RedisFacts& facts_;
    const DoctorTerms& terms_;
    const bool alone_;
    std::vector<Finding>& findings_;
};

}  // namespace

void judge_server(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                  std::vector<Finding>& findings) {
    ServerJudge(index, node, terms, alone, findings).judge();
}

void judge_settings(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                    std::vector<Finding>& findings) {
    ServerJudge(index, node, terms, alone, findings).judge_settings();
}

}  // namespace quorumlock::cli
