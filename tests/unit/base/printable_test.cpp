// Text from outside that is printed to a terminal, a log or an error.
#include <gtest/gtest.h>

#include <quorumlock/error.h>

#include "lib/base/text.h"

namespace quorumlock {
namespace {

TEST(PrintedTime, is_never_negative) {
    for (const Nanos time : {Nanos(-1), Nanos(-412'000), Nanos(std::chrono::seconds(-2))}) {
        EXPECT_EQ(short_duration(time), "0 ms");
        EXPECT_EQ(rough_duration(time), "0 s");
    }
}

TEST(Printable, text_stays_as_it_is) {
    for (const char* text :
         {"", "plain ~", "\xc2\xa0", "\xc3\xa9", "\xe2\x82\xac", "\xf0\x9f\x94\x92"}) {
        EXPECT_EQ(printable(text), text);
    }
}

TEST(Printable, what_a_terminal_obeys_and_what_is_not_text_becomes_hex) {
    EXPECT_EQ(printable("a\nb\x1b[1m\x7f"), "a\\x0ab\\x1b[1m\\x7f");
    EXPECT_EQ(printable("a\xc2\x9b"
                        "31m"),
              "a\\xc2\\x9b31m");  // C1: the same as ESC [
    EXPECT_EQ(printable("\xe2\x80\xa8|\xe2\x80\xae"), "\\xe2\\x80\\xa8|\\xe2\\x80\\xae");
    EXPECT_EQ(printable("\x9b"
                        "31m\xff\xc3"),
              "\\x9b31m\\xff\\xc3");                          // Not UTF-8.
    EXPECT_EQ(printable("\xed\xa0\x80"), "\\xed\\xa0\\x80");  // A surrogate.
    EXPECT_EQ(printable(std::string("a\0b", 3)), "a\\x00b");
}

TEST(Printable, a_bound_cuts_between_characters) {
    EXPECT_EQ(printable("abc", 3), "abc");
    EXPECT_EQ(printable("abcd", 3), "abc");
    EXPECT_EQ(printable("ab\xc3\xa9", 3), "ab");
    EXPECT_EQ(printable("a\nb", 4), "a");
    EXPECT_EQ(printable("\nbc", 5), "\\x0ab");
}

TEST(Printable, an_error_is_made_of_it) {
    const Error error(Errc::no_quorum,
                      "a\xc2\x9b"
                      "b\n",
                      {{"h\x9b", NodeVote::failed, "said\r\x1b[2J"}}, Nanos{-1});
    EXPECT_EQ(error.message(),
              "a\\xc2\\x9b"
              "b\\x0a");
    EXPECT_EQ(error.to_string(),
              "a\\xc2\\x9b"
              "b\\x0a\n  h\\x9b: failed: said\\x0d\\x1b[2J");
}

}  // namespace
}  // namespace quorumlock
