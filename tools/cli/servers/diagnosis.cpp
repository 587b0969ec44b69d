#include "tools/cli/servers/diagnosis.h"

#include "lib/nodes/redis/cause_advice.h"

namespace quorumlock::cli {

std::pair<std::string, std::string> facts_and_advice(const Cause& cause, Nanos limit) {
    nodes::Diagnosis found = nodes::diagnosis_of(cause, limit);
    return {std::move(found.facts), std::move(found.advice)};
}

}  // namespace quorumlock::cli
