#include "lib/nodes/redis/redis_errors.h"

#include "lib/base/cause_parts.h"
#include "lib/base/phrases.h"
#include "lib/base/text.h"

namespace quorumlock::nodes {

namespace {

struct Row {
    std::string_view start;
    ErrorMeaning meaning;
};

using E = ServerError;
using C = CauseClass;

constexpr std::string_view kAskDoctor = "; quorumlock doctor names what is missing";
constexpr std::string_view kAskAboutKey =
    "; quorumlock doctor --resource NAME names what is missing";
constexpr std::string_view kSeeLog = "see the log of the server or proxy that sent this error";
constexpr std::string_view kAllow =
    "allow this user +set +get +incr +del +pttl +pexpire +time, and for readers +getex +zadd +zrem "
    "+zrange +zremrangebyscore";
constexpr std::string_view kAllowKeys =
    "allow this user the lock's key, and its keys among quorumlock:fence:*, quorumlock:done:*, "
    "quorumlock:readers:* and quorumlock:writer:*";
constexpr std::string_view kListMembers =
    "a cluster's members belong in one URI: write redis+cluster://HOST:PORT,HOST:PORT,HOST:PORT or "
    "rediss+cluster:// for TLS, with the same login and database";
constexpr std::string_view kPassCommand =
    "the server, and any proxy before it, must have the command";
constexpr std::string_view kRename =
    "do not rename or remove SET, GET, INCR, DEL, PEXPIRE, PTTL or TIME";
constexpr std::string_view kScriptsLackTime = "some providers refuse TIME in scripts";
constexpr std::string_view kWithoutTime =
    "; without TIME, only exclusive locks without a fencing token work: use --no-fence, or turn "
    "off "
    "the lock's fence option";

// The reply does not name the command, so the script may have written something before it.
constexpr ErrorMeaning kNotInScripts{E::other, C::rejected, false, kScriptsLackTime,
                                     /*may_concern_time=*/true};
constexpr ErrorMeaning kRenamed{E::unknown_command, C::rejected, true, kRename,
                                /*may_concern_time=*/true};

// Rule N4: `true` only if the server raises the error before it executes the command, or if our
// script leaves nothing written (rule N10).
constexpr Row kRows[] = {
    {"NOSCRIPT", {E::noscript, C::busy, true, "the script was flushed; it is loaded again"}},
    {"NOAUTH", {E::noauth, C::rejected, true, "give the node URI a password"}},
    {"NOPERM", {E::noperm, C::rejected, true, kAllow}},
    {"WRONGPASS",
     {E::bad_credentials, C::rejected, true, "check user and password of the node URI"}},
    {"ERR invalid password",
     {E::bad_credentials, C::rejected, true, "check the password of the node URI"}},
    {"ERR Client sent AUTH, but no password is set",
     {E::bad_credentials, C::rejected, true, "remove the password from the node URI"}},
    {"ERR AUTH <password> called without any password",
     {E::bad_credentials, C::rejected, true,
      "name the user in the node URI, or remove the password"}},
    {"DENIED", {E::denied, C::rejected, true, "give the server and all its clients a password"}},
    {"LOADING", {E::loading, C::busy, true, "it votes when its data is loaded"}},
    {"BUSY",
     {E::busy, C::busy, true, "another client's script blocks it; SCRIPT KILL stops the script"}},
    {"UNKILLABLE", {E::busy, C::busy, true, "another client's script blocks it"}},
    {"ERR max number of clients",
     {E::max_clients, C::busy, true, "raise maxclients of the server, or close idle connections"}},
    {"MASTERDOWN", {E::masterdown, C::busy, true, "name a primary: replicas never vote"}},
    {"OOM", {E::no_space, C::no_space, true, "raise maxmemory or free memory of the server"}},
    {"MISCONF",
     {E::no_space, C::no_space, true, "the server cannot save: free its disk, or see its log"}},
    {"NOREPLICAS",
     {E::no_replicas, C::no_space, true,
      "bring its replicas back; lower min-replicas-to-write only if no other server has become the "
      "primary"}},
    {"READONLY", {E::readonly, C::not_primary, true, "name a primary: replicas never vote"}},
    {"REDIRECT ", {E::readonly, C::not_primary, true, "name a primary: replicas never vote"}},
    {"MOVED", {E::moved, C::not_primary, true, kListMembers}},
    {"ASK ", {E::moved, C::not_primary, true, kListMembers}},
    {"CLUSTERDOWN", {E::cluster, C::busy, true, "the cluster waits for servers that are missing"}},
    {"CROSSSLOT",
     {E::cluster, C::rejected, true,
      "a cluster cannot store this lock beside its fencing token; use a name without }"}},
    {"TRYAGAIN", {E::cluster, C::busy, true, "its slot is moving to another server"}},
    // A command in a script has found the cluster down, or its slot gone.
    {"ERR Script attempted to access a ", {E::cluster, C::busy, false, ""}},
    {"ERR Script attempted to execute a ", {E::cluster, C::busy, false, ""}},
    {"ERR Unable to execute command", {E::cluster, C::busy, false, ""}},
    {"Lua script attempted to access a ", {E::cluster, C::busy, false, ""}},  // 6.2
    {"Lua script attempted to execute a ", {E::cluster, C::busy, false, ""}},
    {"WRONGTYPE", {E::wrongtype, C::wrong_data, true, "the key is not a lock; use another name"}},
    {"QLCLOCK",
     {E::clock, C::rejected, true,
      "more than 10 s, so it starts no fencing counters: correct the clock while the server is "
      "stopped"}},
    {"QLFENCE",
     {E::wrongtype, C::wrong_data, true,
      "another program uses the key quorumlock:fence:...; use another name for the lock"}},
    {"QLHALF", {E::noperm, C::rejected, false, kAllow}},  // after a write: see kAcquireScript
    {"ERR This instance has cluster support disabled",
     {E::other, C::rejected, true, "write redis:// instead of redis+cluster://"}},
    {"EXECABORT", {E::execabort, C::broken, true, ""}},
    {"ERR unknown command", {E::unknown_command, C::rejected, true, kPassCommand}},
    {kNoLua, {E::unknown_command, C::rejected, true, "restart the server with its Lua module"}},
    // Errors of commands in our scripts, with and without the prefix that 6.2 adds.
    {"ERR Unknown Redis command called from", kRenamed},
    {"ERR Unknown Valkey command called from", kRenamed},
    {"Unknown Redis command called from", kRenamed},
    {"ERR Unknown command called from", kRenamed},  // Valkey
    {"ERR This Redis command is not allowed from script", kNotInScripts},
    {"ERR This Valkey command is not allowed from script", kNotInScripts},
    {"This Redis command is not allowed from script", kNotInScripts},
    {"ERR The user executing the script can't", {E::noperm, C::rejected, true, kAllow}},
    {"The user executing the script ", {E::noperm, C::rejected, true, kAllow}},
    {"ERR ACL failure in script", {E::noperm, C::rejected, true, kAllow}},  // since 7.2
    {"ERR unknown subcommand", {E::unknown_command, C::rejected, true, kPassCommand}},
    {"ERR Unknown subcommand", {E::unknown_command, C::rejected, true, kPassCommand}},  // 6.2
    // Envoy
    {"unsupported command", {E::unknown_command, C::rejected, true, kPassCommand}},
    {"ERR CLIENT subcommand", {E::unknown_command, C::rejected, true, kPassCommand}},  // 1.40
    {"no upstream host", {E::busy, C::busy, true, "the proxy has no server to pass it to"}},
    {"ERR DB index is out of range",
     {E::database, C::rejected, true, "check the database number of the node URI"}},
    {"ERR invalid DB index",
     {E::database, C::rejected, true, "check the database number of the node URI"}},
    {"ERR SELECT is not allowed in cluster mode",
     {E::database, C::rejected, true,
      "this cluster has only database 0: write redis+cluster://HOST:PORT,HOST:PORT,HOST:PORT "
      "without a database, or rediss+cluster:// for TLS"}},
};

constexpr ErrorMeaning kOther{};
constexpr std::size_t kMostText = 500;

const ErrorMeaning* find(std::string_view text) noexcept {
    for (const Row& row : kRows) {
        if (text.starts_with(row.start)) return &row.meaning;
    }
    return nullptr;
}

/// The server does not always name a command in a script.
std::string permission_advice(std::string_view text, bool is_uris_database) {
    const std::string database_first = is_uris_database ? phrase::kDatabaseFirst : "";
    switch (denied_by(text)) {
        case Denied::key:
            return phrase::kPrefixFirst + std::string(kAllowKeys);
        case Denied::channel:
            return "allow this user &__redis__:invalidate";
        case Denied::database:
            return database_first + "add that database to this user's db= rule";
        case Denied::other:
            return "allow this user to access it";
        default:
            break;
    }
    constexpr std::string_view kBeforeCommand = "to run the '";
    const auto at = text.find(kBeforeCommand);
    if (at == text.npos) return std::string(kAllow);
    const std::string name = one_line(cut(text.substr(at + kBeforeCommand.size()), '\'').before);
    return (name == "select" ? database_first : "") + ("allow this user +" + name);
}

/// Whether a script was refused TIME, or a command that the server does not name.
bool may_lack_time(std::string_view text, const ErrorMeaning& meaning) {
    if (meaning.may_concern_time) return true;
    return meaning.what == E::noperm && (text.find("to run the 'time'") != text.npos ||
                                         text.find("script can't run this") != text.npos);
}

}  // namespace

const ErrorMeaning& classify(std::string_view text) noexcept {
    if (const ErrorMeaning* found = find(text)) return *found;
    // Redis 6.2 wraps the error of a command in a script:
    // "ERR Error running script (call to f_<sha>): @user_script:6: -READONLY You can't ..."
    // or, if the script returns the error: "@user_script: 6: -NOREPLICAS Not enough ..."
    constexpr std::string_view kMark = "@user_script:";
    if (const auto mark = text.rfind(kMark);
        mark != std::string_view::npos &&
        (text.starts_with("ERR Error ") || text.starts_with(kMark))) {
        text.remove_prefix(mark + kMark.size());
        const auto word = text.find_first_not_of("0123456789: -");
        if (word != std::string_view::npos) {
            if (const ErrorMeaning* found = find(text.substr(word))) return *found;
        }
    }
    return kOther;
}

bool is_unavailable(std::string_view text) noexcept {
    const ServerError what = classify(text).what;
    return what == ServerError::loading || what == ServerError::busy ||
           text.starts_with("upstream failure");
}

/// Since 7.2 the reply may quote the names of the user and the key, which can contain any word.
Denied denied_by(std::string_view text) noexcept {
    if (classify(text).what != ServerError::noperm) return Denied::nothing;
    auto at = text.find("permissions to access ");
    if (at == text.npos) at = text.find("can't access ");
    if (at == text.npos) return Denied::command;
    std::string_view what = text.substr(at);
    if (const auto name_end = what.rfind("' "); name_end != what.npos) what.remove_prefix(name_end);
    if (what.find(" key") != what.npos) return Denied::key;
    if (what.find(" database") != what.npos) return Denied::database;
    return what.find(" channel") != what.npos ? Denied::channel : Denied::other;
}

std::string one_line(std::string_view text) {
    return printable(std::string(text.substr(0, kMostText)), kMostText);
}

Cause one_line(const Cause& cause) {
    if (cause.text.size() <= kMostText && is_printable(cause.text)) return cause;
    CauseParts parts = CauseParts::of(cause);
    for (std::string* part : {&parts.what, &parts.advice, &parts.after}) *part = printable(*part);
    if (parts.text().size() <= kMostText) return parts.cause();
    return connection_failure(parts.failure, one_line(cause.text), cause.kind);
}

Cause cause_of(std::string_view text, bool is_uris_database) {
    const ErrorMeaning& meaning = classify(text);
    const auto arguments = text.find(", with args beginning with");
    const std::string reply = one_line(text.substr(0, arguments));
    std::string advice(meaning.advice.empty() ? kSeeLog : meaning.advice);
    if (const Denied denied = denied_by(text); denied != Denied::nothing)
        advice = permission_advice(text, is_uris_database)
                     .append(denied == Denied::key ? kAskAboutKey : kAskDoctor);
    if (may_lack_time(text, meaning)) advice += kWithoutTime;
    if (meaning.what == E::moved || text.starts_with("REDIRECT "))  // These announce an address.
        add_remark(advice, phrase::kStableHosts);
    return CauseParts{.kind = meaning.kind,
                      .what = reply,
                      .advice = std::move(advice),
                      .reply = reply,
                      .is_replica = meaning.is_replica()}
        .cause();
}

Refusal refusal_of(std::string_view text) {
    Refusal refusal{cause_of(text), classify(text).what, {"", 0}, text.starts_with("MOVED ")};
    if (!refusal.for_good && !text.starts_with("ASK ")) return refusal;
    // "MOVED 3999 127.0.0.1:6381"
    const std::string_view place = cut(cut(cut(text, ' ').after, ' ').after, ' ').before;
    if (const auto colon = place.rfind(':'); colon != std::string_view::npos) {
        refusal.target = {one_line(place.substr(0, colon)),
                          parse_number<std::uint16_t>(place.substr(colon + 1)).value_or(0)};
        // The server prefers host names, and has none for this member.
        if (refusal.target.host == "?") refusal.target.host.clear();
    }
    return refusal;
}

}  // namespace quorumlock::nodes
