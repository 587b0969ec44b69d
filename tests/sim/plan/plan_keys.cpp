// Draws what changes the keys' names and values, and the command that deletes them.
#include <array>
#include <string>

#include "tests/sim/plan/plan.h"

namespace quorumlock::sim {

void draw_keys(Plan& plan) {
    Random random(plan.seed, Luck::options, 1);
    if (random.chance(1, 3)) plan.prefix = "app:";
    const bool has_labels = random.chance(1, 3);
    int number = 0;
    for (ProcessPlan& process : plan.processes) {
        process.options.prefix = plan.prefix;
        if (has_labels && random.chance(3, 4)) {
            process.options.label = "worker " + std::to_string(number);
        }
        ++number;
    }
    if (random.chance(1, 2)) return;
    constexpr std::array kCommands{ConditionalDelete::none, ConditionalDelete::delex,
                                   ConditionalDelete::delex, ConditionalDelete::delifeq};
    for (NodePlan& node : plan.nodes) node.conditional_delete = random.pick(kCommands);
}

}  // namespace quorumlock::sim
