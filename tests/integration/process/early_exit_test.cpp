// A program may end while its service is open. It may end in any way, and OpenSSL may have been
// used first by the library or by the program.
#include <chrono>
#include <string>
#include <thread>

#include "tests/integration/support/tls_fixture.h"
#include "tests/support/otlp_receiver.h"
#include "tests/support/process.h"

namespace quorumlock::testing {

class EarlyExitTest : public TlsServers {
  protected:
    static void ends_well(const std::string& uri, const char* count = "10") {
        for (const char* first : {"library", "host"}) {
            ends_well(count, "opened", first, uri);
            ends_well("10", "held", first, uri);
            ends_well("10", "another", first, uri);
        }
    }

    static void ends_well(const char* count, const char* how, const char* first,
                          const std::string& uri) {
        // The thread sanitizer would sleep for a second at each exit. And what OpenSSL has
        // allocated for a connection cannot be freed once its own exit handler has run.
        // A program that uses a service while it is destroyed has a data race.
        const std::string races = how == std::string("acquiring") ? ":report_bugs=0" : "";
        Process program({QUORUMLOCK_EARLY_EXIT, count, how, first, uri},
                        {.environment = {{"TSAN_OPTIONS", "atexit_sleep_ms=0" + races},
                                         {"ASAN_OPTIONS", "detect_leaks=0"}}});
        const auto end = program.wait(std::chrono::seconds(100));
        ASSERT_TRUE(end) << how << " " << first;
        EXPECT_EQ(end->text(), "exit code 0") << how << " " << first << ": " << program.err();
    }

    /// The server returns `outage` after the end of main.
    void leaves_no_lock(const char* how, const char* first,
                        Nanos outage = std::chrono::milliseconds(500)) {
        start(1);
        RedisServer& server = *servers_[0];
        Process program({QUORUMLOCK_EARLY_EXIT, "1", how, first, uris()[0]},
                        {.environment = {{"ASAN_OPTIONS", "detect_leaks=0"}}});
        ASSERT_TRUE(program.wait_for_out("held")) << program.err();
        ASSERT_EQ(server.command({"CONFIG", "SET", "tls-port", "0"}), "OK");
        server.command({"CLIENT", "KILL", "TYPE", "normal"});
        ASSERT_TRUE(program.wait_for_out("ended")) << program.err();
        std::this_thread::sleep_for(outage);
        ASSERT_EQ(server.command({"CONFIG", "SET", "tls-port", std::to_string(server.tls_port())}),
                  "OK");
        EXPECT_EQ(program.wait()->text(), "exit code 0") << program.err();
        EXPECT_EQ(server.command({"EXISTS", "r"}), "0");
    }
};

TEST_F(EarlyExitTest, over_memory) { ends_well("memory:"); }

TEST_F(EarlyExitTest, while_a_thread_still_uses_a_static_service) {
    // Without protection, one exit in a hundred crashes.
    ends_well("300", "acquiring", "library", "memory:");
}

TEST_F(EarlyExitTest, over_redis) { ends_well(RedisServer().uri()); }

TEST_F(EarlyExitTest, over_tls) {
    start(1);
    // Without protection, one exit in ten crashes, because it has to happen during a handshake.
    ends_well(uris()[0], "50");
    // If the library used OpenSSL first, the lock is released at the exit.
    servers_[0]->command({"FLUSHALL"});
    Process program({QUORUMLOCK_EARLY_EXIT, "1", "held", "library", uris()[0]});
    EXPECT_EQ(program.wait()->text(), "exit code 0");
    EXPECT_EQ(servers_[0]->command({"EXISTS", "r"}), "0");
    EXPECT_EQ(servers_[0]->command({"EXISTS", "quorumlock:fence:{r}"}), "1") << "it was held";
}

TEST_F(EarlyExitTest, the_release_of_a_block_still_has_openssl_and_calls_no_logger) {
    leaves_no_lock("block", "host");
}

TEST_F(EarlyExitTest, with_a_drain_timeout) { leaves_no_lock("limited", "host"); }

TEST_F(EarlyExitTest, while_atexit_blocks) { leaves_no_lock("locked", "library"); }

TEST_F(EarlyExitTest, after_a_lock_was_dropped_in_a_disconnect) {
    leaves_no_lock("dropped", "host", std::chrono::milliseconds(1500));
}

TEST_F(EarlyExitTest, while_the_resolver_hangs) {
    Process program({QUORUMLOCK_EARLY_EXIT, "1", "held", "library", "redis://hangs.example"});
    EXPECT_EQ(program.wait()->text(), "exit code 0") << program.err();
}

TEST_F(EarlyExitTest, over_dapr) {
    const OtlpReceiver sidecar({"dapr"});
    ends_well("dapr://127.0.0.1:" + std::to_string(sidecar.port()) + "/store");
}

}  // namespace quorumlock::testing
