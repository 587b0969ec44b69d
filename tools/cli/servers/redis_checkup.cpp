#include "tools/cli/servers/redis_checkup.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <utility>

#include <quorumlock/node.h>

#include "lib/base/bounds.h"
#include "lib/base/cause_parts.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/connecting/mark_commands.h"
#include "lib/nodes/redis/record_text.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"
#include "lib/service/line_key.h"
#include "lib/service/slot_name.h"

namespace quorumlock::nodes {

namespace {

constexpr int kLooks = 3;  ///< Readings of a clock in a row. The quickest one counts.
constexpr std::string_view kScanStep = "500";
constexpr std::size_t kKeysAStep = 500;
constexpr int kShardProbes = 16;  ///< The second of two shards is missed once in 32,768 times.

constexpr std::array<std::string_view, kRights> kNames{"+ping",
                                                       "+set",
                                                       "+get",
                                                       "+incr",
                                                       "+del",
                                                       "+pttl",
                                                       "+pexpire",
                                                       "+evalsha",
                                                       "+script|load",
                                                       "+eval",
                                                       "+time",
                                                       "+info",
                                                       "+client|id",
                                                       "+client|kill",
                                                       "+client|setname",
                                                       "+client|tracking",
                                                       "+client|caching",
                                                       "+subscribe",
                                                       "+getex",
                                                       "+zadd",
                                                       "+zrem",
                                                       "+zrange",
                                                       "+zremrangebyscore"};

std::optional<std::int64_t> number(std::string_view text) {
    std::int64_t value = 0;
    const auto [end, bad] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (bad != std::errc() || end != text.data() + text.size()) return std::nullopt;
    return value;
}

}  // namespace

std::string_view right_name(Right right) noexcept {
    return kNames[static_cast<std::size_t>(right)];
}

std::optional<Nanos> shown_time(const resp::Value& reply) {
    if (reply.type != resp::Type::array || reply.size != 2) return std::nullopt;
    // Dragonfly gives integers. Envoy gives all microseconds since 1970, but of its own clock.
    const auto part = [&reply](std::size_t i) {
        const resp::Value& value = reply.elements[i];
        return value.type == resp::Type::integer ? std::optional(value.integer)
                                                 : number(value.text);
    };
    const auto seconds = part(0), micros = part(1);
    if (!seconds || !micros || *seconds < 0 || *micros < 0 || *micros >= 1'000'000)
        return std::nullopt;
    return clamped<std::chrono::seconds>(*seconds) + std::chrono::microseconds(*micros);
}

RedisCheckup::RedisCheckup(NodeUri uri, CheckupOptions options, env::Env& env,
                           CheckupEvents& events)
    : options_(std::move(options)),
      env_(env),
      events_(events),
      questions_(std::move(uri), options_.time_limit, env, *this) {}

void RedisCheckup::start() {
    // A key that nobody has.
    probe_key_ = options_.prefix + std::string(kCounterPrefix) +
                 "checkup:" + std::to_string(env_.random_u64()) + options_.tag;
    questions_.start();
}

void RedisCheckup::on_failed(const Cause& cause) {
    if (questions_.met_long_keys()) {  // The server is healthy, so the other checks go on.
        facts_.long_keys = cause;
        return questions_.start();
    }
    if (cause.kind == CauseClass::unreachable) {
        const int spare = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
        facts_.out_of_files = spare < 0 && errno == EMFILE;
        if (spare >= 0) ::close(spare);
    }
    const std::optional<std::size_t> index = questions_.unanswered();
    if (!index || *index >= open_.size() || clock_looks_ > 0) return end(cause);
    const std::string limit = short_duration(options_.time_limit) + ", the --connect-timeout";
    const Question stalled = open_[*index];
    if (stalled.part == Part::select_in_script || stalled.right == Right::set)
        return end(writes_stall(limit));
    if (!facts_.info.empty()) return end(cause);
    // The reply to INFO is the first one that fills a packet.
    end(CauseParts{
        .kind = cause.kind,
        .what = "has answered a short request, but not a long one within " + limit,
        .advice =
            "the network may drop large packets, so check its MTU; or the server has just stalled",
        .failure = FailureCode::stalled}
            .cause());
}

void RedisCheckup::on_connected() {
    open_.clear();
    const RedisSession& session = questions_.session();
    const NodeUri& uri = questions_.uri();
    facts_.database = uri.database;
    facts_.address = session.by_name() ? session.address() : uri.host;
    if (uri.kind == NodeUri::Kind::redis_unix) facts_.address = uri.path;
    if (const env::TlsServer* const tls = session.tls().get()) {
        facts_.certificates = tls->certificates();
    }
    if (!uri.user.empty()) facts_.user = uri.user;
    // The server may log a client in by its certificate.
    if (uri.tls && !uri.tls->cert.empty() && session.password().empty()) facts_.user.clear();
    facts_.asked = env_.now();
    ask_first();
    ask_rights();
    if (options_.reads_mark) ask_mark();
    questions_.send();
}

void RedisCheckup::ask(Question question, std::initializer_list<std::string_view> words) {
    questions_.ask(words);
    open_.push_back(question);
}

void RedisCheckup::ask_first() {
    const resp::Decimal database(questions_.uri().database);
    const bool selects = questions_.uri().database != 0;
    if (selects) ask({Part::select}, {"SELECT", database.view()});
    ask({Part::right, Right::client_setname}, {"CLIENT", "SETNAME", options_.client_name});
    ask({Part::right, Right::info}, {"INFO"});
    ask({Part::appendfsync}, {"CONFIG", "GET", "appendfsync"});
    // No server has this setting, so nothing changes.
    ask({Part::config_set}, {"CONFIG", "SET", "quorumlock-checkup", ""});
    ask({Part::save}, {"CONFIG", "GET", "save"});
    ask({Part::min_replicas}, {"CONFIG", "GET", "min-replicas-*"});
    if (questions_.uri().in_cluster) {
        ask({Part::no_failover}, {"CONFIG", "GET", "cluster-replica-no-failover"});
        ask({Part::node_timeout}, {"CONFIG", "GET", "cluster-node-timeout"});
    }
    ask({Part::sentinels}, {"PUBSUB", "NUMSUB", "__sentinel__:hello"});
    const std::string tag = options_.tag.empty() ? "" : ":" + options_.tag;
    ask({Part::record}, {"GET", options_.prefix + std::string(kRecordPrefix) + tag});
    // Scripts come after the reads, because a pause of writes stops them too.
    if (selects) ask({Part::select_in_script}, {"EVAL", kSelectScript, "0", "-", database.view()});
}

/// A server checks the user's rights before it executes the command.
void RedisCheckup::ask_rights() {
    const std::string_view key = probe_key_;
    const auto right = [&](Right which, std::initializer_list<std::string_view> words) {
        ask({Part::right, which}, words);
    };
    right(Right::ping, {"PING"});
    right(Right::set, {"SET", key, "checkup", "NX", "PX", "1000"});
    right(Right::get, {"GET", key});
    right(Right::incr, {"INCR", key});  // Not a number, so nothing happens.
    right(Right::getex, {"GETEX", key});
    // The key is not a sorted set, so nothing happens.
    right(Right::zadd, {"ZADD", key, "1", "checkup"});
    right(Right::zrem, {"ZREM", key, "checkup"});
    right(Right::zrange, {"ZRANGE", key, "0", "0"});
    right(Right::zremrangebyscore, {"ZREMRANGEBYSCORE", key, "0", "1"});
    right(Right::del, {"DEL", key});
    right(Right::pttl, {"PTTL", key});
    right(Right::pexpire, {"PEXPIRE", key, "1"});
    right(Right::evalsha, {"EVALSHA", std::string(40, '0'), "0"});
    right(Right::script_load, {"SCRIPT", "LOAD", "return 1"});
    // With a shebang line, Redis 7 refuses the script if it refuses writes. So this is noticed even
    // if this user may not write the probe's key.
    right(Right::eval, {"EVAL", "#!lua\nreturn 1", "0"});
    right(Right::time, {"TIME"});
    // With a key, because a proxy may need one to choose the server.
    ask({Part::time_in_script}, {"EVAL", "return redis.call('TIME')", "1", key});
    right(Right::client_id, {"CLIENT", "ID"});
    // No client has this ID. Before Redis 7, the ID 0 would match all of them.
    right(Right::client_kill, {"CLIENT", "KILL", "ID", "9223372036854775807"});
    right(Right::client_tracking, {"CLIENT", "TRACKING", "OFF"});
    right(Right::client_caching, {"CLIENT", "CACHING", "YES"});
    std::string line;
    detail::make_line_key(
        line, options_.prefix,
        options_.prefix + (options_.resource.empty() ? "checkup" : options_.resource));
    ask({Part::line}, {"SET", line, "", "NX", "XX"});
    if (!options_.resource.empty()) {
        // Neither command returns the value, which may be private and large. The second one is a
        // syntax error, but users who may not write the key get an error about their rights
        // instead.
        const std::string lock = options_.prefix + options_.resource;
        const std::string counter = options_.prefix + counter_key(lock);
        for (const auto& [part, name] :
             {std::pair(Part::resource, lock), std::pair(Part::counter, counter),
              std::pair(Part::place, options_.prefix + detail::slot_name(options_.resource, 0))}) {
            ask({part}, {"PTTL", name});
            ask({part}, {"SET", name, "", "NX", "XX"});
        }
        const std::string place = options_.prefix + detail::slot_name(options_.resource, 0);
        ask({Part::place_note}, {"SET", options_.prefix + note_key(place, ""), "", "NX", "XX"});
        ask({Part::holder}, {"EVAL", kInspectScript, "1", lock});
    } else {
        const std::string record = options_.prefix + std::string(kRecordPrefix) + ":check";
        ask({Part::record_write}, {"SET", record + options_.tag, "", "NX", "XX"});
    }
}

/// Uses the key as a client does, but writes nothing (rule G10). A server that refuses one of these
/// commands still checks the key in the others.
void RedisCheckup::ask_mark() {
    const std::string key = server_mark_key(options_.prefix, options_.node_id, options_.tag);
    ask({Part::mark}, {"GET", key});
    ask({Part::mark_right}, {"SET", key, "", "NX", "XX"});
    ask({Part::mark_right}, {"EVAL", "return 1", "1", key});
    ask({Part::served}, {"EVALSHA", kProbationSha, "0", key});
}

void RedisCheckup::ask_digests() {
    const std::string key = server_mark_key(options_.prefix, options_.node_id, options_.tag);
    for (const protocol::Memo memo : {protocol::Memo::lost, protocol::Memo::over}) {
        questions_.ask_encoded(memo_digest_command(key, memo_text(memo, facts_.data())));
        open_.push_back({Part::digest});
    }
    questions_.send();
}

/// Whether and when it was promoted. A replica needs the permission after its own promotion.
void RedisCheckup::ask_history() {
    const std::string key = server_mark_key(options_.prefix, options_.node_id, options_.tag);
    for (std::size_t i = 0; i < digests_.size() && !digests_[i].empty(); ++i) {
        questions_.ask_encoded(memo_probe_command(key, digests_[i]));
        open_.push_back({i == 0 ? Part::lost : Part::over});
    }
    if (facts_.has_history()) ask({Part::statistics}, {"INFO", "stats", "commandstats"});
    if (facts_.is_replica() || facts_.count("connected_slaves") > 0)
        ask({Part::replicas}, {"CLIENT", "LIST", "TYPE", "replica"});
}

/// Asks only what is still unknown, because each refusal adds to the server's ACL LOG.
void RedisCheckup::ask_last() {
    if (facts_.user.empty()) ask({Part::user}, {"ACL", "WHOAMI"});
    if (options_.reads_mark) ask_history();
    // This lists a renamed command by its original name. A user without PUBSUB would be refused.
    if (facts_.config_unknown && facts_.sentinels && facts_.field("role") == "slave")
        ask({Part::config_name}, {"COMMAND", "LIST", "FILTERBY", "PATTERN", "config"});
    if (facts_.behind_proxy() && facts_.refused[static_cast<std::size_t>(Right::info)].empty()) {
        for (int i = 0; i < kShardProbes; ++i)
            ask({Part::shard}, {"EVAL", kInfoScript, "0", probe_key_ + std::to_string(i)});
        // A proxy may choose the server by the beginning of the lock's name.
        if (!options_.resource.empty())
            ask({Part::shard}, {"EVAL", kInfoScript, "0", options_.prefix + options_.resource});
    }
    ask({Part::right, Right::subscribe}, {"SUBSCRIBE", "__redis__:invalidate"});
    questions_.send();
}

void RedisCheckup::ask_clock() {
    ask({Part::clock}, {"TIME"});
    questions_.send();
}

void RedisCheckup::ask_scan() {
    questions_.ask_for_keys(
        {"SCAN", cursor_, "MATCH", options_.prefix + options_.scan_pattern, "COUNT", kScanStep});
    open_.push_back({Part::scan});
    questions_.send();
}

namespace {

/// Whether CONFIG SET got as far as looking up the setting. The second text is that of Redis 6.
bool is_unknown_setting(std::string_view error) {
    return error.starts_with("ERR Unknown option") ||
           error.starts_with("ERR Unsupported CONFIG parameter");
}

/// Takes the reply to CLIENT LIST.
Nanos oldest_age_in(std::string_view clients) {
    std::uint32_t oldest = 0;
    for (const std::string_view word : split(clients, ' ')) {
        if (const Cut pair = cut(word, '='); pair.before == "age")
            oldest = std::max(oldest, parse_number<std::uint32_t>(pair.after).value_or(0));
    }
    return std::chrono::seconds(oldest);
}

/// Takes the reply to an INSPECT. Returns true if the key is not a lock.
bool shows_foreign_key(const resp::Value& reply) {
    if (classify(reply.text).what == ServerError::wrongtype) return true;
    const bool has_text = reply.type == resp::Type::array && reply.size > 0 &&
                          reply.elements[0].type == resp::Type::string;
    if (!has_text) return false;
    const std::string_view token = split_value(reply.elements[0].text).token;
    return !Token::parse(token) && token != kReaders.view();
}

}  // namespace

void RedisCheckup::on_answer(std::size_t index, const resp::Value& reply) {
    const Question question = open_[index];
    const bool refused = reply.type == resp::Type::error;
    const std::string words = refused ? cause_of(reply.text).text : std::string();
    if (refused && facts_.user.empty()) take_user(reply.text);
    switch (question.part) {
        case Part::select:
            if (refused) facts_.select_refused = one_line(reply.text);
            break;
        case Part::user:
            if (reply.type == resp::Type::string) facts_.user = reply.text;
            break;
        case Part::shard:
            if (const auto id = run_id_in(reply.text); !id.empty()) facts_.shards.emplace(id);
            break;
        case Part::config_name:
            facts_.config_removed = reply.type == resp::Type::array && reply.size == 0;
            break;
        case Part::no_failover:
            facts_.never_fails_over = reply.is_array_of({resp::Type::string, resp::Type::string}) &&
                                      reply.elements[1].text == "yes";
            break;
        case Part::node_timeout:
            if (reply.is_array_of({resp::Type::string, resp::Type::string}))
                facts_.node_timeout = timeout_in(reply.elements[1].text);
            break;
        case Part::select_in_script:
            facts_.scripts_select = !refused;
            break;
        case Part::time_in_script:
            facts_.scripts_lack_time = reply.text.find(kNotFromScripts) != std::string_view::npos;
            break;
        case Part::config_set:
            // A provider may have the command, but only for a few settings. It hides the others.
            facts_.config_refused = !facts_.appendfsync || !is_unknown_setting(reply.text);
            facts_.config_unknown =
                !facts_.appendfsync && reply.text.starts_with("ERR unknown command");
            break;
        case Part::right:
            take_right(question.right, reply);
            break;
        case Part::resource:
        case Part::counter:
        case Part::place:
            if (denied_by(reply.text) == Denied::key) {
                (question.part == Part::counter ? facts_.counter_refused
                 : question.part == Part::place ? facts_.place_refused
                                                : facts_.resource_refused) = one_line(reply.text);
            }
            break;
        case Part::line:
            if (denied_by(reply.text) == Denied::key) facts_.line_refused = one_line(reply.text);
            break;
        case Part::place_note:
            if (denied_by(reply.text) == Denied::key)
                facts_.place_note_refused = one_line(reply.text);
            break;
        case Part::record_write:
            if (denied_by(reply.text) == Denied::key) facts_.record_refused = one_line(reply.text);
            break;
        case Part::mark:
        case Part::mark_right:
        case Part::served:
        case Part::digest:
        case Part::lost:
        case Part::over:
        case Part::statistics:
        case Part::replicas:
            return take_mark(question.part, reply);
        case Part::holder:
            facts_.resource_foreign = shows_foreign_key(reply);
            break;
        case Part::appendfsync:
        case Part::save:
            if (reply.type == resp::Type::array && reply.size == 2) {
                (question.part == Part::save ? facts_.save : facts_.appendfsync) =
                    one_line(reply.elements[1].text);
            }
            break;
        case Part::min_replicas:
            return take_min_replicas(reply);
        case Part::sentinels:
            if (reply.is_array_of({resp::Type::string, resp::Type::integer}))
                facts_.sentinels = reply.elements[1].integer;
            break;
        case Part::record:
            if (reply.type == resp::Type::string) take_record(reply.text);
            break;
        case Part::clock:
            take_clock(reply);
            break;
        case Part::scan:
            if (refused) facts_.scan_refused = words;
            if (!refused) take_keys(reply);
            break;
        case Part::pttl: {
            const std::string& name = keys_[next_key_++];
            const bool long_lived = reply.integer > options_.scan_max_ttl.count() / 1'000'000;
            if (reply.type == resp::Type::integer && (reply.integer == -1 || long_lived)) {
                facts_.odd_keys.push_back({name, reply.integer});
            }
        }
    }
}

void RedisCheckup::take_user(std::string_view error) {
    constexpr std::string_view kBeforeName = "NOPERM User ";
    if (error.starts_with(kBeforeName))
        facts_.user = cut(error.substr(kBeforeName.size()), ' ').before;
    // A server with these words is too old to log a client in by its certificate.
    if (error.starts_with("NOPERM this user ")) facts_.user = "default";
}

void RedisCheckup::take_min_replicas(const resp::Value& reply) {
    for (std::size_t i = 0; reply.type == resp::Type::array && i + 1 < reply.size; i += 2) {
        const std::string_view name = reply.elements[i].text;
        auto& value = name == "min-replicas-to-write" ? facts_.min_replicas : facts_.max_lag;
        value = number(reply.elements[i + 1].text);
    }
}

void RedisCheckup::take_right(Right right, const resp::Value& reply) {
    if (reply.type != resp::Type::error) {
        if (right != Right::info) return;
        facts_.info = std::string(reply.text);
        facts_.wall =
            facts_.count("server_time_usec").transform(clamped<std::chrono::microseconds>);
        return;
    }
    if (right == Right::getex && is_before_6_2(facts_.field("redis_version"))) return;
    const ErrorMeaning& meaning = classify(reply.text);
    if (is_unavailable(reply.text) ||
        (right == Right::ping && meaning.what == ServerError::other)) {
        if (!std::exchange(facts_.refuses_all, true)) facts_.writes_refused = cause_of(reply.text);
        return;
    }
    if (reply.text.starts_with(kNoLua)) {
        facts_.scripts_refused = cause_of(reply.text);
        return;
    }
    // These cannot fail in any other way, and each server has its own words for a refusal.
    const bool cannot_fail = right == Right::client_tracking || right == Right::script_load ||
                             right == Right::client_id || right == Right::client_kill;
    const bool unknown = cannot_fail && meaning.what == ServerError::other;
    switch (unknown ? ServerError::unknown_command : meaning.what) {
        case ServerError::noperm:
            // The server checks the command before its keys.
            if (denied_by(reply.text) == Denied::key) {
                // This user may have rights only on the counters of its own locks. --resource
                // checks those.
                if (options_.resource.empty()) facts_.counter_refused = one_line(reply.text);
            } else if (denied_by(reply.text) == Denied::channel) {
                facts_.channel_refused = one_line(reply.text);
            } else if (denied_by(reply.text) == Denied::database) {
                // Database 0 needs no SELECT.
                if (facts_.select_refused.empty()) facts_.select_refused = one_line(reply.text);
            } else {
                facts_.refused[static_cast<std::size_t>(right)] = one_line(reply.text);
            }
            break;
        case ServerError::unknown_command:
            facts_.refused[static_cast<std::size_t>(right)] =
                one_line(reply.text.substr(0, reply.text.find(", with args")));
            break;
        case ServerError::masterdown:
        case ServerError::no_space:
        case ServerError::no_replicas:
        case ServerError::readonly:
        case ServerError::moved:
        case ServerError::cluster:
            if (facts_.writes_refused.kind == CauseClass::none) {
                facts_.writes_refused = cause_of(reply.text);
            }
            break;
        default:
            break;
    }
}

void RedisCheckup::take_clock(const resp::Value& reply) {
    // In this order, a pause of the process between the two counts as part of the round trip.
    const Nanos wall = env_.wall_now();
    const Instant now = env_.now();
    const Nanos trip = now - questions_.sent();
    if (facts_.round_trip == Nanos{0} || trip < facts_.round_trip) facts_.round_trip = trip;
    const std::optional<Nanos> shown = shown_time(reply);
    if (!shown) return;
    const ClockSample sample{*shown - (wall - trip / 2), trip / 2, now - trip / 2};
    // The INFO of Redis 6.0 lacks the clock.
    if (!facts_.wall && is_before_6_2(facts_.field("redis_version")))
        facts_.wall = *shown - (sample.at - facts_.asked);
    auto& kept = clock_looks_ <= kLooks ? facts_.first_clock : facts_.last_clock;
    if (!kept || sample.off < kept->off) kept = sample;
}

void RedisCheckup::take_mark(Part part, const resp::Value& reply) {
    const bool is_text = reply.type == resp::Type::string;
    if (part == Part::served) {
        facts_.has_served_probation = is_text;
    } else if (part == Part::digest) {
        digests_.emplace_back(is_text ? reply.text : "");
    } else if (part == Part::lost || part == Part::over) {
        (part == Part::lost ? facts_.has_memo_lost : facts_.has_memo_over) = is_text;
    } else if (part == Part::statistics) {
        facts_.never_replicated = never_replicated(reply.text);
    } else if (part == Part::replicas && is_text) {
        facts_.oldest_replica = oldest_age_in(reply.text);
    } else if (part == Part::replicas) {
        facts_.client_list_refused = one_line(reply.text.substr(0, reply.text.find(", with args")));
    } else if (reply.type == resp::Type::error && denied_by(reply.text) == Denied::key) {
        facts_.mark_refused = one_line(reply.text);
        facts_.mark.reset();
    } else if (part == Part::mark && (is_text || reply.type == resp::Type::nil)) {
        facts_.mark = reply.text;
    }
}

void RedisCheckup::take_record(std::string_view value) {
    ServerInfo server;
    server.run_id = facts_.run_id();
    const Nanos wall = clamped<std::chrono::microseconds>(
        facts_.count("server_time_usec").value_or(in_us(env_.wall_now())));
    facts_.record = parse_record(value, server, wall - facts_.asked.time_since_epoch());
}

void RedisCheckup::take_keys(const resp::Value& reply) {
    if (reply.type != resp::Type::array || reply.size != 2) {
        facts_.scan_refused = odd_scan_text(reply);
        return;
    }
    cursor_ = std::string(reply.elements[0].text);
    facts_.scanned += kKeysAStep;
    keys_.clear();
    next_key_ = 0;
    const resp::Value& found = reply.elements[1];
    for (std::size_t i = 0; i < found.size; ++i) {
        const std::string_view name = found.elements[i].text;
        const std::string_view rest = name.substr(std::min(name.size(), options_.prefix.size()));
        const auto begins = [rest](std::string_view prefix) { return rest.starts_with(prefix); };
        if (begins(kCounterPrefix) || begins(kMarkPrefix) || begins(kRecordPrefix)) continue;
        if (begins(kWriterPrefix)) continue;  // A line may outlast a short max_ttl.
        keys_.emplace_back(name);
    }
    for (const std::string& name : keys_) ask({Part::pttl}, {"PTTL", name});
    if (!keys_.empty()) questions_.send();
}

void RedisCheckup::on_batch_answered() {
    open_.clear();
    if (facts_.refuses_all) return end({});
    if (clock_looks_ < 2 * kLooks) {
        if (clock_looks_++ == kLooks && options_.clock_span > Nanos{0}) {
            env_.arm(second_look_, env_.event_now() + options_.clock_span);
            return;
        }
        ask_clock();
        return;
    }
    const bool scanning = !options_.scan_pattern.empty() && facts_.scan_refused.empty() &&
                          facts_.long_keys.kind == CauseClass::none;
    facts_.scan_complete = scanning && facts_.scanned > 0 && cursor_ == "0";
    if (scanning && !facts_.scan_complete && facts_.scanned < options_.scan_limit) {
        ask_scan();
        return;
    }
    if (facts_.mark && !facts_.own_mark() && !facts_.is_replica() && digests_.empty())
        return ask_digests();
    if (!std::exchange(subscribed_, true)) {
        ask_last();
        return;
    }
    end({});
}

void RedisCheckup::end(const Cause& cause) {
    facts_.failed = cause;
    facts_.wrong_password = questions_.has_wrong_password();
    facts_.unfinished_failover = questions_.met_unfinished_failover();
    env_.disarm(second_look_);
    questions_.stop();
    events_.on_checked();
}

}  // namespace quorumlock::nodes
