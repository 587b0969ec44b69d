// The wall clocks of a program and its server jump together, as when a machine resumes. Rule F5.
#include <gmock/gmock.h>

#include "tests/unit/service/redis_service_fixture.h"

namespace quorumlock::testing {
namespace {

class ResumedMachine : public RedisServiceTest {
  protected:
    ResumedMachine() {
        open();
        env.wall_offset += 60s;
    }
    ~ResumedMachine() override { close(); }
    const char* reply_to(const std::string& command) override {
        if (command.find(": ACQUIRE") == command.npos) return ":1\r\n";
        return ++attempts <= refusals ? "-QLCLOCK its clock is 60 s off\r\n" : ":5\r\n";
    }
    Result<Lock> try_once() {
        // The reply takes time, so that it is later than the request.
        env.on_sent = [](FakeConnection&) {};
        auto trying = locks->try_acquire("r");
        env.advance(1ms);
        resume_server();
        env.advance(1s);
        return trying.done() ? trying.get() : Error(Errc::timed_out, "still open");
    }

    int attempts = 0;
    int refusals = 1;
};

TEST_F(ResumedMachine, a_try_starts_again) {
    EXPECT_TRUE(try_once().has_value());
    EXPECT_EQ(attempts, 2);
}

TEST_F(ResumedMachine, a_server_that_refuses_the_new_time_too_is_named) {
    refusals = 100;
    const Result<Lock> lock = try_once();
    ASSERT_FALSE(lock);
    EXPECT_EQ(lock.error().code(), Errc::rejected_by_server);
    EXPECT_THAT(lock.error().to_string(), ::testing::HasSubstr("correct the clock"));
    EXPECT_EQ(attempts, 2);
}

}  // namespace
}  // namespace quorumlock::testing
