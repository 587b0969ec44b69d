// Turns the nodes' answers into findings. Each says what it means and what to do. Does no I/O.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/cli/servers/ask.h"

namespace quorumlock::cli {

enum class Severity : std::uint8_t { ok, note, warning, error };
const char* severity_name(Severity severity) noexcept;

struct Finding {
    int node = -1;      ///< Index; -1: the whole set.
    std::string check;  ///< "reach", "role", "eviction", ...
    Severity severity = Severity::ok;
    std::string means;        ///< What was found, and what follows from it. One line.
    std::string advice;       ///< What to do; empty: nothing.
    bool locks_work = false;  ///< It cannot be the reason why a trial lock fails.
    bool is_late = false;  ///< It is about a time limit, so a pause of this process may explain it.
    bool advice_is_in_means = false;  ///< So the text report does not repeat it.
};

/// A restart with this setting only in the file would load an empty log instead of the snapshot.
inline constexpr std::string_view kAppendOnlyAdvice =
    "run CONFIG SET appendonly yes and CONFIG REWRITE (if you only edit redis.conf, the next "
    "restart loses all data)";
/// The same for a server that refuses CONFIG SET.
inline constexpr std::string_view kAskForAppendOnly =
    "ask the provider or an administrator to turn on appendonly while the server runs (if they "
    "only edit redis.conf, the next restart loses all data)";

/// What the findings depend on besides the answers.
struct DoctorTerms {
    ServiceOptions service;
    bool fence = true;  ///< False: no fencing numbers are wanted.
    DoctorQuestions questions;
    bool for_trials = false;          ///< The servers were started by `cluster up`.
    bool has_records = false;         ///< A server has the record of a job.
    bool invented_key_works = false;  ///< A server accepts the key that doctor has made up.
};

/// An error whose cause and advice come from the library: `lead`, and then the text of the cause.
Finding diagnosed(int node, const char* check, const std::string& lead, const Cause& cause,
                  const DoctorTerms& terms);

/// The findings of all checks, including those that are ok. The nodes come first, in order, then
/// the set.
std::vector<Finding> judge(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms);

/// Judges one Redis server that answered (server.cpp), and what it lets this user do
/// (rights.cpp). `alone`: there is no other node.
void judge_server(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                  std::vector<Finding>& findings);
void judge_rights(int index, const nodes::RedisFacts& facts, const DoctorTerms& terms,
                  std::vector<Finding>& findings);
/// Whether no lock was named, and this user may not use the key that doctor has made up instead.
bool refuses_invented_keys(const nodes::RedisFacts& facts, const DoctorTerms& terms);
bool any_accepts_invented_keys(const std::vector<DoctorNode>& nodes);
/// The part of judge_server() that also applies to a replica.
void judge_settings(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                    std::vector<Finding>& findings);
/// Judges whether locks would work after a failover. Call it after the node's other checks.
void judge_failover(int index, const DoctorNode& node, const DoctorTerms& terms, bool alone,
                    std::vector<Finding>& findings);
/// Judges whether jobs and locks outlast a failover of one of `count` nodes (failover_time.cpp).
void judge_failover_time(int index, const DoctorNode& node, const DoctorTerms& terms,
                         std::size_t count, std::vector<Finding>& findings);
/// Whether a replica can take the place of this primary, as far as the servers show.
bool has_successor(const DoctorNode& primary);
/// Judges when its certificates expire (certificates.cpp), even if it was not reached.
void judge_certificates(int index, const DoctorNode& node, const DoctorTerms& terms,
                        std::vector<Finding>& findings);
/// Judges all nodes together (set.cpp).
void judge_set(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms,
               std::vector<Finding>& findings);
/// Judges which servers a program would quarantine if it started now (quarantines.cpp).
void judge_quarantines(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms,
                       std::vector<Finding>& findings);

/// Returns true unless a server is known to save its data.
bool may_lose_records(const std::vector<DoctorNode>& nodes);
void judge_records(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms,
                   std::vector<Finding>& findings);

/// "61.6 s", without a sign.
std::string seconds_text(Nanos time);
/// "2026-12-31 23:59 UTC".
std::string date_text(std::chrono::seconds since_1970);
/// The whole days that are left, rounded down: -1 on the day after it expired.
std::int64_t days_left(const DoctorCertificate& certificate, const DoctorNode& node) noexcept;
/// "server", "authority", "client", "ca".
const char* whose_name(DoctorCertificate::Whose whose) noexcept;

/// The Redis servers that answered, including the primaries of clusters.
std::vector<const DoctorNode*> redis_servers(const std::vector<DoctorNode>& nodes);

Severity worst(const std::vector<Finding>& findings) noexcept;
/// How many nodes answered.
std::size_t answered(const std::vector<DoctorNode>& nodes) noexcept;

}  // namespace quorumlock::cli
