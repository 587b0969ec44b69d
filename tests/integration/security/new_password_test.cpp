// LockService::set_password() with real servers. Rule N20.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>

#include <quorumlock/c.h>

#include "tests/support/fault_proxy.h"
#include "tests/support/redis_server.h"
#include "tests/support/service_fixture.h"

namespace quorumlock::testing {
namespace {

class NewPassword : public ::testing::Test {
  protected:
    void accept_only(const std::string& password) const {
        ASSERT_EQ(server.command({"ACL", "SETUSER", "app", "resetpass", ">" + password}), "OK");
    }
    void expect_to_reconnect() {
        server.command({"CLIENT", "KILL", "USER", "app"});
        EXPECT_TRUE(locks.acquire("next", kPatient).get());
        EXPECT_TRUE(lock.extend(std::chrono::seconds(30)).get());
    }
    /// After a restart, the server grants no new lock, but holders continue.
    void expect_to_extend() {
        EXPECT_TRUE(
            eventually([&] { return lock.extend(std::chrono::seconds(30)).get().has_value(); },
                       std::chrono::seconds(20)));
    }

    static constexpr AcquireOptions kPatient{.wait = std::chrono::seconds(10)};
    RedisServer server{{.config = {"user app on >first ~* &* +@all"}}};
    LockService locks = service_on({"redis://app:first@" + server.label()});
    Lock lock = locks.acquire("r", kPatient).get().value();
};

TEST_F(NewPassword, is_sent_on_the_open_connection_and_on_later_ones) {
    accept_only("second");
    server.command({"CONFIG", "RESETSTAT"});
    EXPECT_TRUE(locks.set_password("second").get());
    const std::string commands = server.command({"INFO", "commandstats"});
    EXPECT_THAT(commands, ::testing::HasSubstr("cmdstat_auth"));
    EXPECT_THAT(commands, ::testing::Not(::testing::HasSubstr("cmdstat_script")));
    expect_to_reconnect();
}

TEST_F(NewPassword, a_refused_one_changes_nothing) {
    accept_only("second");
    auto right = locks.set_password("second");
    const auto wrong = locks.set_password("sesame", server.label()).get();
    EXPECT_TRUE(right.get());
    ASSERT_FALSE(wrong);
    EXPECT_THAT(wrong.error().to_string(), ::testing::HasSubstr("WRONGPASS"));
    EXPECT_THAT(wrong.error().to_string(), ::testing::Not(::testing::HasSubstr("sesame")));
    expect_to_reconnect();
}

TEST_F(NewPassword, a_frozen_server_gets_it_later) {
    accept_only("second");
    server.freeze();
    EXPECT_TRUE(locks.set_password("second").get());
    server.resume();
    expect_to_reconnect();
}

TEST_F(NewPassword, a_server_that_was_down_gets_the_former_one_if_it_refuses_it) {
    server.kill9();
    while (locks.nodes().get().value()[0].ready) std::this_thread::yield();
    EXPECT_TRUE(locks.set_password("wrong").get());
    EXPECT_TRUE(locks.set_password("wrong too").get());
    server.restart();
    expect_to_extend();
}

TEST_F(NewPassword, a_server_that_refuses_both_gets_the_new_one_again) {
    accept_only("second");
    ASSERT_TRUE(locks.set_password("second").get());
    server.kill9();
    while (locks.nodes().get().value()[0].ready) std::this_thread::yield();
    EXPECT_TRUE(locks.set_password("third").get());
    server.restart();  // with the password "first"
    const auto refused = locks.acquire("next", {.wait = std::chrono::seconds(2)}).get();
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().to_string(), ::testing::HasSubstr("WRONGPASS"));
    accept_only("third");
    expect_to_extend();
}

TEST_F(NewPassword, is_judged_although_the_connection_was_dropped_silently) {
    FaultProxy proxy(server.port());
    LockService behind = service_on({"redis://app:first@" + proxy.label()});
    ASSERT_TRUE(behind.acquire("a", kPatient).get());
    const std::size_t connections = proxy.accepted();
    proxy.set(Fault::unresponsive);
    auto wrong = behind.set_password("wrong");
    while (proxy.struck() == 0) std::this_thread::yield();
    proxy.set(Fault::none);  // The AUTH is lost, and no reply will come.
    EXPECT_FALSE(wrong.get());
    EXPECT_GT(proxy.accepted(), connections);
    EXPECT_TRUE(behind.acquire("b", kPatient).get());
}

TEST_F(NewPassword, closing_ends_the_calls_that_wait) {
    server.freeze();
    auto first = locks.set_password("a"), second = locks.set_password("b");
    (void)locks.close().get();
    (void)first.get();
    EXPECT_EQ(second.get().error().code(), Errc::closed);
}

TEST_F(NewPassword, mistakes_are_refused_without_showing_it) {
    EXPECT_FALSE(locks.set_password("").get());
    EXPECT_FALSE(locks.set_password(std::string(20'000, 'x')).get());
    EXPECT_EQ(locks.set_password(server.label(), "sesame").get().error().message(),
              "no node has this name; the nodes are " + server.label());
}

TEST_F(NewPassword, c_takes_null_for_all_nodes_but_not_for_the_password) {
    ql_service* const own =
        ql_open(("redis://app:old@" + server.label()).c_str(), nullptr, nullptr);
    for (const char* password : {"first", static_cast<const char*>(nullptr)}) {
        ql_ticket* const ticket = ql_set_password(own, password, nullptr);
        ql_wait(ticket, -1);
        EXPECT_EQ(ql_result(ticket), password != nullptr ? QL_OK : QL_INVALID_ARGUMENT);
        ql_ticket_free(ticket);
    }
    ql_service_free(own);
}

}  // namespace
}  // namespace quorumlock::testing
