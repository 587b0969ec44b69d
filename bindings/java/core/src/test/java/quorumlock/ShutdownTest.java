package quorumlock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ShutdownTest extends WithServers {
    @Test
    void atItsLimitItNamesEachKindOfLockAndTakesNoneAway() throws Exception {
        for (Way way : Way.values()) {
            LockService own = servers.open();
            CompletableFuture<Void> began = new CompletableFuture<>();
            CompletableFuture<Void> mayEnd = new CompletableFuture<>();
            way.start(own, () -> {
                began.complete(null);
                mayEnd.join();
            });
            began.get(1, TimeUnit.MINUTES);
            CompletableFuture<Void> successor = way.successor(locks);
            assertThatThrownBy(() -> own.shutdown(Duration.ZERO)).hasFieldOrPropertyWithValue("code", ErrorCode.TIMED_OUT)
                    .hasMessageContaining(way.name());
            assertFails(ErrorCode.CLOSED, () -> own.tryAcquire("new"));
            own.close();
            assertFails(ErrorCode.TIMED_OUT, () -> own.shutdown(Duration.ofMillis(100)));
            assertThat(successor).as(way.name()).isNotDone();
            mayEnd.complete(null);
            own.shutdown(LONG);
            successor.get(8, TimeUnit.SECONDS);
            own.shutdown(Duration.ZERO);
        }
    }

    @Test
    void aReleaseByTokenEndsItsWait() throws Exception {
        LockHandle lock = locks.acquire("a", LONG, new LockOptions().ttl(Duration.ofMinutes(1)));
        assertFails(ErrorCode.TIMED_OUT, () -> locks.shutdown(Duration.ZERO));
        locks.release(lock.name(), lock.token());
        locks.shutdown(Duration.ofSeconds(10));
        assertThat(lock.isHeld()).isFalse();
    }

    @Test
    void aWrongLimitStopsNothing() throws Exception {
        assertThatIllegalArgumentException().isThrownBy(() -> locks.shutdown(Duration.ofSeconds(-1))).withMessageContaining("timeout");
        assertThatIllegalArgumentException().isThrownBy(() -> locks.shutdown(null)).withMessageContaining("timeout");
        locks.acquire("a", LONG).close();
        locks.shutdown(Duration.ofSeconds(Long.MAX_VALUE));
    }
}
