// Servers that may not send notifications. Waiters ask again in time, and there is a single notice.
#include <memory>
#include <string>
#include <vector>

#include "tests/integration/support/notices.h"
#include "tests/integration/waiting/wait_support.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

class WaitRefusedTest : public WaitFixture, public ::testing::WithParamInterface<const char*> {
  protected:
    /// The URIs for a user who may do everything except this.
    std::vector<std::string> restricted_uris() {
        std::vector<std::string> all;
        for (const auto& one : servers_) {
            EXPECT_EQ(one->command({"ACL", "SETUSER", "locker", "on", ">pw", "~*", "&*", "+@all",
                                    GetParam()}),
                      "OK");
            all.push_back("redis://locker:pw@" + one->label());
        }
        return all;
    }
};

}  // namespace

TEST_P(WaitRefusedTest, waiters_ask_again_and_the_user_is_warned_once_for_each_server) {
    const auto notices = std::make_shared<Notices>();
    ServiceOptions options;
    options.observer = notices;
    const std::vector<std::string> restricted = restricted_uris();
    LockService waiters = service_on(restricted, options);
    for (int round = 0; round < 3; ++round) {
        LockService holders = service_on(uris());
        auto held = holders.acquire("r", {.ttl = kLongTtl}).get();
        ASSERT_TRUE(is_ok(held));
        auto waiter = waiters.acquire("r", waiting()).as_future();
        const std::vector<long> before = of_each([this](int i) { return scripts(i); });
        // The waiter keeps asking.
        ASSERT_TRUE(eventually([&] {
            long asked = 0;
            for (int i = 0; i < kNodes; ++i) {
                asked += scripts(i) - before[static_cast<std::size_t>(i)];
            }
            return asked >= 10;
        }));
        EXPECT_TRUE(is_ok(held->release().get()));
        expect_granted(waiter, 20s);
    }
    const std::string line = " refuses notifications, so waiters poll it";
    ASSERT_TRUE(eventually([&] { return notices->with(line).size() >= kNodes; }));
    for (const auto& one : servers_) {
        const auto about_it = notices->with(one->label() + line);
        ASSERT_EQ(about_it.size(), 1U) << one->label();
        EXPECT_NE(about_it[0].find("NOPERM"), std::string::npos) << about_it[0];
        EXPECT_NE(info_of(waiters, one->label()).cause.find("waiters poll it"), std::string::npos);
    }
}

INSTANTIATE_TEST_SUITE_P(Rights, WaitRefusedTest,
                         ::testing::Values("-subscribe", "-client|tracking", "-client|id"),
                         [](const auto& tested) {
                             std::string name(tested.param + 1);
                             for (char& c : name) c = c == '|' ? '_' : c;
                             return name;
                         });

}  // namespace quorumlock::testing
