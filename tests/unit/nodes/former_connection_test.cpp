// When a lost connection is killed, and what the reply to CLIENT KILL means.
#include "lib/nodes/redis/connecting/former_connection.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

namespace quorumlock::nodes {
namespace {

TEST(FormerConnections, one_is_killed_only_on_its_own_process) {
    const std::optional<Former> sends_kill;
    const struct {
        const char* name;
        std::int64_t client_id;
        const char* old_run_id;
        const char* new_run_id;
        bool behind_proxy;
        std::optional<Former> if_needed, otherwise;
    } rows[] = {
        {"same process", 7, "a", "a", false, sends_kill, Former::killed},
        {"same process behind a proxy", 7, "a", "a", true, sends_kill, Former::killed},
        {"restart", 7, "a", "b", false, Former::replaced, Former::replaced},
        {"restart behind a proxy", 7, "a", "b", true, Former::unsure, Former::killed},
        {"unknown new process", 7, "a", "", false, Former::unsure, Former::killed},
        {"unknown old process", 7, "", "a", false, Former::unsure, Former::killed},
        {"no id", 0, "a", "a", true, Former::unsure, Former::killed},
        {"no id, and a restart", 0, "a", "b", false, Former::unsure, Former::killed},
    };
    for (const auto& row : rows) {
        for (const bool needed : {false, true}) {
            FormerConnection former;
            former.on_lost(row.client_id, row.old_run_id);
            EXPECT_EQ(former.settle(row.new_run_id, row.behind_proxy, needed),
                      needed ? row.if_needed : row.otherwise)
                << row.name << ", kill needed: " << needed;
        }
    }
}

TEST(FormerConnections, a_refused_kill_warns_and_a_failed_one_is_repeated) {
    const std::optional<Former> attempt_fails;
    const struct {
        resp::Type type;
        const char* text;
        std::optional<Former> fate;
    } rows[] = {
        {resp::Type::integer, "", Former::killed},
        {resp::Type::status, "OK", Former::killed},
        {resp::Type::error, "ERR No such client", Former::killed},
        {resp::Type::error, "NOPERM", Former::unsure},
        {resp::Type::error, "ERR unknown command", Former::unsure},
        {resp::Type::error, "ERR on no list", Former::unsure},
        {resp::Type::error, "BUSY", attempt_fails},
        {resp::Type::error, "NOAUTH", attempt_fails},
        {resp::Type::string, "impossible", attempt_fails},
    };
    for (const auto& row : rows) {
        SCOPED_TRACE(row.text);
        FormerConnection former;
        former.on_lost(7, "a");
        ASSERT_FALSE(former.settle("a", /*behind_proxy=*/false, /*kill_former=*/true));
        EXPECT_EQ(former.on_kill_reply({.type = row.type, .text = row.text}), row.fate);
        if (row.fate) former.forget();
        EXPECT_EQ(former.remark().empty(), row.fate != Former::unsure);

        // The next attempt kills the same connection, unless this one became ready.
        if (row.fate) former.on_lost(8, "a");
        EXPECT_FALSE(former.settle("a", /*behind_proxy=*/false, /*kill_former=*/true));
        EXPECT_EQ(former.to_kill(), row.fate ? 8 : 7);
        EXPECT_EQ(former.on_kill_reply({.type = resp::Type::integer}), Former::killed);
        EXPECT_EQ(former.remark(), "");
    }
}

}  // namespace
}  // namespace quorumlock::nodes
