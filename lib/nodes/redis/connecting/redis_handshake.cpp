#include "lib/nodes/redis/connecting/redis_handshake.h"

#include <charconv>
#include <format>
#include <iterator>
#include <utility>

#include "lib/base/bounds.h"
#include "lib/base/cause_parts.h"
#include "lib/base/phrases.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

std::string_view info_field(std::string_view info, std::string_view key) {
    for (auto at = info.find(key); at != info.npos; at = info.find(key, at + 1)) {
        const std::string_view rest = info.substr(at + key.size());
        if ((at > 0 && info[at - 1] != '\n') || !rest.starts_with(':')) continue;
        return cut(cut(rest.substr(1), '\n').before, '\r').before;
    }
    return {};
}

std::int64_t info_number(std::string_view info, std::string_view key, std::int64_t otherwise) {
    const auto value = parse_number<std::int64_t>(info_field(info, key)).value_or(-1);
    return value >= 0 ? value : otherwise;
}

std::string_view run_id_in(std::string_view info) {
    const std::string_view id = info_field(info, "run_id");
    return id.find_first_not_of('0') == std::string_view::npos ? std::string_view{} : id;
}

std::int64_t uptime_seconds(std::string_view info) {
    if (info_field(info, "uptime_in_seconds").starts_with('-')) return 0;
    return info_number(info, "uptime_in_seconds", -1);
}

bool was_replica(std::string_view info) {
    return info_field(info, "master_replid2").find_first_not_of('0') != std::string_view::npos;
}

bool never_replicated(std::string_view info) {
    return info_field(info, "total_net_repl_input_bytes") == "0" &&
           info_field(info, "cmdstat_replicaof").empty() &&
           info_field(info, "cmdstat_slaveof").empty() &&
           info_field(info, "cmdstat_cluster|failover").empty();
}

std::optional<std::int64_t> replica_departures(std::string_view info) {
    const auto full = parse_number<std::uint32_t>(info_field(info, "sync_full"));
    const auto partial = parse_number<std::uint32_t>(info_field(info, "sync_partial_ok"));
    if (!full || !partial) return std::nullopt;
    return std::int64_t{*full} + *partial - info_number(info, "connected_slaves", 0);
}

bool is_replica_now(std::string_view info) {
    const std::string_view role = info_field(info, "role");
    return role == "slave" || role == "replica";
}

namespace {

std::string_view mode_in(std::string_view info) {
    const std::string_view mode = info_field(info, "redis_mode");
    return mode.empty() ? info_field(info, "server_mode") : mode;  // Valkey
}

}  // namespace

bool is_cluster_member(std::string_view info) {
    // Since 1.37, Envoy calls any server behind it a cluster. A real member reports its role.
    return mode_in(info) == "cluster" && !info_field(info, "role").empty();
}

std::string wrong_mode(std::string_view info, bool tls, int database) {
    const std::string write = tls ? "write rediss" : "write redis";
    if (is_cluster_member(info)) {
        return "is a member of a cluster, and its members belong in one URI: " + write +
               "+cluster://HOST:PORT,HOST:PORT,HOST:PORT" +
               (database == 0 ? "" : std::format("/{}", database));
    }
    if (mode_in(info) == "sentinel") {
        return "is a Sentinel, and the Sentinels belong in one URI: " + write +
               "+sentinel://HOST:PORT,HOST:PORT,HOST:PORT/NAME with the primary's name, and the "
               "same login and database";
    }
    return {};
}

namespace {

/// Returns nullopt if the version cannot be read.
std::optional<bool> is_at_least(std::string_view version, std::pair<int, int> least) {
    int major = 0, minor = 0;
    const char* const end = version.data() + version.size();
    const auto [dot, bad] = std::from_chars(version.data(), end, major);
    if (bad != std::errc()) return std::nullopt;
    if (dot != end && *dot == '.') std::from_chars(dot + 1, end, minor);
    return std::pair(major, minor) >= least;
}

}  // namespace

bool new_enough(std::string_view version) { return is_at_least(version, {6, 0}).value_or(true); }
bool is_before_6_2(std::string_view version) {
    return !is_at_least(version, {6, 2}).value_or(true);
}

std::int64_t time_in(const resp::Value& reply) {
    if (!reply.is_array_of({resp::Type::string, resp::Type::string})) return 0;
    const std::int64_t whole = parse_number<std::uint32_t>(reply.elements[0].text).value_or(0);
    const auto micros = parse_number<std::uint32_t>(reply.elements[1].text);
    return whole > 0 && micros ? whole * 1'000'000 + *micros : 0;
}

std::string_view hidden_fields(const ServerInfo& server) noexcept {
    if (server.run_id.empty()) return "run_id";
    if (server.uptime_s < 0) return "uptime_in_seconds";
    return server.shows_promotions ? "" : "master_replid2";
}

bool append_auth(std::string& to, const NodeUri& uri, std::string_view password) {
    if (password.empty()) return false;
    if (uri.user.empty()) {
        resp::append_command(to, {"AUTH", password});
    } else {
        resp::append_command(to, {"AUTH", uri.user, password});
    }
    return true;
}

std::string RedisHandshake::begin(const NodeUri& uri, std::string_view password,
                                  const std::string& client_name, std::string_view record_key,
                                  std::string_view mark_key) {
    in_cluster_ = uri.in_cluster;
    tls_ = uri.tls.has_value();
    database_ = uri.database;
    parts_.clear();
    next_ = 0;
    server_ = {};
    server_section_.clear();
    noted_refused_info_ = false;
    cause_ = {};
    std::string out;
    const auto say = [&](Part part, std::initializer_list<std::string_view> words) {
        resp::append_command(out, words);
        parts_.push_back(part);
    };
    if (append_auth(out, uri, password)) parts_.push_back(Part::auth);
    if (uri.database != 0) say(Part::select, {"SELECT", resp::Decimal(uri.database).view()});
    if (!client_name.empty()) say(Part::set_name, {"CLIENT", "SETNAME", client_name});
    say(Part::client_id, {"CLIENT", "ID"});
    say(Part::info_server, {"INFO", "server"});
    if (uri.locates_primary()) {
        say(Part::info_replication, {"INFO"});  // Rule N12. Redis 6.2 takes one section, or all.
    } else {
        say(Part::info_replication, {"INFO", "replication"});
    }
    say(Part::info_memory, {"INFO", "memory"});
    for (const auto script : {kReleaseScript, kExtendScript, kAcquireScript, kRaiseScript}) {
        say(Part::load_script, {"SCRIPT", "LOAD", script});
    }
    if (cluster_ != nullptr && cluster_->known()) say(Part::slots, {"CLUSTER", "SLOTS"});
    if (!record_key.empty()) say(Part::record, {"GET", record_key});
    if (!mark_key.empty()) say(Part::mark, {"GET", mark_key});
    return out;
}

RedisHandshake::Progress RedisHandshake::on_reply(const resp::Value& reply) {
    if (next_ == parts_.size()) {
        fail({CauseClass::broken, "the server sent more replies than it got commands"});
        return Progress::failed;
    }
    const Part part = parts_[next_++];
    if (part >= Part::record) {
        take_key(part, reply);
        return next_ == parts_.size() ? Progress::done : Progress::more;
    }
    const bool good = part == Part::slots               ? take_slots(reply)
                      : reply.type == resp::Type::error ? take_error(part, reply.text)
                                                        : take(part, reply);
    if (!good) return Progress::failed;
    return next_ == parts_.size() ? Progress::done : Progress::more;
}

/// A server can vote without a record. ServerAdmission judges an error for the mark.
void RedisHandshake::take_key(Part part, const resp::Value& reply) {
    const bool read = reply.type == resp::Type::string || reply.type == resp::Type::nil;
    if (part == Part::record) {
        if (read && !server_.run_id.empty()) server_.record = std::string(reply.text);
    } else if (read) {
        server_.mark = reply.text;
    } else {
        server_.mark_error = reply.text.empty() ? "ERR not a string" : reply.text;
    }
}

/// Without its arguments, which may be secret.
std::string RedisHandshake::command_of(Part part) {
    constexpr const char* kCommands[] = {
        "AUTH", "SELECT",      "CLIENT SETNAME", "CLIENT ID", "INFO", "INFO",
        "INFO", "SCRIPT LOAD", "CLUSTER SLOTS",  "GET",       "GET"};
    static_assert(std::size(kCommands) == static_cast<std::size_t>(Part::mark) + 1);
    return kCommands[static_cast<std::size_t>(part)];
}

bool RedisHandshake::take_error(Part part, std::string_view text) {
    const ErrorMeaning& meaning = classify(text);
    const Cause cause = cause_of(text);
    const bool is_info = part == Part::info_server || part == Part::info_replication;
    const bool is_optional =
        part == Part::set_name || part == Part::client_id || part >= Part::info_memory;
    const bool harmless = meaning.forbidden() ? is_info || is_optional
                                              : is_optional && meaning.what == ServerError::other;
    if (!harmless) {
        // A known error names the command itself, or concerns the whole server.
        const bool is_known = meaning.what != ServerError::other;
        return fail(is_known ? cause : with_lead(command_of(part) + " failed: ", cause));
    }
    if (part == Part::load_script) {  // Rule N9
        server_.loads_scripts = false;
    } else if (part == Part::client_id) {  // Rule N6: undos are repeated instead.
        server_.may_be_pooled = meaning.what != ServerError::noperm;  // A server has that ACL.
        add_remark(server_.note,
                   "CLIENT ID is refused, so after a broken connection a lock may be left for up "
                   "to its TTL: " +
                       cause.text);
    } else if (is_info && !std::exchange(noted_refused_info_, true)) {
        add_remark(server_.note,
                   "INFO is refused, so version, role and run_id are not checked, and a restart is "
                   "not noticed (no quarantine): " +
                       cause.text);
    }
    return true;
}

bool RedisHandshake::take(Part part, const resp::Value& reply) {
    if (part == Part::info_memory) {  // A server may hide these, so any reply will do.
        server_.has_maxmemory = info_number(reply.text, "maxmemory", 0) > 0;
        server_.eviction_policy = one_line(info_field(reply.text, "maxmemory_policy"));
        return true;
    }
    const bool expected =
        part == Part::client_id
            ? reply.type == resp::Type::integer && reply.integer > 0
            : reply.type == (part < Part::client_id ? resp::Type::status : resp::Type::string);
    if (!expected) {
        return fail({CauseClass::broken,
                     "in the handshake, " + command_of(part) + " got a reply of the wrong type"});
    }
    if (part == Part::client_id) server_.client_id = reply.integer;
    if (part == Part::info_server) return take_server(reply.text);
    return part != Part::info_replication || take_replication(reply.text);
}

/// Rule N15
bool RedisHandshake::take_slots(const resp::Value& reply) {
    server_.map = ClusterIds(reply);
    server_.has_known_owners = cluster_->knows_all_owners(server_.map);
    if (!cluster_->is_foreign(reply)) return true;
    if (reply.type == resp::Type::error) return fail(cause_of(reply.text));
    return fail({CauseClass::unreachable, "a server outside the cluster has this address now"});
}

bool RedisHandshake::take_server(std::string_view info) {
    const std::string_view redis = info_field(info, "redis_version");
    const std::string_view valkey = info_field(info, "valkey_version");
    server_.run_id = one_line(run_id_in(info));
    server_.version = one_line(redis);
    server_.uptime_s = uptime_seconds(info);
    server_.wall_us = info_number(info, "server_time_usec", 0);
    server_.before_6_2 = is_before_6_2(redis);
    server_.deletes_if_equal =
        is_at_least(redis, {8, 4}).value_or(false) || is_at_least(valkey, {9, 0}).value_or(false);
    if (!valkey.empty()) server_.version += " (valkey " + one_line(valkey) + ")";
    server_section_ = info;
    if (!has_right_mode(info)) return false;
    if (new_enough(redis)) return true;
    if (const auto kvrocks = info_field(info, "kvrocks_version"); !kvrocks.empty()) {
        return fail(advised(CauseClass::rejected,
                            std::format("Kvrocks {} is not supported", one_line(kvrocks)),
                            "keep your locks on Redis or Valkey"));
    }
    return fail({CauseClass::rejected, "version " + server_.version +
                                           " is too old (6.0 or newer is needed: upgrade the "
                                           "server)"});
}

bool RedisHandshake::take_replication(std::string_view info) {
    if (!has_right_mode(server_section_ + "\n" + std::string(info))) return false;
    server_.role = one_line(info_field(info, "role"));
    if (server_.role.empty()) server_.may_be_pooled = true;
    server_.replication_id = one_line(info_field(info, "master_replid"));
    server_.former_replication_id = one_line(info_field(info, "master_replid2"));
    server_.was_replica = server_.has_history = was_replica(info);
    const std::int64_t history_end = info_number(info, "second_repl_offset", 0);
    if (history_end > 0) {
        server_.backlog_start =
            info_number(info, "repl_backlog_first_byte_offset", 0) - history_end;
    }
    server_.shows_promotions =
        !server_.replication_id.empty() && !info_field(info, "master_replid2").empty();
    server_.replicas = info_number(info, "connected_slaves", 0);
    server_.departures = replica_departures(info);
    if (!is_replica_now(info)) return true;
    server_.role = "replica";
    return fail(CauseParts{.kind = CauseClass::not_primary,
                           .what = std::format("is a replica of {}:{}; replicas never vote",
                                               one_line(info_field(info, "master_host")),
                                               one_line(info_field(info, "master_port"))),
                           .advice = std::format("name the primary; {}", phrase::kStableHosts),
                           .is_replica = true}
                    .cause());
}

bool RedisHandshake::has_right_mode(std::string_view info) {
    server_.in_cluster = is_cluster_member(info);
    const std::string wrong = wrong_mode(info, tls_, database_);
    return wrong.empty() || in_cluster_ || fail({CauseClass::not_primary, wrong});
}

bool RedisHandshake::fail(Cause cause) {
    cause_ = std::move(cause);
    return false;
}

/// A promoted replica has older bytes in its backlog, until writes push them out. From then on,
/// only a client that has seen the restart trusts the statistics.
bool FormerServer::may_have_only_restarted(const ServerInfo& server, Instant now) const {
    if (!server.has_history || server.backlog_start < 0 || was_replica_here(server)) return false;
    if (server.run_id == run_id_ && server.replication_id != replication_id_) return false;
    if (server.backlog_start == 0) return true;
    return comparable(server) && server.run_id != run_id_ && server.uptime_s >= 0 &&
           now - clamped<std::chrono::seconds>(server.uptime_s) >= until_ - std::chrono::seconds(1);
}

ServerIdentity FormerServer::compare(const ServerInfo& server, std::optional<Instant> promoted_at,
                                     bool promotions_are_dated, Instant now) const {
    ServerIdentity identity{.run_id = server.run_id};
    identity.hidden = hidden_fields(server);
    identity.eviction_policy = server.eviction_policy;
    if (server.uptime_s >= 0) {
        identity.started = now - clamped<std::chrono::seconds>(server.uptime_s);
    }
    const bool other = comparable(server) && run_id_ != server.run_id;
    // If this server was already running while the former one was, the address has moved. The
    // uptime may be a second too long, because it is a difference of whole seconds. For a former
    // replica this second is not granted, because it may have keys of the server that it replaces.
    const auto rounding = std::chrono::seconds(server.was_replica ? 0 : 1);
    identity.restarted = other && identity.started >= until_ - rounding;
    const bool has_new_history =
        comparable(server) && replication_id_ != server.replication_id && server.was_replica;
    identity.replaced = other ? !identity.restarted : was_replica_here(server) || has_new_history;
    identity.again = comparable(server) && !other && !identity.replaced;
    if (promoted_at && !identity.again) {
        identity.replaced = true;
        identity.replaced_at = *promoted_at;
    } else if (identity.replaced && !was_replica_here(server) && !server.has_history &&
               !promotions_are_dated) {
        // The server was never a replica, so it has no former primary that could still grant
        // locks.
        identity.replaced_at = now - kCutOffPrimaryGrants;
    }
    return identity;
}

void FormerServer::admit(const ServerInfo& server) {
    if (was_replica_here(server)) replica_run_id_.clear();
    if (!server.run_id.empty()) run_id_ = server.run_id;
    if (!server.replication_id.empty()) replication_id_ = server.replication_id;
}

}  // namespace quorumlock::nodes
