// The contract of a lock that readers share. A kind of node that cannot do it says so.
#pragma once

#include <atomic>
#include <thread>

#include <quorumlock/testing/conformance/node.h>
#include <quorumlock/testing/conformance/provider.h>

namespace quorumlock::testing {

/// Readers are 'g' to 'v', writers 'a' to 'f'.
class SharedNodeTest : public NodeTest {
  protected:
    void SetUp() override {
        NodeTest::SetUp();
        if (!IsSkipped() && !node().abilities().shared) GTEST_SKIP() << "it has no shared locks";
    }
    void announce(Nanos time) {
        (void)node().ask({.step = Step::announce, .resource = "r", .ttl = time}, 'a');
    }
};
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(SharedNodeTest);

TEST_P(SharedNodeTest, readers_exclude_a_writer_until_the_last_one_has_left) {
    EXPECT_TRUE(answers(NodeVote::granted, Step::acquire, 'g', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::refused, Step::acquire, 'a', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::acquire, 'h', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::acquire, 'i', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::release, 'g', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::absent, Step::release, 'g', kLongTtl)) << "twice counts once";
    EXPECT_TRUE(answers(NodeVote::granted, Step::release, 'i', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::refused, Step::acquire, 'a', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::extend, 'h', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::release, 'h', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::acquire, 'a', kLongTtl));
}

TEST_P(SharedNodeTest, a_writer_excludes_readers) {
    ASSERT_TRUE(answers(NodeVote::granted, Step::acquire, 'a', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::refused, Step::acquire, 'g', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::refused, Step::repair, 'g', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::refused, Step::extend, 'g', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::refused, Step::release, 'g', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::release, 'a', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::acquire, 'g', kLongTtl));
}

TEST_P(SharedNodeTest, the_lock_lasts_as_long_as_the_last_readers_lease) {
    for (const char last : {'g', 'i'}) {  // The first one, or the newest one.
        SCOPED_TRACE(last);
        for (const char who : {'g', 'h', 'i'}) {
            ASSERT_TRUE(answers(NodeVote::granted, Step::acquire, who, who == last ? 500ms : 50ms));
        }
        std::this_thread::sleep_for(100ms);
        EXPECT_TRUE(answers(NodeVote::refused, Step::acquire, 'a', kLongTtl));
        ASSERT_TRUE(becomes_free('a'));
        EXPECT_TRUE(answers(NodeVote::granted, Step::release, 'a', kLongTtl));
    }
}

TEST_P(SharedNodeTest, an_extension_keeps_the_lock_for_readers) {
    ASSERT_TRUE(answers(NodeVote::granted, Step::acquire, 'g', 300ms));
    ASSERT_TRUE(answers(NodeVote::granted, Step::acquire, 'h', 300ms));
    ASSERT_TRUE(answers(NodeVote::granted, Step::extend, 'g', kLongTtl));
    ASSERT_TRUE(answers(NodeVote::granted, Step::extend, 'g', 10ms));
    std::this_thread::sleep_for(350ms);
    EXPECT_TRUE(answers(NodeVote::refused, Step::acquire, 'a', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::release, 'g', kLongTtl));
    EXPECT_TRUE(becomes_free('a')) << "the other reader has died";
}

TEST_P(SharedNodeTest, new_readers_wait_for_a_writer_that_has_announced_itself) {
    ASSERT_TRUE(answers(NodeVote::granted, Step::acquire, 'g', kLongTtl));
    announce(kLongTtl);
    EXPECT_TRUE(answers(NodeVote::refused, Step::acquire, 'h', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::extend, 'g', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::granted, Step::release, 'g', kLongTtl));
    EXPECT_TRUE(answers(NodeVote::refused, Step::acquire, 'h', kLongTtl)) << "nobody has it yet";
    announce(Nanos{0});
    ASSERT_TRUE(becomes_free('h'));
    announce(300ms);
    EXPECT_TRUE(answers(NodeVote::refused, Step::acquire, 'i', kLongTtl));
    EXPECT_TRUE(becomes_free('i')) << "the writer has died";
}

TEST_P(SharedNodeTest, readers_and_writers_get_growing_numbers) {
    if (cannot().fence) GTEST_SKIP() << "it has none";
    const nodes::Ask acquire{
        .step = Step::acquire, .resource = "r", .ttl = kLongTtl, .fence = true};
    std::int64_t last = node().ask(acquire, 'a').counter;
    EXPECT_TRUE(answers(NodeVote::granted, Step::release, 'a', kLongTtl));
    for (const char who : {'g', 'h', 'i'}) {
        const std::int64_t counter = node().ask(acquire, who).counter;
        EXPECT_GT(counter, last);
        const nodes::Ask raise{.step = Step::raise, .resource = "r", .counter = counter + 10};
        EXPECT_EQ(node().ask(raise, who).vote, NodeVote::granted);
        last = counter + 10;
    }
    const nodes::Ask late{.step = Step::raise, .resource = "r", .counter = last - 1};
    EXPECT_EQ(node().ask(late, 'g').vote, NodeVote::granted) << "another reader was faster";
    for (const char who : {'g', 'h', 'i'}) (void)node().ask(Step::release, who);
    EXPECT_EQ(node().ask(acquire, 'a').counter, last + 1);
}

TEST_P(SharedNodeTest, names_that_are_alike_have_readers_of_their_own) {
    ASSERT_TRUE(answers(NodeVote::granted, Step::acquire, 'g', kLongTtl, "a"));
    ASSERT_TRUE(answers(NodeVote::granted, Step::acquire, 'h', kLongTtl, "a"));
    ASSERT_TRUE(answers(NodeVote::granted, Step::acquire, 'i', kLongTtl, "{a}"));
    ASSERT_TRUE(answers(NodeVote::granted, Step::acquire, 'j', kLongTtl, "{a}"));
    EXPECT_TRUE(answers(NodeVote::absent, Step::release, 'g', kLongTtl, "{a}"));
    EXPECT_TRUE(answers(NodeVote::granted, Step::extend, 'g', kLongTtl, "a"));
    EXPECT_TRUE(answers(NodeVote::granted, Step::release, 'i', kLongTtl, "{a}"));
    EXPECT_TRUE(answers(NodeVote::granted, Step::release, 'j', kLongTtl, "{a}"));
    EXPECT_TRUE(answers(NodeVote::granted, Step::acquire, 'b', kLongTtl, "{a}"));
}

// ---- through a service ----

TEST_P(ProviderTest, readers_share_a_lock_and_a_writer_has_it_alone) {
    const AcquireOptions reads{.ttl = kLongTtl, .shared = true};
    auto first = service().try_acquire("r", reads).get();
    if (!first && first.error().code() == Errc::unsupported) {
        EXPECT_TRUE(says(first.error(), {"shared"}));
        EXPECT_EQ(nodes_holding(service(), "r"), 0) << "refused before anything is sent";
        return;
    }
    ASSERT_TRUE(is_ok(first));
    auto second = rival().try_acquire("r", reads).get();
    ASSERT_TRUE(is_ok(second));
    EXPECT_TRUE(first->held() && second->held());
    EXPECT_TRUE(fails_with(Errc::contended, rival().try_acquire("r").get()));
    EXPECT_TRUE(is_ok(second->extend(kLongTtl).get()));
    EXPECT_TRUE(is_ok(first->release().get()));
    EXPECT_TRUE(fails_with(Errc::contended, rival().try_acquire("r").get()));
    EXPECT_TRUE(is_ok(rival().release("r", second->token()).get()));
    auto writer = service().acquire("r", {.ttl = kLongTtl, .wait = kLongWait}).get();
    ASSERT_TRUE(is_ok(writer));
    EXPECT_TRUE(fails_with(Errc::contended, rival().try_acquire("r", reads).get()));
}

TEST_P(ProviderTest, readers_who_come_and_go_do_not_keep_a_writer_out) {
    const AcquireOptions reads{.ttl = kLongTtl, .wait = kLongWait, .shared = true};
    auto probe = service().try_acquire("r", reads).get();
    if (!probe && probe.error().code() == Errc::unsupported) GTEST_SKIP() << "it cannot";
    LockService& other = rival();
    std::atomic<bool> over = false;
    std::vector<std::thread> readers;
    for (int i = 0; i < 4; ++i) {
        readers.emplace_back([&] {
            while (!over) {
                auto lock = other.acquire("r", reads).get();
                EXPECT_TRUE(is_ok(lock));
                std::this_thread::sleep_for(3ms);
            }
        });
    }
    EXPECT_TRUE(is_ok(probe->release().get()));
    for (int i = 0; i < 3; ++i) {
        auto writer = service().acquire("r", {.ttl = kLongTtl, .wait = kLongWait}).get();
        EXPECT_TRUE(is_ok(writer));
    }
    over = true;
    for (std::thread& reader : readers) reader.join();
}

}  // namespace quorumlock::testing
