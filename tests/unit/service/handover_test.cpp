// Handing a lock on, in virtual time. Sender and receiver share a service here. Rules P1 to P4.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include <quorumlock/handover.h>

#include "lib/base/text.h"
#include "tests/support/distant_stores.h"
#include "tests/support/service_world.h"

namespace quorumlock {
namespace {

using namespace std::chrono_literals;

class Handover : public ::testing::Test {
  protected:
    using Mode = testing::ScriptedNode::Mode;

    std::string sent(const std::string& name, Nanos ttl = 5s) {
        Lock lock = world.try_acquire(name, ttl).value();
        fence = lock.fence();
        std::string text = hand_over(lock).value();
        EXPECT_FALSE(lock.held());
        return text;
    }
    Result<Lock> adopted(const std::string& text, AdoptOptions options = {.ttl = 5s}) {
        return world.after(2s, adopt(locks, text, options));
    }

    /// The nodes answer this many questions, and then lose a reply.
    void lose_replies_after(std::size_t questions) {
        for (auto* node : world.nodes) {
            node->next.assign(questions, Mode::normal);
            node->next.push_back(Mode::apply_and_hang);
        }
    }

    testing::ServiceWorld world{3, {}, true};
    LockService& locks = world.open();
    std::uint64_t fence = 0;
};

TEST_F(Handover, the_receiver_renews_and_releases_the_same_lock) {
    Lock lock = adopted(sent("a, 100%")).value();
    EXPECT_EQ(lock.resource(), "a, 100%");
    EXPECT_GT(fence, 0U);
    EXPECT_EQ(lock.fence(), fence);
    world.env.advance(60s);
    EXPECT_TRUE(lock.held());
    EXPECT_EQ(world.holding("a, 100%"), 3);
    EXPECT_TRUE(world.after(1s, lock.release()));
    EXPECT_EQ(world.holding("a, 100%"), 0);
    lock = Lock();
    world.env.advance(1s);
    EXPECT_EQ(locks.stats().leases, 0U);
}

TEST_F(Handover, the_receiver_notices_a_loss) {
    const Lock lock = adopted(sent("a"), {.ttl = 4s, .renew = false}).value();
    const std::stop_token lost = lock.lost();
    EXPECT_FALSE(lost.stop_requested());
    world.env.advance(2s);
    EXPECT_TRUE(lost.stop_requested());
    EXPECT_FALSE(lock.held());
}

TEST_F(Handover, a_text_that_is_delivered_twice_has_one_receiver) {
    const std::string text = sent("a");
    Lock first = adopted(text).value();
    world.env.advance(60s);
    const Result<Lock> second = adopted(text);
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().code(), Errc::contended);
    EXPECT_TRUE(first.held());
    const Lock third = adopted(hand_over(first).value()).value();
    EXPECT_TRUE(third.held()) << "it can be handed on";
}

TEST_F(Handover, a_lock_that_has_expired_is_not_adopted) {
    const std::string text = sent("a");
    world.env.advance(6s);
    const Lock other = world.try_acquire("a", 30s).value();
    const Result<Lock> late = adopted(text);
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().code(), Errc::lost);
    EXPECT_THAT(late.error().message(), ::testing::HasSubstr("a new string from hand_over()"));
    EXPECT_THAT(late.error().message(),
                ::testing::HasSubstr("TTL must cover the time in the queue"));
    EXPECT_EQ(world.holding("a"), 3);
}

TEST_F(Handover, several_locks_are_adopted_all_or_none) {
    std::vector<Lock> both = world.after(1s, locks.acquire_all({"b", "a"})).value();
    std::string text = hand_over(both).value();
    EXPECT_EQ(adopted(text).error().code(), Errc::invalid_argument);
    both = world.after(1s, adopt_all(locks, text)).value();
    EXPECT_EQ(both.at(0).resource(), "b");
    text = hand_over(both).value();
    EXPECT_TRUE(world.after(1s, locks.release("a", both[1].token())));
    EXPECT_EQ(world.after(1s, adopt_all(locks, text)).error().code(), Errc::lost);
    EXPECT_EQ(world.holding("b"), 0);
}

TEST_F(Handover, a_text_is_not_adopted_again_when_the_claim_is_gone) {
    const std::string text = sent("a", 60s);
    const Lock first = adopted(text, {.ttl = 60s}).value();
    for (auto* node : world.nodes) {
        std::erase_if(node->keys, [](const auto& key) { return key.first != "a"; });
    }
    const Result<Lock> second = adopted(text);
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().code(), Errc::lost);
    EXPECT_EQ(world.nodes[0]->keys["a"].token, first.token());
}

TEST_F(Handover, a_dead_receiver_blocks_only_for_its_own_ttl) {
    Lock lock = adopted(sent("a", 1h), {.ttl = 2s}).value();
    lock.detach();
    world.env.advance(2010ms);
    EXPECT_EQ(world.holding("a"), 0);
}

TEST_F(Handover, a_node_that_missed_the_swap_gets_the_receivers_token) {
    const std::string text = sent("a", 1h);
    world.nodes[2]->next.assign(3, Mode::fail);
    const Lock lock = adopted(text).value();
    EXPECT_EQ(world.nodes[2]->keys["a"].token, lock.token());
}

TEST_F(Handover, a_failed_adoption_gives_back_the_senders_token_and_expiry) {
    const std::string text = sent("a", 1h);
    lose_replies_after(2);  // the claim and the check
    for (auto* node : world.nodes) node->next.push_back(Mode::fail);
    EXPECT_EQ(adopted(text).error().code(), Errc::no_quorum);
    world.env.advance(59min);
    EXPECT_TRUE(adopted(text));
}

TEST_F(Handover, if_one_of_several_names_fails_all_are_given_back) {
    std::vector<Lock> both = world.after(1s, locks.acquire_all({"a", "b"})).value();
    const std::string text = hand_over(both).value();
    lose_replies_after(5);
    EXPECT_THAT(world.after(2s, adopt_all(locks, text)).error().message(),
                ::testing::StartsWith("b: no quorum"));
    EXPECT_TRUE(world.after(2s, adopt_all(locks, text)));
}

TEST_F(Handover, closing_gives_back_what_is_half_adopted) {
    const std::string text = sent("a");
    const std::string token = world.nodes[0]->keys["a"].token;
    lose_replies_after(2);
    auto adopting = adopt(locks, text);
    world.env.advance(1ms);
    EXPECT_NE(world.nodes[0]->keys["a"].token, token);
    EXPECT_TRUE(world.after(1s, locks.close()));
    EXPECT_EQ(adopting.get().error().code(), Errc::closed);
    EXPECT_EQ(world.nodes[0]->keys["a"].token, token);
}

TEST_F(Handover, texts_and_claims_are_those_of_version_0_5) {
    const std::string token(32, 'c');
    for (auto* node : world.nodes) node->keys["a b"] = {token, world.env.now() + 60s};
    const std::string text = "ql1:" + token + ":7:a%20b";
    const std::string name = "a b#quorumlock:adopted:" + to_hex(stable_hash(token), 16);
    Lock claim = world.try_acquire(name, 30s).value();
    const Result<Lock> refused = adopted(text);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code(), Errc::contended);
    claim = Lock();
    Lock lock = adopted(text).value();
    EXPECT_EQ(hand_over(lock).value(), "ql1:" + std::string(lock.token()) + ":7:a%20b");
}

TEST_F(Handover, a_text_survives_files_and_pipes) {
    EXPECT_TRUE(adopted(sent("a") + "\n"));
    EXPECT_TRUE(adopted("\xEF\xBB\xBF" + sent("b") + " \r\n\r\n"));
    EXPECT_TRUE(adopted("\n\"" + sent("c") + "\"\n" + '\0'));
    std::string utf16 = "\xFF\xFE";
    for (const char c : sent("d") + "\r\n") utf16 += {c, '\0'};
    EXPECT_TRUE(adopted(utf16));
}

TEST_F(Handover, the_joined_name_of_several_locks_is_explained) {
    const auto both = world.after(1s, locks.acquire_all({"Doe, Jane", "b"})).value();
    const std::string_view token = both[0].token();
    for (const auto& result : {world.after(1s, locks.extend("Doe, Jane, b", token, 30s)),
                               world.after(1s, locks.release("Doe, Jane, b", token))}) {
        EXPECT_EQ(result.error().code(), Errc::invalid_argument);
        EXPECT_THAT(result.error().message(), ::testing::HasSubstr("tokens"));
    }
    EXPECT_TRUE(world.after(1s, locks.release("Doe, Jane", token)));
    EXPECT_EQ(world.after(1s, locks.extend("Doe, Jane", token, 30s)).error().code(), Errc::lost);
}

TEST(StrictHandover, a_lock_that_is_longer_than_max_ttl_stays_with_its_holder) {
    testing::ServiceWorld world(3, {.restart_guard = RestartGuard::strict});
    world.open();
    Lock lock = world.try_acquire("a", 1h).value();
    EXPECT_THAT(hand_over(lock).error().message(), ::testing::HasSubstr("max_ttl"));
    EXPECT_TRUE(lock.held());
}

TEST(HandoverWithoutSwap, the_claim_outlives_the_token_unless_the_lock_is_handed_on) {
    testing::DistantStores world(3);
    LockService& first = world.open({1ms, 1ms, 1ms});
    LockService& second = world.open({1ms, 1ms, 1ms});
    const auto done = [&](auto operation) {
        world.time.advance(2s);
        return operation.get();
    };
    Lock lock = done(first.acquire("a")).value();
    lock = done(adopt(second, hand_over(lock).value())).value();
    const std::string text = hand_over(lock).value();
    lock = done(adopt(first, text)).value();
    const std::string token(lock.token());
    lock = Lock();
    EXPECT_TRUE(done(first.close()));
    // As if the release had not arrived.
    for (auto& store : world.stores) store.keys["a"] = {token, world.time.now() + 1h};
    world.time.advance(50min);
    EXPECT_FALSE(done(adopt(second, text)));
}

TEST_F(Handover, refuses_other_texts_and_locks_that_are_not_held) {
    const std::string text = sent("a");
    for (const std::string& wrong :
         {std::string(), std::string("ql1:"), text.substr(1), text + ",", text + "%",
          text + "\n" + text, text + "," + text.substr(4), text.substr(0, text.size() - 1)}) {
        EXPECT_EQ(adopted(wrong).error().code(), Errc::invalid_argument) << wrong;
    }
    Lock empty;
    EXPECT_EQ(hand_over(empty).error().code(), Errc::not_held);
}

}  // namespace
}  // namespace quorumlock
