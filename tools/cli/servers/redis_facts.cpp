#include "tools/cli/servers/redis_facts.h"

#include "lib/nodes/redis/cause_advice.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/redis_commands.h"

namespace quorumlock::nodes {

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

std::optional<bool> RedisFacts::saves_data() const {
    if (count("aof_enabled") == 1 || (save && !save->empty())) return true;
    return save && count("aof_enabled") ? std::optional(false) : std::nullopt;
}

std::string RedisFacts::wrong_mode(std::string_view place) const {
    return nodes::wrong_mode(info, place);
}

bool RedisFacts::too_old() const { return !new_enough(field("redis_version")); }

std::pair<std::string, std::string> facts_and_advice(const std::string& cause, Nanos limit) {
    Diagnosis found = diagnosis_of(cause, limit);
    return {std::move(found.facts), std::move(found.advice)};
}

std::string counter_of(std::string_view resource) { return counter_key(resource); }

}  // namespace quorumlock::nodes
