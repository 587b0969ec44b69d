// Tries every order of the events of a lock's keys on three nodes, beside a model that follows each
// key alone. Rules A6, G5, H3 and H4.
#include "lib/protocol/key_votes.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

namespace quorumlock::protocol {
namespace {

using Standing = KeyVotes::Standing;
constexpr int kNodes = 3;
constexpr NodeSet kAll = NodeSet::first(kNodes);

enum class Proof : std::uint8_t { needless, awaits_key, awaits_round, in_round };

struct Key {
    bool may_exist = true;
    Proof proof = Proof::needless;
    bool set_in_quarantine = false;  ///< Perhaps.
    // Of the open REPAIR.
    std::optional<KeyVotes::Repair> repair{};
    bool is_first = false;
    bool sent_in_quarantine = false;

    Standing standing() const {
        if (set_in_quarantine || sent_in_quarantine) return Standing::obstacle;
        return proof == Proof::needless ? Standing::vote : Standing::unproven;
    }
    void close_repair(NodeVote vote) {
        set_in_quarantine |=
            vote == NodeVote::unknown || (sent_in_quarantine && vote == NodeVote::granted);
        if (is_first) may_exist = vote == NodeVote::granted || vote == NodeVote::unknown;
        repair.reset();
        is_first = sent_in_quarantine = false;
    }
};

struct World {
    KeyVotes votes;
    std::array<Key, kNodes> keys{};
    bool is_new = false;

    void refuse_late(int node) {
        votes.on_late_answer(node, NodeVote::refused);
        if (keys[node].proof == Proof::needless) keys[node] = {.may_exist = false};
    }
    /// Nobody checks which process has sent it, so it changes nothing (rule G9).
    void grant_late(int node) { votes.on_late_answer(node, NodeVote::granted); }
    void repair(int node, bool quarantined) {
        Key& key = keys[node];
        key.repair = votes.begin_repair(node, quarantined);
        key.is_first = is_new && !key.may_exist;
        key.may_exist = true;
        key.sent_in_quarantine = quarantined && !key.set_in_quarantine;
        if (!key.is_first) key.proof = Proof::awaits_key;
    }
    void answer(int node, NodeVote vote) {
        Key& key = keys[node];
        EXPECT_EQ(votes.end_repair(node, key.repair.value_or(KeyVotes::Repair{}), vote),
                  vote == NodeVote::granted && key.is_first && key.standing() == Standing::vote);
        key.close_repair(vote);
    }
    void abandon(int node) {
        votes.abandon_repair(node);
        keys[node].close_repair(NodeVote::unknown);
    }
    void find(int node, bool quarantined) {
        const bool calls = keys[node].proof == Proof::awaits_key && !keys[node].repair;
        EXPECT_EQ(votes.on_present(node, quarantined), calls);
        if (!quarantined && !keys[node].repair) keys[node].set_in_quarantine = false;
        if (calls) keys[node].proof = Proof::awaits_round;
    }
    void accept(int node) {
        votes.accept(node);
        keys[node].proof = Proof::needless;
    }
    void begin_round() {
        votes.begin_round();
        for (Key& key : keys) {
            if (key.proof == Proof::awaits_round) key.proof = Proof::in_round;
        }
    }
    void succeed() {
        NodeSet proven;
        for (int node = 0; node < kNodes; ++node) {
            if (keys[node].proof != Proof::in_round) continue;
            keys[node].proof = Proof::needless;
            if (keys[node].standing() == Standing::vote) proven.add(node);
        }
        EXPECT_EQ(votes.on_success(), proven);
    }
    void age() {
        votes.end_newness();
        is_new = false;
    }
    void downgrade() {
        const NodeSet of_writer = votes.may_hold();
        EXPECT_EQ(votes.on_downgraded(NodeSet::first(2)), of_writer);
        keys = {};
        keys[2].may_exist = is_new = false;
    }

    void check() const {
        bool awaits = false;
        for (int node = 0; node < kNodes; ++node) {
            const Key& key = keys[node];
            EXPECT_EQ(votes.standing(node), key.standing());
            EXPECT_EQ(votes.may_hold().has(node), key.may_exist);
            EXPECT_EQ(votes.repairing().has(node), key.repair.has_value());
            awaits |= key.proof >= Proof::awaits_round;
        }
        EXPECT_EQ(votes.awaits_round(), awaits);
        EXPECT_EQ(votes.is_new(), is_new);
    }
    /// Differs for all states of the model.
    unsigned number() const {
        unsigned all = is_new;
        for (const Key& key : keys) {
            all = 4 * all + static_cast<unsigned>(key.proof);
            for (const bool fact : {key.may_exist, key.set_in_quarantine, key.repair.has_value(),
                                    key.is_first, key.sent_in_quarantine}) {
                all = 2 * all + fact;
            }
        }
        return all;
    }
};

class Search {
  public:
    /// Returns the number of states.
    std::size_t from(const World& start) {
        add(start);
        while (!open_.empty() && !::testing::Test::HasFailure()) {
            now_ = open_.back();
            open_.pop_back();
            for (int node = 0; node < kNodes; ++node) try_events_of(node);
            then(&World::begin_round);
            then(&World::succeed);
            then(&World::age);
            then(&World::downgrade);
        }
        return seen_.size();
    }

  private:
    void try_events_of(int node) {
        for (const bool quarantined : {false, true}) then(&World::find, node, quarantined);
        then(&World::grant_late, node);
        if (now_.keys[node].repair) {
            for (const NodeVote vote :
                 {NodeVote::granted, NodeVote::refused, NodeVote::failed, NodeVote::unknown})
                then(&World::answer, node, vote);
            return then(&World::abandon, node);
        }
        for (const bool quarantined : {false, true}) then(&World::repair, node, quarantined);
        then(&World::refuse_late, node);
        then(&World::accept, node);
    }
    void then(auto event, auto... arguments) {
        World next = now_;
        (next.*event)(arguments...);
        add(next);
    }
    void add(const World& world) {
        std::vector<KeyVotes>& known = seen_[world.number()];
        if (std::find(known.begin(), known.end(), world.votes) != known.end()) return;
        known.push_back(world.votes);
        world.check();
        open_.push_back(world);
    }

    World now_;
    std::vector<World> open_;
    std::unordered_map<unsigned, std::vector<KeyVotes>> seen_;
};

TEST(KeyVotes, follows_the_rules_in_every_order_of_events) {
    World world;
    world.votes.on_asked(kAll);
    world.votes.on_granted(NodeSet::first(2), kAll);
    world.keys[2].set_in_quarantine = true;
    world.is_new = true;
    EXPECT_TRUE(world.votes.take_missing());
    EXPECT_FALSE(world.votes.take_missing());
    EXPECT_GT(Search().from(world), 5'000U);
}

TEST(KeyVotes, only_a_certain_no_spares_a_node_the_release) {
    KeyVotes votes;
    votes.on_asked(NodeSet::first(5));  // Node 0 never answers.
    int node = 0;
    for (const NodeVote vote :
         {NodeVote::granted, NodeVote::unknown, NodeVote::refused, NodeVote::failed})
        votes.on_answer(++node, vote);
    EXPECT_EQ(votes.take_for_release(), kAll);
    EXPECT_TRUE(votes.may_hold().empty());
}

}  // namespace
}  // namespace quorumlock::protocol
