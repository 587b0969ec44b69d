package quorumlock.shedlock;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import net.javacrumbs.shedlock.core.ClockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import quorumlock.ErrorCode;
import quorumlock.LockException;
import quorumlock.LockHandle;
import quorumlock.LockService;

/** The lock of one run of a task. ShedLock's times may exceed the longest TTL, so a timer covers them in steps. */
final class TaskLock {
    private static final System.Logger LOG = System.getLogger("quorumlock");
    /** Its thread ends when nothing is scheduled, so it keeps no class loader. */
    private static final ScheduledThreadPoolExecutor TIMER = new ScheduledThreadPoolExecutor(0, task -> {
        Thread thread = new Thread(null, task, "quorumlock-shedlock", 0, false);
        thread.setDaemon(true);
        return thread;
    });

    static {
        TIMER.setRemoveOnCancelPolicy(true);
        TIMER.setKeepAliveTime(1, TimeUnit.SECONDS);
    }

    private final LockService locks;
    private final LockHandle lock;
    private final Duration longestTtl;
    private final Consumer<TaskLock> forget;
    private volatile LockConfiguration task;
    private volatile boolean hasEnded;
    private boolean isOver;
    private Future<?> nextStep;

    TaskLock(LockService locks, LockHandle lock, Duration longestTtl, Consumer<TaskLock> forget) {
        this.locks = locks;
        this.lock = lock;
        this.longestTtl = longestTtl;
        this.forget = forget;
    }

    static Duration atMost(Duration limit, Duration time) {
        return time.compareTo(limit) < 0 ? time : limit;
    }

    void begin(LockConfiguration first) {
        lock.lost().whenComplete((nothing, givenUp) -> finish());
        follow(first);
        try {
            lock.beginWork();
        } catch (LockException closed) {
            lock.detach();
            throw closed;
        }
    }

    /** Returns false if the lock is lost. */
    boolean extend(LockConfiguration next) {
        if (!extendBy(next.getLockAtMostFor())) {
            return false;
        }
        follow(next);
        return true;
    }

    /** It does not throw, because that would replace the task's result. */
    void end() {
        hasEnded = true;
        if (left(task.getLockAtLeastUntil()).compareTo(longestTtl) > 0) {
            LOG.log(Level.WARNING, lock.name() + ": lockAtLeastFor is longer than " + longestTtl.toHours()
                    + " h, so it lasts only while this process runs, and for up to that long after it");
        }
        step();
    }

    void keepUntilExpiry() {
        lock.keepUntilExpiry();
    }

    private void follow(LockConfiguration next) {
        task = next;
        stepAfter(next.getLockAtMostFor().compareTo(longestTtl) > 0 ? longestTtl.dividedBy(4) : null);
        lock.keepAtExit(left(next.getLockAtLeastUntil()));
    }

    private void step() {
        Duration left = left(hasEnded ? task.getLockAtLeastUntil() : task.getLockAtMostUntil());
        try {
            if (left.compareTo(longestTtl) > 0) {
                stepAfter(longestTtl.dividedBy(4));
                extendBy(left);
            } else if (hasEnded) {
                leave(left);
            } else if (!left.isNegative()) {
                extendBy(left);
            }
        } catch (LockException | IllegalArgumentException error) {
            LOG.log(Level.WARNING, (hasEnded ? "could not unlock a task: " : "could not keep the lock of a task: ") + error.getMessage());
        }
    }

    private boolean extendBy(Duration time) {
        try {
            return Retries.asLongAs(lock::isHeld, () -> {
                lock.extend(atMost(longestTtl, time));
                return true;
            });
        } catch (LockException error) {
            if (lock.isHeld()) {
                throw error;
            }
            if (!hasEnded) {
                detachIfPossible();
            }
            return false;
        }
    }

    /** The task may still run, and ShedLock will not unlock it. What is left of its keys keeps others out. */
    private void detachIfPossible() {
        try {
            lock.detach();
        } catch (IllegalArgumentException refusedByTheStrictGuard) {
            keepUntilExpiry();
        }
    }

    /** Gives the lock up, and lets the servers keep it for this time. */
    private void leave(Duration delay) {
        try {
            lock.releaseAfter(delay);
            finish();
        } catch (IllegalArgumentException refusedByTheStrictGuard) {
            stepAfter(delay);
        } catch (LockException error) {
            if (error.code() == ErrorCode.UNSUPPORTED) {
                stepAfter(delay); // Dapr cannot change when a lock expires.
            } else if (error.code() != ErrorCode.NO_QUORUM || !awaitServers()) {
                throw error;
            }
        }
    }

    /** The service repeats a release in the background, but the program may exit as soon as its task is unlocked. */
    private boolean awaitServers() {
        try {
            Retries.briefly(() -> locks.inspect(lock.name()));
            return true;
        } catch (LockException stillAway) {
            return false;
        }
    }

    /** Replaces the next step. With null, there is none. */
    private synchronized void stepAfter(Duration delay) {
        if (nextStep != null) {
            nextStep.cancel(false);
        }
        nextStep = delay == null || isOver ? null : TIMER.schedule(this::step, delay.toMillis() + 1, TimeUnit.MILLISECONDS);
    }

    private synchronized void finish() {
        isOver = true;
        stepAfter(null);
        forget.accept(this);
    }

    private static Duration left(Instant end) {
        return Duration.between(ClockProvider.now(), end);
    }
}
