// Rule N20
#include "lib/nodes/redis/connecting/password_choice.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorumlock::nodes {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

class PasswordChoiceTest : public ::testing::Test {
  protected:
    /// Returns what an attempt sends to a server that refuses everything.
    std::vector<std::string> tries(const std::string& password, const std::string& server = "a") {
        choice.begin(password);
        std::vector<std::string> sent{choice.current()};
        while (choice.take_former(server, formers, now)) sent.push_back(choice.current());
        return sent;
    }

    PasswordChoice choice;
    Fallbacks formers{{"new", "", "old", "old", "older"}};
    Instant now{};
};

TEST_F(PasswordChoiceTest, tries_each_former_password_once_and_returns_to_the_first) {
    EXPECT_THAT(tries("new"), ElementsAre("new", "old", "older"));
    EXPECT_EQ(choice.current(), "new");
    EXPECT_THAT(choice.refused(), ElementsAre());
}

TEST_F(PasswordChoiceTest, knows_what_was_refused_before_a_login) {
    choice.begin("new");
    ASSERT_TRUE(choice.take_former("a", formers, now));
    choice.on_accepted("a");
    EXPECT_EQ(choice.accepted(), "old");
    EXPECT_THAT(choice.refused(), ElementsAre("new"));
    choice.restore();
    EXPECT_EQ(choice.current(), "new") << "for the next address";
}

TEST_F(PasswordChoiceTest, tries_no_former_password_where_the_current_one_has_worked) {
    choice.begin("new");
    choice.on_accepted("a");
    EXPECT_THAT(tries("new", "a"), ElementsAre("new"));
    EXPECT_THAT(tries("new", "b"), ElementsAre("new", "old", "older"));
    EXPECT_THAT(tries("newer", "a"), ElementsAre("newer", "new", "old", "older"));
}

TEST_F(PasswordChoiceTest, pauses_only_for_an_owner_without_a_back_off) {
    tries("new");
    EXPECT_EQ(tries("new").size(), 3u);
}

TEST_F(PasswordChoiceTest, pauses_longer_if_the_former_passwords_are_retired) {
    choice.pause_between_fallbacks();
    for (const Nanos pause : {10s, 60s}) {
        formers.are_retired = pause == 60s;
        EXPECT_EQ(tries("new").size(), 3u);
        now += pause - 1ns;
        EXPECT_THAT(tries("new"), ElementsAre("new"));
        now += 1ns;
    }
    EXPECT_EQ(tries("new").size(), 3u);
}

TEST_F(PasswordChoiceTest, a_pause_concerns_one_server_and_one_password) {
    choice.pause_between_fallbacks();
    for (const char* const server : {"a", "b"}) EXPECT_EQ(tries("new", server).size(), 3u);
    for (const char* const server : {"a", "b"}) EXPECT_EQ(tries("new", server).size(), 1u);
    EXPECT_THAT(tries("newer"), ElementsAre("newer", "new", "old", "older"));
}

TEST_F(PasswordChoiceTest, a_former_password_that_works_causes_no_pause) {
    choice.pause_between_fallbacks();
    for (int i = 0; i < 2; ++i) {
        choice.begin("new");
        ASSERT_TRUE(choice.take_former("a", formers, now));
        choice.on_accepted("a");
    }
}

TEST_F(PasswordChoiceTest, tries_the_other_form_once) {
    const auto given = std::make_shared<GivenPassword>(GivenPassword{"pw", "pw\n"});
    choice.begin("pw", given);
    ASSERT_TRUE(choice.take_other_form());
    EXPECT_EQ(choice.current(), "pw\n");
    EXPECT_EQ(given->in_use, "pw\n");
    EXPECT_FALSE(choice.take_other_form());
}

TEST_F(PasswordChoiceTest, does_not_change_the_form_back_that_another_connection_has_changed) {
    const auto given = std::make_shared<GivenPassword>(GivenPassword{"pw", "pw\n"});
    PasswordChoice other;
    for (PasswordChoice* each : {&choice, &other}) each->begin("pw", given);
    for (PasswordChoice* each : {&choice, &other}) EXPECT_TRUE(each->take_other_form());
    EXPECT_EQ(other.current(), "pw\n");
    EXPECT_EQ(given->in_use, "pw\n");
}

TEST_F(PasswordChoiceTest, has_no_other_form_without_a_line_end) {
    choice.begin("pw", std::make_shared<GivenPassword>(GivenPassword{"pw", ""}));
    EXPECT_FALSE(choice.take_other_form());
}

}  // namespace
}  // namespace quorumlock::nodes
