#include "lib/protocol/proven_holder.h"

#include <gtest/gtest.h>

#include <string_view>

namespace quorumlock::protocol {
namespace {

/// Each letter is the party for which that node has refused. '.': the node was not heard.
Tally round_of(std::string_view nodes) {
    const int count = static_cast<int>(nodes.size());
    Tally tally{count, Votes::begin(count)};
    for (std::size_t i = 0; i < nodes.size(); ++i) {
        if (nodes[i] == '.') continue;
        tally.votes.move(static_cast<int>(i), NodeVote::refused);
        tally.parties[i] = static_cast<Party>(nodes[i]);
    }
    return tally;
}

TEST(ProvenHolder, stays_beside_a_leftover_key) {
    ProvenHolder holder;
    holder.on_round(round_of(".aa"));
    holder.on_round(round_of("xa."));
    EXPECT_EQ(holder.party(), Party{'a'});
}

TEST(ProvenHolder, is_forgotten_when_another_party_has_taken_one_of_its_nodes) {
    ProvenHolder holder;
    holder.on_round(round_of("aa."));
    holder.on_round(round_of("ba."));
    EXPECT_EQ(holder.party(), kUnnamedParty);
}

}  // namespace
}  // namespace quorumlock::protocol
