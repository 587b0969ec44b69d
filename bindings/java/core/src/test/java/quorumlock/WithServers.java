package quorumlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** Each test has new servers, and a service over them. */
abstract class WithServers {
    static final Duration LONG = Servers.LONG;

    Servers servers;
    LockService locks;
    ExecutorService threads;

    @BeforeEach
    void start() throws IOException {
        servers = new Servers();
        locks = servers.open();
        threads = Executors.newCachedThreadPool();
    }

    @AfterEach
    void stop() throws IOException {
        threads.shutdownNow();
        locks.closeNow();
        servers.close();
    }

    static void assertFails(ErrorCode code, ThrowingCallable call) {
        assertThatThrownBy(call).isInstanceOfSatisfying(LockException.class, error -> assertThat(error.code()).isEqualTo(code));
    }
}
