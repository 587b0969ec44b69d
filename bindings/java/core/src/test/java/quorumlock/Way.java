package quorumlock;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;

/** Each way to hold a lock that the README teaches. */
public enum Way {
    HANDLE, TRY, EXPIRING, SLOTS, SEVERAL, ADOPTED, FUTURE, STAGE, MUTEX, READER, JOB, LEADER;

    private static final Duration LONG = Duration.ofMinutes(1);
    private static final Executor THREAD = task -> Tickets.daemon("way", task).start();

    /** Works in every way until a file of its name exists. It ignores interrupts, as a query does. */
    public static void workInAll(LockService locks, String directory) throws Exception {
        Program.connected(locks);
        for (Way way : values()) {
            way.start(locks, () -> {
                System.out.println("works " + way);
                while (!Files.exists(Path.of(directory, way.name()))) {
                    Thread.interrupted();
                    LockSupport.parkNanos(20_000_000);
                }
            });
        }
        try (LockHandle first = locks.acquire("probe", LONG)) {
            locks.acquire(first.name(), Duration.ofMinutes(5));
        } catch (LockException refused) {
            System.out.println("the waiter got " + refused.code());
        }
    }

    void start(LockService locks, Runnable work) {
        THREAD.execute(() -> {
            try {
                hold(locks, work);
            } catch (InterruptedException impossible) {
                throw new AssertionError(impossible);
            }
        });
    }

    /** Completes when another holder has got this way's lock. */
    CompletableFuture<Void> successor(LockService locks) {
        if (this == TRY || this == READER) {
            return locks.withLockAsync(name(), LONG, lock -> CompletableFuture.completedFuture(null));
        }
        CompletableFuture<Void> began = new CompletableFuture<>();
        start(locks, () -> began.complete(null));
        return began;
    }

    private void hold(LockService locks, Runnable work) throws InterruptedException {
        String name = name();
        switch (this) {
            case HANDLE -> under(locks.acquire(name, LONG), work);
            case TRY -> under(locks.tryAcquire(name).orElseThrow(), work);
            case EXPIRING -> under(locks.acquire(name, LONG, new LockOptions().ttl(LONG).renew(false)), work);
            case SLOTS -> under(locks.acquire(name, LONG, new LockOptions().slots(2).permits(2)), work);
            case SEVERAL -> under(locks.acquireAll(List.of(name, "second"), LONG, new LockOptions()), work);
            case ADOPTED -> under(locks.adopt(locks.acquire(name, LONG).handOver(), new LockOptions()), work);
            case FUTURE -> locks.acquireAsync(name, LONG).thenAccept(lock -> under(lock, work)).join();
            case STAGE -> locks.withLockAsync(name, LONG, lock -> CompletableFuture.runAsync(work, THREAD)).join();
            case MUTEX -> under(locks.mutex(name), work);
            case READER -> under(locks.readWriteMutex(name).readLock(), work);
            case JOB -> locks.once(name, Duration.ofHours(1), new JobOptions().again(true), lock -> work.run());
            default -> locks.elect(name, (election, term) -> work.run());
        }
    }

    private static void under(LockHandle lock, Runnable work) {
        try (lock) {
            work.run();
        }
    }

    private static void under(Lock mutex, Runnable work) {
        mutex.lock();
        work.run();
        mutex.lock(); // A nested hold is not a new lock.
        mutex.unlock();
        mutex.unlock();
    }
}
