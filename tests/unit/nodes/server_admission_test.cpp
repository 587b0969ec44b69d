// What a node asks a server between its handshake and its first vote. Rules G10 and G11.
#include "lib/nodes/redis/connecting/server_admission.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <format>
#include <string>
#include <string_view>

#include "lib/base/text.h"
#include "lib/nodes/redis/redis_scripts.h"

namespace quorumlock::nodes {
namespace {

/// The server's clock shows second 1000, and the process "new" has run for 20 s. Each function
/// returns the next step as text.
class Admitting : public ::testing::Test {
  protected:
    using s = std::chrono::seconds;
    using ms = std::chrono::milliseconds;

    Admitting() {
        server.run_id = "new";
        server.role = "master";
        server.client_id = 7;
        server.uptime_s = 20;
        server.replication_id = "h";
    }
    std::string greet(std::string_view mark, std::string_view error = {}) {
        server.mark = mark;
        server.mark_error = error;
        server.wall_us = hides_clock ? 0 : (now.time_since_epoch() + clock_shift).count() / 1000;
        admission.begin(now);
        ServerAdmission::Next next = admission.on_handshake(now);
        if (next.action == ServerAdmission::Next::Action::complete)
            next = admission.on_reply(value(resp::Type::nil, ""), now);  // SELECT in a script
        EXPECT_EQ(next.action, ServerAdmission::Next::Action::confirm);
        return text_of(admission.on_confirmed(now, former_primary));
    }
    std::string reply(std::string_view text, resp::Type type = resp::Type::string) {
        return text_of(admission.on_reply(value(type, text), now));
    }
    std::string refuse(std::string_view error) { return reply(error, resp::Type::error); }
    std::optional<ServerLoss> admit() {
        const std::optional<ServerLoss> loss = admission.candidate(now).identity.loss;
        known.on_admitted();
        admission.on_admitted(now);
        known.on_ready(now);
        return loss;
    }
    /// The node has used the process "old" until 30 s ago.
    void use_predecessor() {
        now -= s(30);
        server.run_id = "old";
        ASSERT_EQ(greet("old - open 5000 granted"), "admit");
        admit();
        known.on_lost(now);
        now += s(30);
        server.run_id = "new";
    }
    void begin_probation() {
        ASSERT_EQ(greet(""), "has it served?");
        ASSERT_EQ(refuse("NOSCRIPT No matching script."), "write new - probation 1000000");
        ASSERT_EQ(reply("new - probation 1000000"), "wait 2000 ms");
    }

    Instant now{s(1000)};
    Nanos clock_shift{0};
    bool hides_clock = false, left_memo_over = false;
    std::string no_memo = "NOSCRIPT No matching script.";
    std::optional<FormerPrimary> former_primary;
    const NodeUri uri{};
    const NodeOptions options{.connect_timeout = s(1),
                              .client_name = "",
                              .guard = RestartGuard::automatic,
                              .mark_key = "mark",
                              .quarantine = s(60)};
    KnownServer known{/*always_doubts=*/false};
    ServerInfo& server = known.info();
    ServerAdmission admission{uri, options, known, [this] { return now.time_since_epoch(); }};

  private:
    static resp::Value value(resp::Type type, std::string_view text) {
        resp::Value made;
        made.type = type;
        made.text = text;
        return made;
    }
    /// The server has no memos.
    std::string text_of(const ServerAdmission::Next& next) {
        using Action = ServerAdmission::Next::Action;
        if (next.command.contains(kDigestScript)) return reply("digest");
        if (next.command.contains("\ndigest\r")) return refuse(no_memo);
        if (next.action == Action::admit) return "admit";
        if (next.action == Action::impossible) return "impossible";
        if (next.action == Action::fail) return "fail: " + next.cause.text;
        if (next.action == Action::wait)
            return std::format("wait {} ms", (next.until - now) / ms(1));
        if (next.command.contains(kProbationSha)) return "has it served?";
        if (next.command.contains("LIST")) return "has it replicas?";
        left_memo_over = next.command.contains("-- new  over");
        const auto lines = split(next.command, '\r');
        return "write " + std::string(lines.at(lines.size() - 2).substr(1));
    }
};

TEST_F(Admitting, a_known_server_is_asked_nothing) {
    EXPECT_EQ(greet("new - open 5000 granted"), "admit");
    EXPECT_FALSE(admit());
    EXPECT_EQ(greet("new - open 5000 granted"), "admit") << "on a later connection";
}

TEST_F(Admitting, the_age_of_a_mark_comes_from_the_servers_clock) {
    clock_shift = s(3600);
    EXPECT_EQ(greet("new - failover 4590000"), "admit");
    const ServerLoss loss = admit().value();
    EXPECT_EQ(loss.at, now - s(10));
    EXPECT_TRUE(loss.in_failover);
    EXPECT_EQ(loss.grants, ServerLoss::Grants::none);
}

TEST_F(Admitting, a_clock_that_jumps_ahead_does_not_shorten_a_quarantine_that_the_node_knows) {
    greet("new - restart 990000");
    admit();
    clock_shift = s(3600);
    EXPECT_EQ(greet("new - restart 990000"), "admit");
    EXPECT_FALSE(admit());
}

TEST_F(Admitting, a_former_client_corrects_even_an_open_mark) {
    use_predecessor();
    EXPECT_EQ(greet("new - open 990000 granted"), "write new - restart 990000 granted lossy");
    EXPECT_EQ(reply("new - restart 990000 granted lossy"), "admit");
    EXPECT_EQ(admit().value().grants, ServerLoss::Grants::some);
}

TEST_F(Admitting, a_late_client_reports_when_it_last_saw_the_predecessor) {
    use_predecessor();
    EXPECT_EQ(greet("new - restart 980000"), "admit");
    EXPECT_EQ(greet("new - restart 960000"), "write new - restart 970000");
}

TEST_F(Admitting, decides_again_if_another_client_was_faster) {
    ASSERT_EQ(greet(""), "has it served?");
    ASSERT_EQ(reply("served"), "write new - open 980000 granted");
    EXPECT_EQ(reply("new - restart 999000 lossy"), "admit");
    EXPECT_EQ(admit().value().at, now - s(1));
}

TEST_F(Admitting, gives_up_if_the_mark_keeps_changing) {
    std::string step = greet("other - open 1");
    for (int i = 0; i < 100 && step.starts_with("write"); ++i) step = reply("other - open 2");
    EXPECT_EQ(step, "fail: other clients keep changing the key mark");
}

TEST_F(Admitting, a_reply_that_the_script_cannot_give_is_impossible) {
    greet("old - open 5000");
    EXPECT_EQ(reply("", resp::Type::integer), "impossible");
}

TEST_F(Admitting, reads_the_mark_again_behind_a_proxy_that_shares_connections) {
    server.may_be_pooled = true;
    EXPECT_EQ(greet("new - open 5000 granted"), "write ");
    EXPECT_EQ(reply("new - restart 990000"), "admit");
    EXPECT_TRUE(admit());
}

TEST_F(Admitting, a_server_that_hides_its_run_id_age_or_clock_gets_no_mark) {
    const ServerInfo whole = server;
    for (int hidden = 0; hidden < 3; ++hidden) {
        server = whole;
        if (hidden == 0) server.run_id.clear();
        if (hidden == 1) server.uptime_s = -1;
        hides_clock = hidden == 2;
        EXPECT_EQ(greet(""), "admit") << hidden;
        EXPECT_FALSE(admission.has_mark());
    }
}

TEST_F(Admitting, a_run_id_with_a_space_still_gives_a_mark) {
    server.run_id = "a b";
    EXPECT_EQ(greet("old - open 5000"), "write a_b - restart 980000");
}

// ---- the date of a promotion ----

TEST_F(Admitting, a_former_replica_is_asked_for_its_replicas_only_if_it_has_some) {
    server.was_replica = server.has_history = true;
    EXPECT_EQ(greet("old - open 5000"), "write new h failover 1000000 former=old");
    server.replicas = 2;
    EXPECT_EQ(greet("old - open 5000"), "has it replicas?");
    EXPECT_EQ(reply("id=3 name= age=12 idle=0\nid=4 name= age=30 idle=0\nid=5 age=x\n"),
              "write new h failover 970000 former=old");
}

TEST_F(Admitting, only_a_lasting_error_hides_the_replicas) {
    server.was_replica = server.has_history = true;
    server.replicas = 1;
    greet("");
    EXPECT_THAT(refuse("BUSY Redis is busy running a script."), ::testing::StartsWith("fail"));
    greet("");
    EXPECT_EQ(refuse("NOPERM this user has no permissions"), "has it served?");
}

TEST_F(Admitting, a_member_whose_former_primary_still_has_slots_has_not_replaced_it) {
    server.was_replica = server.has_history = true;
    former_primary = {.granting_at = now - s(5), .has_slots = true};
    EXPECT_EQ(greet(""), "write new h open 980000 granted");
    former_primary->has_slots = false;
    EXPECT_EQ(greet("new h failover 990000"), "write new h failover 995000");
}

// ---- a mark that cannot be written or read ----

TEST_F(Admitting, a_server_that_has_no_mark_and_refuses_one_gets_no_vote) {
    use_predecessor();
    for (const char* error : {"NOREPLICAS Not enough good replicas to write.", "OOM no memory"}) {
        ASSERT_EQ(greet(""), "write new - restart 1000000 lossy");
        EXPECT_THAT(refuse(error), ::testing::StartsWith("fail")) << error;
    }
}

TEST_F(Admitting, a_full_server_with_an_older_mark_is_admitted_with_its_quarantine) {
    ASSERT_EQ(greet("old - open 5000"), "write new - restart 980000");
    EXPECT_EQ(refuse("OOM no memory"), "admit");
    EXPECT_EQ(admit().value().at, now - s(20));
    EXPECT_FALSE(admission.mark().own().value().is_stored);
}

TEST_F(Admitting, a_client_that_skips_the_probation_of_a_full_server_remembers_its_grants) {
    server.uptime_s = 500;
    ASSERT_EQ(greet("old - open 5000"), "has it served?");
    ASSERT_EQ(refuse("NOSCRIPT No matching script."),
              "write new - probation 1000000 restart=500000");
    EXPECT_EQ(refuse("OOM no memory"), "admit");
    admit();
    EXPECT_TRUE(admission.mark().own().value().mark.granted);
}

TEST_F(Admitting, a_client_that_cannot_use_the_key_judges_alone_and_says_so) {
    for (const char* error : {"NOPERM no permissions to access a key", "WRONGTYPE Operation"}) {
        server.note.clear();
        EXPECT_EQ(greet("", error), "admit");
        EXPECT_FALSE(admission.has_mark());
        EXPECT_THAT(server.note,
                    ::testing::EndsWith("key mark cannot be used: " + std::string(error)));
    }
}

TEST_F(Admitting, a_member_is_admitted_while_the_slot_of_its_mark_moves) {
    EXPECT_EQ(greet("", "ASK 16383 10.0.0.2:6379"), "admit");
    EXPECT_FALSE(admission.has_mark());
    EXPECT_EQ(server.note, "");
}

TEST_F(Admitting, an_error_that_passes_is_not_taken_for_a_missing_mark) {
    for (const char* error : {"LOADING Redis is loading", "CLUSTERDOWN The cluster is down"})
        EXPECT_THAT(greet("", error), ::testing::StartsWith("fail")) << error;
}

TEST_F(Admitting, an_error_that_passes_is_not_taken_for_a_missing_memo) {
    no_memo = "BUSY Redis is busy running a script.";
    EXPECT_THAT(greet(""), ::testing::StartsWith("fail"));
}

TEST_F(Admitting, an_unknown_error_counts_as_a_refusal_only_if_it_repeats) {
    EXPECT_EQ(greet("", "ERR try again"), "write ");
    EXPECT_EQ(reply("new - restart 990000"), "admit");
    EXPECT_TRUE(admission.has_mark());
    std::string step = greet("", "ERR not allowed");
    for (int i = 0; i < 10 && step == "write "; ++i) step = refuse("ERR not allowed");
    EXPECT_EQ(step, "admit");
    EXPECT_FALSE(admission.has_mark());
}

TEST_F(Admitting, a_node_that_has_had_the_mark_goes_on_after_an_error) {
    greet("new - restart 990000");
    admit();
    EXPECT_EQ(greet("", "CLUSTERDOWN The cluster is down"), "admit");
    admit();
    EXPECT_EQ(admission.mark().own().value().mark.text(), "new - restart 990000");
}

// ---- the probation ----

TEST_F(Admitting, a_probation_ends_with_another_handshake_and_is_remembered) {
    begin_probation();
    EXPECT_TRUE(admission.is_on_probation());
    now += s(2);
    EXPECT_EQ(greet("new - probation 1000000"), "write new - open 1000000 granted");
    EXPECT_TRUE(left_memo_over);
    EXPECT_EQ(reply("new - open 1000000 granted"), "admit");
    EXPECT_FALSE(admit());
    EXPECT_FALSE(admission.is_on_probation());
}

TEST_F(Admitting, a_later_client_waits_only_for_the_rest_of_the_probation) {
    EXPECT_EQ(greet("new - probation 998500"), "wait 500 ms");
}

TEST_F(Admitting, a_clock_that_is_set_back_does_not_prolong_the_probation) {
    begin_probation();
    clock_shift = s(-5);
    now += s(2);
    EXPECT_EQ(greet("new - probation 1000000"), "write new - open 1000000 granted");
}

TEST_F(Admitting, a_former_client_turns_the_probation_into_a_quarantine) {
    begin_probation();
    now += s(2);
    EXPECT_EQ(greet("new - restart 1000000 lossy"), "admit");
    EXPECT_EQ(admit().value().at, now - s(2));
}

TEST_F(Admitting, a_client_that_goes_ahead_notes_that_first) {
    begin_probation();
    admission.skip_probation();
    EXPECT_EQ(greet("new - probation 1000000"), "write new - probation 1000000 granted");
    EXPECT_EQ(reply("new - probation 1000000 granted"), "admit");
    admit();
    EXPECT_EQ(greet("new - probation 1000000 granted"), "admit") << "it does not wait later";
}

TEST_F(Admitting, only_the_attempt_that_was_asked_to_goes_ahead) {
    begin_probation();
    admission.skip_probation();
    admission.end_attempt();
    EXPECT_EQ(greet("new - probation 1000000"), "wait 2000 ms");
}

}  // namespace
}  // namespace quorumlock::nodes
