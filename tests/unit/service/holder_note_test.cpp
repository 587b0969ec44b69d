#include "lib/service/errors.h"

#include <gtest/gtest.h>

namespace quorumlock::detail {
namespace {

using namespace std::chrono_literals;

TEST(HolderNote, is_read_as_it_was_written) {
    const std::string note = holder_note(1'766'120'000'900ms, "host7, pid 4711 (report)");
    EXPECT_EQ(note, "1766120000 host7, pid 4711 (report)");
    const auto holder = read_holder_note(note, 1'766'120'012s);
    ASSERT_TRUE(holder);
    EXPECT_EQ(text_of(*holder), "host7, pid 4711 (report), for 12 s so far");
}

TEST(HolderNote, of_a_clock_that_is_ahead_says_no_negative_time) {
    EXPECT_EQ(read_holder_note("100 me", 99s)->held_for, 0s);
    EXPECT_EQ(read_holder_note("-9223372036854775808 me", 0s)->who, "me");
}

TEST(HolderNote, from_somebody_else_is_none_and_nothing_reaches_the_terminal) {
    for (const char* note : {"", "7", "7 ", "seven me", " 7 me", "99999999999999999999 me"}) {
        EXPECT_FALSE(read_holder_note(note, 0s)) << note;
    }
    EXPECT_EQ(read_holder_note("7 a\x1b[2J\nb", 8s)->who, "a\\x1b[2J\\x0ab");
}

TEST(HolderNote, zeros_show_its_kind_and_change_nothing_else) {
    for (const auto& [note, kind] : {std::pair{"7 me", HolderKind::worker},
                                     {"07 me", HolderKind::leader},
                                     {"007 me", HolderKind::kept}}) {
        const auto holder = read_holder_note(note, 9s);
        ASSERT_TRUE(holder);
        EXPECT_EQ(holder->kind, kind);
        EXPECT_EQ(holder->who, "me");
        EXPECT_EQ(holder->held_for, 2s);
    }
}

}  // namespace
}  // namespace quorumlock::detail
