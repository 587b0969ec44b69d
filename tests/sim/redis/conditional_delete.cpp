// DELEX key IFEQ value, and DELIFEQ key value. The table of commands is that of Redis 7.0, which
// has neither.
#include "tests/sim/redis/command.h"
#include "tests/sim/redis/errors_said.h"

namespace quorumlock::sim {

namespace {

void run_delifeq(Call& call) {
    Key* const key = call.keys().find(call.words[1], call.moment());
    const bool equal = key != nullptr && key->value == call.words.back();
    if (equal) call.keys().erase(*key, Gone::deleted, call.moment());
    call.reply.integer(equal ? 1 : 0);
}

void run_delex(Call& call) {
    if (!is_word(call.words[2], "ifeq")) return call.reply.error(said::kSyntax);
    run_delifeq(call);
}

constexpr CommandRow kDelexRow{"delex", 4, kWrite, run_delex};
constexpr CommandRow kDelifeqRow{"delifeq", 3, kWrite, run_delifeq};

}  // namespace

const CommandRow* find_command(const SimRedisState& state, const Words& words) noexcept {
    if (state.conditional_delete == ConditionalDelete::none) return find_command(words);
    const CommandRow& row =
        state.conditional_delete == ConditionalDelete::delex ? kDelexRow : kDelifeqRow;
    return is_word(words.front(), row.name) ? &row : find_command(words);
}

}  // namespace quorumlock::sim
