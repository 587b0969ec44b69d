// When a connected node reads its server's mark again, and what it writes there. Rules G10 to G12.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <string_view>

#include "lib/nodes/redis/connecting/kept_mark.h"

#include "lib/nodes/redis/connecting/mark_commands.h"

namespace quorumlock::nodes {
namespace {

class KeptMarks : public ::testing::Test {
  protected:
    using s = std::chrono::seconds;
    static constexpr std::string_view kOpen = "a - open 5 granted", kRestart = "a - restart 5";

    KeptMarks() { kept.set_key("mark"); }
    void admit(std::string_view own, std::string_view stored) {
        kept.on_admitted(protocol::ServerMark::parse(own), std::string(stored), now);
    }
    static std::string swap(std::string_view stored, std::string_view wanted) {
        return mark_swap_command("mark", stored, wanted, "-- a  lost");
    }
    std::string exchange(Instant at) { return kept.exchange(/*is_quarantined=*/true, at); }
    std::string exchange() { return exchange(now); }
    KeptMark::News read(std::string_view stored) {
        EXPECT_NE(exchange(), "");
        return kept.on_reply(stored);
    }
    std::string own() const { return kept.own().value().mark.text(); }

    const Instant now{s(1000)};
    KeptMark kept;
};

TEST_F(KeptMarks, a_stored_mark_is_watched_only_in_the_quarantine_that_it_shows) {
    admit(kOpen, kOpen);
    EXPECT_FALSE(kept.is_watched(/*is_quarantined=*/true, now));
    admit(kRestart, kRestart);
    EXPECT_TRUE(kept.is_watched(/*is_quarantined=*/true, now));
    EXPECT_FALSE(kept.is_watched(/*is_quarantined=*/false, now));
}

TEST_F(KeptMarks, a_client_that_went_ahead_watches_until_the_probation_is_over) {
    admit("a - probation 5 granted", "a - probation 5 granted");
    EXPECT_TRUE(kept.is_watched(/*is_quarantined=*/false, now + s(2)));
    EXPECT_FALSE(kept.is_watched(/*is_quarantined=*/false, now + s(3)));
}

TEST_F(KeptMarks, a_refused_mark_is_written_until_the_server_has_it) {
    admit(kRestart, "old - open 1");
    EXPECT_EQ(exchange(), swap("old - open 1", kRestart));
    kept.on_error(/*is_forbidden=*/false);
    EXPECT_TRUE(kept.is_watched(/*is_quarantined=*/false, now));
    EXPECT_FALSE(read(kRestart).repeats);
    EXPECT_FALSE(kept.is_watched(/*is_quarantined=*/false, now));
}

TEST_F(KeptMarks, nothing_is_sent_without_a_mark_beside_an_open_command_or_against_the_acl) {
    EXPECT_EQ(exchange(), "");
    admit(kRestart, kRestart);
    EXPECT_EQ(exchange(), swap(kRestart, kRestart));
    EXPECT_EQ(exchange(), "");
    kept.on_error(/*is_forbidden=*/true);
    EXPECT_EQ(exchange(), "");
    EXPECT_FALSE(kept.is_watched(/*is_quarantined=*/true, now));
}

TEST_F(KeptMarks, a_missing_or_garbled_mark_is_put_back_and_ends_no_quarantine) {
    for (const std::string_view stored : {"", "garbage"}) {
        admit(kRestart, kRestart);
        const KeptMark::News news = read(stored);
        EXPECT_FALSE(news.has_changed);
        EXPECT_TRUE(news.repeats);
        EXPECT_EQ(exchange(), swap(stored, kRestart));
    }
}

TEST_F(KeptMarks, an_end_counts_only_for_the_servers_run_id_and_history) {
    admit("a h failover 5", "a h failover 5");
    for (const std::string_view other : {"b h failover 5 ended=7", "a g failover 5 ended=7"}) {
        EXPECT_FALSE(read(other).has_changed) << other;
        EXPECT_EQ(own(), "a h failover 5");
    }
    EXPECT_TRUE(read("a h failover 5 granted ended=7").has_changed);
    EXPECT_TRUE(loss_in(kept.own()->mark, now).value().is_ruled_out);
}

TEST_F(KeptMarks, the_mark_of_a_successor_is_left_alone) {
    admit(kOpen, kOpen);
    EXPECT_FALSE(read("b - restart 9").repeats);
    EXPECT_EQ(exchange(),
              mark_swap_command("mark", "b - restart 9", "b - restart 9", "-- a  over"));
}

TEST_F(KeptMarks, only_a_change_that_concerns_a_loss_is_news) {
    admit("a - probation 5 granted", "a - probation 5 granted");
    EXPECT_FALSE(read(kOpen).has_changed);
    EXPECT_TRUE(read("a - restart 5 granted lossy").has_changed);
    EXPECT_FALSE(read("a - restart 5 granted lossy").has_changed);
}

TEST_F(KeptMarks, the_first_restored_key_makes_the_mark_lossy) {
    admit(kOpen, kOpen);
    EXPECT_FALSE(kept.note_lost_lock());
    admit(kRestart, kRestart);
    EXPECT_TRUE(kept.note_lost_lock());
    EXPECT_FALSE(kept.note_lost_lock());
    EXPECT_EQ(exchange(), swap(kRestart, "a - restart 5 lossy"));
}

TEST_F(KeptMarks, a_mark_that_never_stays_causes_no_endless_loop) {
    admit(kOpen, kOpen);
    int exchanges = 1;
    while (exchanges < 100 && read("").repeats) ++exchanges;
    EXPECT_EQ(exchanges, 5);
}

TEST_F(KeptMarks, a_new_key_gets_the_mark_whatever_the_former_key_replies) {
    admit(kOpen, kOpen);
    exchange();
    EXPECT_FALSE(kept.set_key("mark"));
    EXPECT_TRUE(kept.set_key("other"));
    kept.on_reply(kOpen);
    EXPECT_TRUE(kept.is_watched(/*is_quarantined=*/false, now));
    EXPECT_EQ(exchange(), mark_swap_command("other", "", kOpen, "-- a  over"));
}

TEST_F(KeptMarks, a_memo_is_one_comment_whatever_the_server_calls_itself) {
    EXPECT_EQ(memo_text(protocol::Memo::over, {"a\nb", "h\r"}), "-- a_b h_ over");
}

TEST_F(KeptMarks, a_mark_is_old_10_s_after_it_was_read) {
    admit(kOpen, kOpen);
    EXPECT_FALSE(kept.is_old(now + s(9)));
    EXPECT_TRUE(kept.is_old(now + s(10)));
    exchange(now + s(10));
    EXPECT_FALSE(kept.is_old(now + s(19)));
}

}  // namespace
}  // namespace quorumlock::nodes
