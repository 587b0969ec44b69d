package quorumlock.shedlock;

import java.time.Duration;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import quorumlock.ErrorCode;
import quorumlock.LockException;

/**
 * Repeats a call after the service has given up, as it does after outageGrace or nodeTimeout, or if it has never reached the servers.
 * ShedLock makes each call only once, so a nightly task would miss a day.
 */
final class Retries {
    private static final Duration PATIENCE = Duration.ofSeconds(10);
    private static final Set<ErrorCode> OUTAGE = EnumSet.of(ErrorCode.NO_QUORUM, ErrorCode.TIMED_OUT, ErrorCode.EXPIRED);

    private Retries() {}

    static <T> T briefly(Supplier<T> call) {
        long start = System.nanoTime();
        return asLongAs(() -> System.nanoTime() - start < PATIENCE.toNanos(), call);
    }

    /** Throws the last error. An interrupt ends the attempts, and stays set. */
    static <T> T asLongAs(BooleanSupplier worthwhile, Supplier<T> call) {
        while (true) {
            try {
                return call.get();
            } catch (LockException error) {
                if (!OUTAGE.contains(error.code()) || !worthwhile.getAsBoolean() || !pause()) {
                    throw error;
                }
            }
        }
    }

    private static boolean pause() {
        try {
            Thread.sleep(ThreadLocalRandom.current().nextInt(50, 150));
            return true;
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
