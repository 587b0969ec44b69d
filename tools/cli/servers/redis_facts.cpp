#include "tools/cli/servers/redis_facts.h"

#include <algorithm>

#include "lib/base/bounds.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/connecting/kept_mark.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/redis_commands.h"

namespace quorumlock::nodes {

bool seems_behind_proxy(std::string_view no_id, std::string_view info) {
    return (!no_id.empty() && !no_id.starts_with("NOPERM")) ||
           (!info.empty() && info_field(info, "role").empty());
}

std::optional<Nanos> timeout_in(std::string_view setting) {
    const auto ms = parse_number<std::uint32_t>(setting);
    return ms ? std::optional<Nanos>(std::chrono::milliseconds(*ms)) : std::nullopt;
}

bool RedisFacts::behind_proxy() const {
    return seems_behind_proxy(refused[static_cast<std::size_t>(Right::client_id)], info);
}

std::string_view RedisFacts::field(std::string_view key) const { return info_field(info, key); }

std::optional<std::int64_t> RedisFacts::count(std::string_view key) const {
    const std::int64_t value = info_number(info, key, -1);
    return value < 0 ? std::nullopt : std::optional(value);
}

std::optional<std::int64_t> RedisFacts::uptime_s() const {
    const std::int64_t value = uptime_seconds(info);
    return value < 0 ? std::nullopt : std::optional(value);
}

std::string_view RedisFacts::run_id() const { return run_id_in(info); }

/// Reads the lines "slave0:ip=10.0.0.2,port=6379,state=online".
std::vector<ListedReplica> RedisFacts::replicas(bool also_without_port) const {
    constexpr std::int64_t kMaxLines = 1000;
    const std::int64_t lines = std::min(count("connected_slaves").value_or(0), kMaxLines);
    // A provider may hide the lines. But Redis also counts a slot migration, which has no line.
    if (field("slave0").empty() && !count("mem_cluster_slot_migration_output_buffer"))
        return std::vector<ListedReplica>(static_cast<std::size_t>(lines));
    std::vector<ListedReplica> all;
    for (std::int64_t i = 0; i < lines; ++i) {
        const std::string_view line = field("slave" + std::to_string(i));
        ListedReplica replica;
        bool is_replica = !line.empty(), acknowledges = false;
        for (const std::string_view part : split(line, ',')) {
            const Cut pair = cut(part, '=');
            if (pair.before == "ip") replica.host = pair.after;
            if (pair.before == "port")
                replica.port = parse_number<std::uint16_t>(pair.after).value_or(0);
            if (pair.before == "state") replica.online = pair.after == "online";
            if (pair.before == "offset") acknowledges = pair.after != "0";
            // In a full sync, Valkey may list a replica's second connection too.
            if (part == "type=rdb-channel") is_replica = false;
        }
        // A hidden replica has no address. A tool such as redis-cli --rdb acknowledges nothing.
        const bool is_hidden = replica.host.empty() || replica.host == "0.0.0.0";
        if (is_replica && (replica.port != 0 || is_hidden || (also_without_port && acknowledges)))
            all.push_back(std::move(replica));
    }
    return all;
}

std::optional<bool> RedisFacts::saves_data() const {
    if (count("aof_enabled") == 1 || (save && !save->empty())) return true;
    return save && count("aof_enabled") ? std::optional(false) : std::nullopt;
}

std::string RedisFacts::wrong_mode(bool tls) const {
    return nodes::wrong_mode(info, tls, database);
}

bool RedisFacts::too_old() const { return !new_enough(field("redis_version")); }

bool RedisFacts::is_replica() const { return is_replica_now(info); }

bool RedisFacts::has_history() const { return was_replica(info); }

protocol::ServerData RedisFacts::data() const {
    return {std::string(run_id()), std::string(has_history() ? field("master_replid") : "")};
}

std::optional<protocol::ServerMark> RedisFacts::own_mark() const {
    auto stored = protocol::ServerMark::parse(mark.value_or(""));
    return stored && data().is_named_in(stored->server) ? stored : std::nullopt;
}

std::optional<protocol::ServerMark> RedisFacts::expected_mark(Nanos span) const {
    const auto up = uptime_s();
    if (!mark || !wall || !up || run_id().empty() || is_replica()) return std::nullopt;
    // A history that comes from a file is not a promotion (rule G8).
    const bool has_only_restarted =
        never_replicated && count("repl_backlog_first_byte_offset") == count("second_repl_offset");
    const protocol::Sighting seen{
        .server = data(),
        .now = *wall,
        .started = *wall - clamped<std::chrono::seconds>(*up),
        .span = span,
        .was_replica = has_history() && !has_only_restarted,
        .in_cluster = is_cluster_member(info),
        .has_served = has_served_probation,
        .has_lost = has_memo_lost,
        .is_over = has_memo_over,
        .replicas = protocol::Sighting::Replicas{!client_list_refused.empty(), oldest_replica}};
    return protocol::next_mark(protocol::ServerMark::parse(*mark), std::nullopt, seen).mark;
}

std::optional<ServerLoss> RedisFacts::expected_loss(Nanos span) const {
    const auto expected = expected_mark(span);
    if (!expected || !wall) return std::nullopt;
    return loss_in(*expected, asked - std::max(*wall - expected->since, Nanos{0}));
}

std::string counter_of(std::string_view resource) { return counter_key(resource); }
std::string writer_of(std::string_view resource) { return writer_key(resource); }

}  // namespace quorumlock::nodes
