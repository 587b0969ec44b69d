// What each step means for a node's bookkeeping.
#pragma once

#include <quorumlock/node.h>

namespace quorumlock::nodes {

struct StepTraits {
    bool votes = false;     ///< It acts for a token, so a quarantine applies to it (rule G1).
    bool sets_key = false;  ///< It may put its token into the key, so it may need an undo.
    bool reads = false;     ///< It changes nothing.
};

/// The switch has no default, so the compiler demands an entry for each step.
constexpr StepTraits traits_of(Step step) noexcept {
    switch (step) {
        case Step::acquire:
        case Step::repair:
        case Step::swap:
            return {.votes = true, .sets_key = true};
        case Step::raise:
        case Step::extend:
        case Step::release:
            return {.votes = true};
        case Step::inspect:
        case Step::read_mark:
        case Step::survey:
        case Step::read_note:
            return {.reads = true};
        case Step::write_mark:
        case Step::write_note:
        case Step::announce:
        case Step::line:
            break;
    }
    return {};
}

}  // namespace quorumlock::nodes
