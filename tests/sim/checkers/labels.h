// Draws the labels of locks, and demands rule C7:
//
// - Each value that a server stores with a token has the label of that token's call, or none if the
//   call had none. Only a token that was handed over may return without its label (rule P2).
// - An inspection shows the label of its holder's token.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include <quorumlock/inspection.h>
#include <quorumlock/lock.h>
#include <quorumlock/options.h>

#include "tests/sim/checkers/verdict.h"
#include "tests/sim/world/random.h"

namespace quorumlock::sim {

class Labels {
  public:
    Labels(std::uint64_t seed, Verdict& verdict) : luck_(seed, Luck::labels), verdict_(verdict) {
        is_drawing_ = luck_.chance(1, 2);
    }

    /// Returns no label, or one that no other call has. Half of the runs have none at all.
    LockLabel draw();
    void key_set(std::string_view value);
    /// `label`: that of the call which has returned the lock.
    void granted(const Lock& lock, const LockLabel& label) { expect(lock.token(), label.view()); }
    void handed_over(const Lock& lock) { handed_.emplace(lock.token()); }
    void inspected(const Inspection& seen);

  private:
    void expect(std::string_view token, std::string_view label);

    Random luck_;
    Verdict& verdict_;
    bool is_drawing_ = false;
    int drawn_ = 0;
    std::map<std::string, std::string, std::less<>> by_token_;
    std::set<std::string, std::less<>> handed_;
};

}  // namespace quorumlock::sim
