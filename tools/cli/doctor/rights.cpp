// What a server's ACL lets this user do, and what does not work without the missing rights.
#include <algorithm>
#include <array>

#include "lib/base/phrases.h"
#include "lib/base/text.h"
#include "lib/service/slot_name.h"
#include "tools/cli/common/output.h"
#include "tools/cli/doctor/findings.h"
#include "tools/cli/servers/refused_key.h"

namespace quorumlock::cli {
namespace {

using nodes::Right;

struct Need {
    Right right;
    bool fence_only;    ///< Without it locks work, but not fencing tokens.
    Severity severity;  ///< If it is missing.
    const char* follows;
};

constexpr const char* kNoVote = "no lock can be taken here";
constexpr const char* kNoWake =
    "waiting acquires get no notifications, and poll instead (--retry-delay)";
constexpr const char* kNoFence = "no fencing tokens: only locks with --no-fence work";
constexpr const char* kNoFenceAdvice =
    "use --no-fence, and turn off the fence option of your programs' locks; if you need "
    "fencing tokens or readers, use another kind of server";
constexpr const char* kNoReaders = "readers cannot share a lock (--shared)";
constexpr const char* kNoOrder =
    "waiters are not served in order, and readers cannot share a lock (--shared)";

constexpr std::array<Need, nodes::kRights> kNeeds{{
    {Right::ping, false, Severity::note,
     "probes are refused, and the round trip is not kept up to date"},
    {Right::set, false, Severity::error, kNoVote},
    {Right::get, false, Severity::error,
     "no lock can be released, extended or inspected here, nor taken with a fencing token"},
    {Right::incr, true, Severity::error, kNoFence},
    {Right::del, false, Severity::error, "no lock can be released here: each lasts for its TTL"},
    {Right::pttl, false, Severity::error,
     "no lock can be extended here, and the TTL of another holder's lock is not known"},
    {Right::pexpire, false, Severity::error, "no lock can be extended here"},
    {Right::evalsha, false, Severity::error,
     "no script runs: only locks with --no-fence work, and each lasts for its whole TTL"},
    {Right::script_load, false, Severity::note, "each script is sent as text, which is slower"},
    {Right::eval, false, Severity::warning,
     "after a SCRIPT FLUSH releases and extensions fail until the next connection"},
    {Right::time, true, Severity::error, kNoFence},
    {Right::info, false, Severity::warning,
     "its version, its role and duplicates cannot be checked, and a restart is not noticed (no "
     "quarantine)"},
    {Right::client_id, false, Severity::warning,
     "after a broken connection a lock may be left for up to its TTL"},
    {Right::client_kill, false, Severity::warning,
     "after a broken connection a lock may be left for up to its TTL"},
    {Right::client_setname, false, Severity::note, "CLIENT LIST does not name our connections"},
    {Right::client_tracking, false, Severity::note, kNoWake},
    {Right::client_caching, false, Severity::note, kNoWake},
    {Right::subscribe, false, Severity::note, kNoWake},
    {Right::getex, false, Severity::note, kNoReaders},
    {Right::zadd, false, Severity::note, kNoOrder},
    {Right::zrem, false, Severity::note, kNoOrder},
    {Right::zrange, false, Severity::note, kNoOrder},
    {Right::zremrangebyscore, false, Severity::note, kNoReaders},
}};

/// The pattern for this key. A byte that an ACL or a quoted word cannot have becomes a wildcard.
std::string key_rule(std::string_view key) {
    std::string rule = "~";
    for (const char c : key) {
        if (c == '*' || c == '?' || c == '[') rule += '\\';
        rule += c <= ' ' || c > '~' || c == '\'' || c == '\\' ? '?' : c;
    }
    return rule;
}

/// The command means the same in a shell and in redis-cli.
std::string grant_advice(const std::string& user, const std::string& rule, std::string_view said) {
    if (!is_refused_by_acl(said))
        return "the server, and any proxy before it, must have this command";
    const std::string word = rule.size() > 600    ? "RULE"
                             : is_name(rule, "+") ? rule
                                                  : "'" + rule + "'";
    return std::string(rule.starts_with('~') ? phrase::kPrefixFirst
                       : rule == "+select"   ? phrase::kDatabaseFirst
                                             : "") +
           "run this on the server and its replicas, and then ACL SAVE or CONFIG REWRITE: ACL "
           "SETUSER " +
           (is_name(user, "-_.:@") && user.size() <= 200 ? user : "USER") + " " + word;
}

/// No rule is advised: one for all counters would also open those of other applications.
Finding invented_key_finding(int index, const nodes::RedisFacts& facts, const DoctorTerms& terms) {
    const Severity severity = terms.fence ? Severity::error : Severity::note;
    const std::string first = phrase::kPrefixFirst;
    const std::string name_one = "name one of your locks with --resource";
    const std::string said = " (" + one_line(facts.counter_refused) + ")";
    if (terms.invented_key_works) {
        return {index, "rights", severity,
                "refuses this user a fencing counter that another server allows" + said,
                first + "give this user the same key patterns on all servers, or " + name_one};
    }
    // The manual's user may write these keys, whatever its locks are called.
    if (!facts.record_refused.empty()) {
        return {index, "rights", severity,
                "this user may be unable to take any lock: it may write neither the fencing "
                "counter that was tried nor the keys of the rule " +
                    key_rule(terms.service.prefix) + "quorumlock:restarts*" + said,
                first + name_one + ", which shows the permissions that it lacks"};
    }
    return {
        index, "rights", Severity::note,
        "whether this user may take your locks was not checked, because it may use only some keys" +
            said,
        first + name_one};
}

/// A client reads the server's mark, and replaces it with a script. If the server refuses any part
/// of that, only the programs that have seen a restart or failover know of it (rule G10).
void judge_mark_rights(int index, const nodes::RedisFacts& facts, const DoctorTerms& terms,
                       std::vector<Finding>& findings) {
    const auto lacks = [&](const std::string& rule, const char* follows, const std::string& said) {
        if (said.empty()) return;
        findings.push_back({index, "failover", Severity::note,
                            "lacks " + rule + follows + " (" + one_line(said) + ")",
                            grant_advice(facts.user, rule, said)});
    };
    constexpr const char* kUnnoticed =
        ": a program that starts after a restart or failover may not notice it, and get a lock "
        "that is held";
    for (const Right right : {Right::info, Right::eval, Right::time, Right::get, Right::set}) {
        if (right == Right::time && facts.wall) continue;  // INFO has shown the clock.
        lacks(std::string(nodes::right_name(right)), kUnnoticed,
              facts.refused[static_cast<std::size_t>(right)]);
    }
    lacks(key_rule(terms.service.prefix) + "quorumlock:restarts*", kUnnoticed, facts.mark_refused);
    lacks("+client|list",
          ", which is optional: without it, the quarantine after a failover counts from when the "
          "first program connects, even if that is hours later",
          facts.client_list_refused);
}

}  // namespace

bool any_accepts_invented_keys(const std::vector<DoctorNode>& nodes) {
    return std::ranges::any_of(redis_servers(nodes), [](const DoctorNode* server) {
        const auto& facts = server->redis;
        // A server that refuses the command has not looked at the key.
        return facts && !facts->refuses_all && facts->counter_refused.empty() &&
               facts->select_refused.empty() &&
               facts->refused[static_cast<std::size_t>(Right::set)].empty();
    });
}

bool refuses_invented_keys(const nodes::RedisFacts& facts, const DoctorTerms& terms) {
    return terms.questions.resource.empty() && !facts.counter_refused.empty();
}

void judge_rights(int index, const nodes::RedisFacts& facts, const DoctorTerms& terms,
                  std::vector<Finding>& findings) {
    const std::size_t before = findings.size();
    const auto lacks = [&](Severity severity, std::string_view what, const std::string& follows,
                           const std::string& said) {
        findings.push_back(
            {index, "rights", severity,
             "lacks " + std::string(what) + ": " + follows + " (" + one_line(said) + ")",
             grant_advice(facts.user, std::string(what), said)});
    };
    for (const Need& need : kNeeds) {
        const std::string& said = facts.refused[static_cast<std::size_t>(need.right)];
        if (said.empty()) continue;
        const bool loads_nothing =
            need.right == Right::eval &&
            !facts.refused[static_cast<std::size_t>(Right::script_load)].empty();
        const Severity usual = need.fence_only && !terms.fence ? Severity::note : need.severity;
        lacks(loads_nothing ? Severity::error : usual, nodes::right_name(need.right),
              loads_nothing ? "no script can be loaded" : need.follows, said);
    }
    if (facts.scripts_lack_time) {
        findings.push_back({index, "rights", terms.fence ? Severity::error : Severity::note,
                            "scripts may not call TIME: there are no fencing tokens, and " +
                                std::string(kNoReaders),
                            terms.fence ? kNoFenceAdvice : ""});
    }
    if (!facts.scripts_refused.text.empty()) {
        findings.push_back(
            diagnosed(index, "rights", "runs no scripts: ", facts.scripts_refused, terms));
    }
    if (is_refused_database(facts.select_refused)) {
        findings.push_back(
            {index, "rights", Severity::error,
             "this user may not use the URI's database: " + std::string(kNoVote) + " (" +
                 facts.select_refused + ")",
             phrase::kDatabaseFirst + std::string("add that database to this user's db= rule")});
    } else if (!facts.select_refused.empty()) {
        lacks(Severity::error, "+select", "the database in the URI cannot be selected",
              facts.select_refused);
    }
    const std::string& prefix = terms.service.prefix;
    const bool confined = refuses_invented_keys(facts, terms);
    if (confined) {
        findings.push_back(invented_key_finding(index, facts, terms));
    } else if (!facts.counter_refused.empty()) {
        lacks(terms.fence ? Severity::error : Severity::note,
              key_rule(prefix + nodes::counter_of(prefix + terms.questions.resource)),
              facts.resource_refused.empty() ? kNoFence : "no fencing tokens",
              facts.counter_refused);
    }
    if (!facts.line_refused.empty() && !confined) {
        lacks(Severity::note, key_rule(terms.service.prefix) + "quorumlock:writer:*", kNoOrder,
              facts.line_refused);
    }
    if (!facts.channel_refused.empty()) {
        lacks(Severity::note, "&__redis__:invalidate", kNoWake, facts.channel_refused);
    }
    if (!facts.resource_refused.empty()) {
        lacks(Severity::error, key_rule(terms.service.prefix + terms.questions.resource),
              "this user may not use this lock's key", facts.resource_refused);
    }
    if (!facts.place_refused.empty()) {
        std::string places =
            key_rule(terms.service.prefix + detail::slot_name(terms.questions.resource, 0));
        places.back() = '*';
        lacks(Severity::note, places, "no semaphores (--slots)", facts.place_refused);
    }
    // The rule that is advised for the line covers these keys too.
    if (!facts.place_note_refused.empty() && facts.line_refused.empty()) {
        const std::string key =
            prefix + nodes::writer_of(prefix + detail::slot_name(terms.questions.resource, 0));
        lacks(Severity::note, key_rule(key.substr(0, key.rfind('0'))) + "*",
              "list and inspect name the holder of a semaphore's slot only if it has a label",
              facts.place_note_refused);
        findings.back().locks_work = true;
    }
    if (findings.size() == before) {
        findings.push_back(
            {index, "rights", Severity::ok, "all commands that a client sends are allowed", ""});
    }
    if (terms.service.restart_guard == RestartGuard::automatic)
        judge_mark_rights(index, facts, terms, findings);
}

}  // namespace quorumlock::cli
