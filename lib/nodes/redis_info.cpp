#include "lib/nodes/redis_info.h"

#include "lib/base/text.h"
#include "lib/nodes/redis_errors.h"

namespace quorumlock::nodes {

std::string_view info_field(std::string_view info, std::string_view key) {
    for (Cut line = cut(info, '\n');; line = cut(line.after, '\n')) {
        const Cut field = cut(line.before, ':');
        if (field.found && field.before == key) return cut(field.after, '\r').before;
        if (!line.found) return {};
    }
}

std::int64_t info_number(std::string_view info, std::string_view key, std::int64_t otherwise) {
    const auto value = parse_number<std::int64_t>(info_field(info, key)).value_or(-1);
    return value >= 0 ? value : otherwise;
}

std::int64_t uptime_seconds(std::string_view info) {
    if (info_field(info, "uptime_in_seconds").starts_with('-')) return 0;
    return info_number(info, "uptime_in_seconds", -1);
}

bool was_replica(std::string_view info) {
    return info_field(info, "master_replid2").find_first_not_of('0') != std::string_view::npos;
}

std::string replica_now(std::string_view info) {
    const std::string_view role = info_field(info, "role");
    if (role != "slave" && role != "replica") return {};
    return "is a replica of " + one_line(info_field(info, "master_host")) + ":" +
           one_line(info_field(info, "master_port")) + "; replicas never vote (name the primary)";
}

std::string wrong_mode(std::string_view info, std::string_view place) {
    std::string_view mode = info_field(info, "redis_mode");
    if (mode.empty()) mode = info_field(info, "server_mode");  // Valkey
    const std::string at(place);
    if (mode == "cluster") return "is a member of a cluster: write redis+cluster://" + at;
    if (mode == "sentinel") {
        return "is a Sentinel: write redis+sentinel://" + at + "/NAME, with the primary's name";
    }
    return {};
}

bool new_enough(std::string_view version) {
    int major = 0, minor = 0;
    const char* const end = version.data() + version.size();
    const auto [dot, bad] = std::from_chars(version.data(), end, major);
    if (bad != std::errc()) return true;
    if (dot != end && *dot == '.') std::from_chars(dot + 1, end, minor);
    return major > 6 || (major == 6 && minor >= 2);
}

}  // namespace quorumlock::nodes
