#include "tools/cli/servers/refused_key.h"

#include <algorithm>

#include "lib/base/cause_parts.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::cli {

bool has_refused_key(const Error& error) {
    return std::ranges::any_of(error.nodes(), [](const NodeReport& report) {
        return nodes::denied_by(reply_in(report.parts)) == nodes::Denied::key;
    });
}

bool is_refused_by_acl(std::string_view reply) {
    return nodes::denied_by(reply) != nodes::Denied::nothing;
}

bool is_refused_database(std::string_view reply) {
    return nodes::denied_by(reply) == nodes::Denied::database;
}

}  // namespace quorumlock::cli
