// ServiceOptions::password_provider with real servers. Rule N22.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include <quorumlock/c.h>

#include "tests/support/fault_proxy.h"
#include "tests/support/free_port.h"
#include "tests/support/redis_server.h"
#include "tests/support/service_fixture.h"

namespace quorumlock::testing {
namespace {

class ProvidedPassword : public ::testing::Test {
  protected:
    LockService open(PasswordProvider provider) {
        ServiceOptions options;
        options.password_provider = std::move(provider);
        options.on_warning = [this](std::string_view text) {
            const std::lock_guard guard(mutex);
            warned += text;
        };
        return service_on({"redis://app@" + server.label() + "?name=cache"}, options);
    }
    std::string warnings() {
        const std::lock_guard guard(mutex);
        return warned;
    }
    std::string token() const { return "token" + std::to_string(issued); }
    void expire_token() {
        ++issued;
        ASSERT_EQ(server.command({"ACL", "SETUSER", "app", "resetpass", ">" + token()}), "OK");
    }
    void disconnect() const { server.command({"CLIENT", "KILL", "USER", "app"}); }

    static constexpr AcquireOptions kPatient{.wait = std::chrono::seconds(10)};
    RedisServer server{{.config = {"user app on >token0 ~* &* +@all"}}};
    std::atomic<int> issued = 0;
    std::atomic<int> calls = 0;
    std::mutex mutex;
    std::string warned;
};

TEST_F(ProvidedPassword, each_connect_has_a_fresh_one) {
    LockService locks = open([this](std::string_view node) {
        EXPECT_EQ(node, "cache");
        return token();
    });
    Lock lock = locks.acquire("r", kPatient).get().value();
    for (int i = 0; i < 3; ++i) {
        expire_token();
        disconnect();
        EXPECT_TRUE(locks.acquire("next", kPatient).get());
    }
    EXPECT_TRUE(lock.extend(std::chrono::seconds(30)).get());
    EXPECT_EQ(server.command({"ACL", "LOG"}).find("auth"), std::string::npos);
}

TEST_F(ProvidedPassword, a_closing_service_gets_one_for_the_release_of_a_block) {
    std::promise<void> has_closed;
    LockService locks = open([&, later = has_closed.get_future().share()](std::string_view) {
        if (++calls > 1) later.wait();
        return token();
    });
    EXPECT_TRUE(locks.with_lock("r", kPatient, [this](Lock&) {
        expire_token();
        disconnect();
    }));
    auto closing = locks.close();
    EXPECT_FALSE(locks.nodes().get());
    has_closed.set_value();
    EXPECT_TRUE(closing.get());
    EXPECT_EQ(server.command({"EXISTS", "r"}), "0");
}

TEST_F(ProvidedPassword, a_destructor_waits_with_the_last_one) {
    FaultProxy proxy(server.port());
    ServiceOptions options;
    options.password_provider = [this](std::string_view) {
        ++calls;
        return token();
    };
    std::optional locks(service_on({"redis://app@" + proxy.label()}, options));
    EXPECT_TRUE(locks->with_lock("r", kPatient, [&](Lock&) {
        proxy.set(Fault::reset);
        EXPECT_TRUE(eventually([&] { return calls > 1; }));
    }));
    const int calls_before = calls;
    const std::jthread restore([&] {
        // Reconnects share a password for 1 s.
        std::this_thread::sleep_for(std::chrono::milliseconds(1500));
        proxy.set(Fault::none);
    });
    locks.reset();
    EXPECT_EQ(calls, calls_before);
    EXPECT_EQ(server.command({"EXISTS", "r"}), "0");
}

TEST_F(ProvidedPassword, the_first_try_waits_for_a_slow_provider) {
    LockService locks = open([this](std::string_view) {
        std::this_thread::sleep_for(std::chrono::milliseconds(2500));
        return token();
    });
    EXPECT_TRUE(locks.try_acquire("r").get());
}

TEST_F(ProvidedPassword, one_that_hangs_stops_neither_a_reconnect_nor_closing) {
    std::promise<void> go_on;
    std::atomic<bool> returned = false;
    {
        LockService locks = open([&, later = go_on.get_future().share()](std::string_view) {
            if (++calls == 1) return token();
            later.wait();
            std::this_thread::sleep_for(std::chrono::milliseconds(100));
            returned = true;
            return token();
        });
        EXPECT_TRUE(locks.acquire("r", kPatient).get());
        disconnect();
        EXPECT_TRUE(locks.acquire("next", {.wait = std::chrono::seconds(8)}).get());
        EXPECT_EQ(calls, 2);
        (void)locks.close().get();
        go_on.set_value();
    }
    EXPECT_TRUE(returned) << "the destructor waits for the call";
}

TEST_F(ProvidedPassword, after_a_failure_or_a_bad_one_the_last_one_is_used) {
    LockService locks = open([this](std::string_view) -> Result<std::string> {
        const int call = ++calls;
        if (call == 2) throw std::runtime_error("sesame");
        if (call == 3) return std::string();
        return call == 4 ? "sesame" : token();
    });
    for (int i = 0; i < 4; ++i) {
        disconnect();
        EXPECT_TRUE(locks.acquire("r", kPatient).get());
    }
    EXPECT_THAT(warnings(), ::testing::HasSubstr("failed for cache: it has thrown an exception"));
    EXPECT_THAT(warnings(), ::testing::HasSubstr("1 .. 16384 bytes"));
    EXPECT_THAT(warnings(), ::testing::Not(::testing::HasSubstr("sesame")));
}

TEST_F(ProvidedPassword, without_a_first_one_the_error_says_why_and_a_waiter_goes_on) {
    std::atomic<bool> works = false;
    LockService locks = open([&](std::string_view) -> Result<std::string> {
        if (works) return token();
        return Error(Errc::timed_out, "the vault is sealed");
    });
    const auto refused = locks.try_acquire("r").get();
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code(), Errc::no_quorum);
    EXPECT_THAT(refused.error().to_string(),
                ::testing::HasSubstr("the password provider has failed: the vault is sealed"));
    works = true;
    EXPECT_TRUE(locks.acquire("r", kPatient).get());
}

TEST_F(ProvidedPassword, a_cluster_is_asked_for_its_map_with_it) {
    const RedisServer member{{.config = {"user app on >token0 ~* &* +@all", "cluster-enabled yes",
                                         "cluster-port " + std::to_string(free_port())}}};
    ASSERT_EQ(member.command({"CLUSTER", "ADDSLOTSRANGE", "0", "16383"}), "OK");
    ServiceOptions options;
    options.password_provider = [this](std::string_view) { return token(); };
    LockService locks = service_on({"redis+cluster://app:unused@" + member.label()}, options);
    EXPECT_TRUE(locks.acquire("r", kPatient).get());
    EXPECT_THAT(member.command({"CLIENT", "LIST"}), ::testing::HasSubstr("user=app"));
}

TEST_F(ProvidedPassword, c_gets_requests_and_may_answer_after_the_service_is_gone) {
    ql_service_options options{};
    options.size = sizeof options;
    options.password_requests = 1;
    const std::string uri = "redis://app:unused@" + server.label() + "?name=cache";
    ql_service* const service = ql_open(uri.c_str(), &options, nullptr);
    ASSERT_NE(service, nullptr);
    const auto result_of = [](ql_ticket* ticket) {
        ql_wait(ticket, -1);
        std::string text = ql_code_name(ql_result(ticket)) + std::string(ql_message(ticket));
        ql_lock_free(ql_take_lock(ticket));
        ql_ticket_free(ticket);
        return text;
    };
    const auto next = [&] {
        EXPECT_EQ(result_of(ql_await_password_request(service)), "ok");
        return ql_next_password_request(service);
    };
    ql_password_request* const first = next();
    EXPECT_STREQ(ql_password_node(first), "cache");
    EXPECT_EQ(ql_next_password_request(service), nullptr);
    ql_fail_password(first, "VaultError");
    EXPECT_THAT(result_of(ql_acquire(service, "r", nullptr)), ::testing::HasSubstr("VaultError"));

    ql_supply_password(next(), "token0");
    ql_acquire_options patient{};
    patient.size = sizeof patient;
    patient.wait = 10'000;
    EXPECT_EQ(result_of(ql_acquire(service, "r", &patient)), "ok");

    disconnect();
    ql_password_request* const late = next();
    ql_ticket* const awaited = ql_await_password_request(service);
    ql_service_free(service);
    EXPECT_THAT(result_of(awaited), ::testing::StartsWith("closed"));
    ql_supply_password(late, nullptr);
}

}  // namespace
}  // namespace quorumlock::testing
