// Removes from two replies what must differ between two servers.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorumlock::sim::truth {

/// The connections of one side by their ids.
using Ids = std::map<std::int64_t, int>;

/// Gives the errors of a later Redis the words of 7.0.
void reword_as_in_7_0(std::string& reply);

/// Whether both replies to `words` are the same, except for what must differ. Replaces that in
/// both.
bool same(const std::vector<std::string>& words, std::string& real, const Ids& real_ids,
          std::string& sim, const Ids& sim_ids);

}  // namespace quorumlock::sim::truth
