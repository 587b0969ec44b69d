// Two receivers get the same text, in every order of steps. Rules P1 and P2.
//
// A swap may arrive at any time, also after its receiver has given up or reverted it. A receiver
// that gives up in spite of a majority has lost the replies. A slot is an ordinary lock. A reader's
// share differs only in that a node can list several tokens, so a repair needs no free key.
//
// The model leaves out the claim, on which safety must not rest, and the time for which a token is
// valid, which is that of any lease (lease_world.h).
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tests/model/walk.h"

namespace quorumlock::model {
namespace {

struct HandoverRules {
    std::size_t names = 1;
    std::size_t nodes = 3;  ///< For each name.
    bool readers = false;
    bool swaps = true;     ///< If not, receivers share the sender's token.
    bool reverts = true;   ///< If not, a failed receiver deletes its token, as after an acquire.
    bool compares = true;  ///< If not, reverting replaces any token.
};

class HandoverWorld {
  public:
    static constexpr bool kMayStopAnywhere = true;

    explicit HandoverWorld(const HandoverRules& rules) : rules_(rules) {}

    std::span<std::byte> state() noexcept { return std::as_writable_bytes(std::span(&now_, 1)); }
    auto canonical() const {
        State sorted = now_;
        for (auto& keys : sorted.keys) std::sort(keys.begin(), keys.end());
        return sorted;
    }

    std::vector<Move> moves() const {
        std::vector<Move> open;
        for (std::uint8_t who = 0; who < 2; ++who) {
            const auto add = [&](Act act, std::size_t key) {
                open.push_back({who, static_cast<std::uint8_t>(key * kActs + act)});
            };
            const Phase phase = now_.phases[who];
            if (phase == Phase::asks && has_majorities(who)) add(kAdopts, 0);
            if (phase == Phase::asks) add(kGivesUp, 0);
            if (phase == Phase::holds) add(kFinishes, 0);
            for (std::size_t key = 0; key < rules_.names * rules_.nodes; ++key) {
                add(kSwaps, key);
                if (phase == Phase::failed) add(kReverts, key);
                if (phase == Phase::finished) add(kReleases, key);
                if (!has_adopted(phase)) continue;
                add(kRemovesSender, key);
                add(kRepairs, key);
            }
        }
        return open;
    }

    void make(Move move) {
        const auto act = static_cast<Act>(move.choice % kActs);
        const std::size_t place = move.choice / kActs;
        Key& key = now_.keys[place / rules_.nodes][place % rules_.nodes];
        const std::size_t own = rules_.swaps ? move.actor : kSender;
        if (act == kAdopts) now_.phases[move.actor] = Phase::holds;
        if (act == kGivesUp) now_.phases[move.actor] = Phase::failed;
        if (act == kFinishes) now_.phases[move.actor] = Phase::finished;
        if (act == kReleases) key.has[own] = false;
        if (act == kRemovesSender) key.has[kSender] = false;
        if (act == kRepairs && (rules_.readers || key.is_free())) key.has[own] = true;
        if (act == kSwaps && !key.granted[move.actor] && key.has[kSender]) {
            key.has[kSender] = false;
            key.has[own] = key.granted[move.actor] = true;
        }
        if (act == kReverts && (key.has[own] || !rules_.compares)) {
            if (!rules_.compares) key.has = {};
            key.has[own] = false;
            key.has[kSender] = rules_.reverts;
        }
    }

    std::string violation() const {
        const auto adopted = std::ranges::count_if(now_.phases, has_adopted);
        if (adopted > 1) return "the text is adopted twice";
        for (const auto& keys : now_.keys) {
            if (adopted == 0 && std::ranges::any_of(keys, &Key::is_free)) return "a key is lost";
        }
        for (std::size_t who = 0; who < 2 && rules_.swaps; ++who) {
            const auto has_token = [who](const Key& key) { return key.has[who]; };
            if (now_.phases[who] == Phase::holds && !on_majorities(has_token))
                return "the holder has no majority";
        }
        return "";
    }

    static std::string describe(Move move) {
        constexpr std::array<const char*, kActs> kWords{" adopts",
                                                        " gives up",
                                                        " finishes",
                                                        " swaps",
                                                        " reverts",
                                                        " releases",
                                                        " removes the sender from",
                                                        " repairs"};
        const std::size_t act = move.choice % kActs;
        return std::string(move.actor == 0 ? "A" : "B") + kWords[act] +
               (act < kSwaps ? "" : " key " + std::to_string(move.choice / kActs));
    }

  private:
    enum Act : std::uint8_t {
        kAdopts,
        kGivesUp,
        kFinishes,
        kSwaps,
        kReverts,
        kReleases,
        kRemovesSender,
        kRepairs,
        kActs
    };
    enum class Phase : std::uint8_t { asks, failed, holds, finished };
    static constexpr std::size_t kSender = 2;
    struct Key {
        std::array<bool, 3> has{false, false, true};  ///< The receivers' tokens, and the sender's.
        std::array<bool, 2> granted{};

        bool is_free() const { return has == std::array<bool, 3>{}; }
        auto operator<=>(const Key&) const = default;
    };
    struct State {
        std::array<std::array<Key, 3>, 2> keys{};  ///< By name and node.
        std::array<Phase, 2> phases{};
    };

    static bool has_adopted(Phase phase) { return phase >= Phase::holds; }
    template <class F>
    bool on_majorities(F counts) const {
        return std::all_of(now_.keys.begin(), now_.keys.begin() + rules_.names, [&](auto& keys) {
            return static_cast<std::size_t>(std::ranges::count_if(keys, counts)) > rules_.nodes / 2;
        });
    }
    bool has_majorities(std::size_t who) const {
        return on_majorities([who](const Key& key) { return key.granted[who]; });
    }

    const HandoverRules rules_;
    State now_{};
};

TEST(HandoverModel, P1_one_receiver_adopts_a_lock) {
    expect_holds<HandoverWorld>(HandoverRules{}, 472);
}

TEST(HandoverModel, P1_one_receiver_adopts_a_share) {
    expect_holds<HandoverWorld>(HandoverRules{.readers = true}, 566);
}

TEST(HandoverModel, P1_one_receiver_adopts_several_names) {
    expect_holds<HandoverWorld>(HandoverRules{.names = 2, .nodes = 2}, 2020);
}

TEST(HandoverModel, P1_receivers_must_not_share_a_token) {
    HandoverWorld world({.swaps = false});
    EXPECT_EQ(finding(walk(world)), "the text is adopted twice");
}

TEST(HandoverModel, P2_a_failed_receiver_must_not_delete) {
    HandoverWorld world({.reverts = false});
    EXPECT_EQ(finding(walk(world)), "a key is lost");
}

TEST(HandoverModel, P2_a_failed_receiver_reverts_only_its_own_token) {
    HandoverWorld world({.compares = false});
    EXPECT_EQ(finding(walk(world)), "the holder has no majority");
}

}  // namespace
}  // namespace quorumlock::model
