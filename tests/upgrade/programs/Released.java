import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import net.javacrumbs.shedlock.core.LockConfiguration;
import quorumlock.Election;
import quorumlock.ErrorCode;
import quorumlock.LockException;
import quorumlock.LockHandle;
import quorumlock.LockOptions;
import quorumlock.LockService;
import quorumlock.Mutex;
import quorumlock.ServiceOptions;
import quorumlock.shedlock.QuorumLockProvider;
import quorumlock.spring.integration.QuorumLockRegistry;

/** A program for the jars of version 0.7.0. It prints what it sees, and leaves some locks to its exit. */
public final class Released {
    private static final Duration LONG = Duration.ofMinutes(1);

    public static void main(String[] arguments) throws Exception {
        LockService locks = LockService.open("", new ServiceOptions().label("released"));
        handles(locks);
        futures(locks);
        leaders(locks);
        Mutex mutex = new QuorumLockRegistry(locks).obtain("mutex");
        mutex.lock();
        System.out.println("holds " + mutex.tryLock() + " " + mutex.getHoldCount());
        for (int i = 0; i < 2; i++) {
            System.out.println("ran " + locks.once("job", Duration.ofHours(1), lock -> {}).ran());
        }
        try (LockService own = LockService.open(); QuorumLockProvider provider = new QuorumLockProvider(own, "")) {
            own.acquire("bare", LONG);
            provider.lock(task("unlocked", Duration.ZERO)).orElseThrow().unlock();
            provider.lock(task("finished", Duration.ofMinutes(10))).orElseThrow().unlock();
            provider.lock(task("running", Duration.ZERO)).orElseThrow();
        }
        System.out.println("free after close " + locks.inspect("bare").holder().isEmpty());
        locks.acquire("open", LONG, new LockOptions().ttl(Duration.ofHours(1)).renew(false));
    }

    private static LockConfiguration task(String name, Duration atLeast) {
        return new LockConfiguration(Instant.now(), name, Duration.ofHours(1), atLeast);
    }

    private static void handles(LockService locks) throws InterruptedException {
        try (LockHandle all = locks.acquireAll(List.of("a", "b"), LONG, new LockOptions())) {
            System.out.println("taken " + all.names() + " " + locks.tryAcquire("a").isEmpty());
            locks.acquire("b", Duration.ZERO);
        } catch (LockException error) {
            System.out.println("contended " + (error.code() == ErrorCode.CONTENDED));
        }
    }

    /** It gives up waiting, and comes back for the lock. */
    private static void futures(LockService locks) throws Exception {
        LockHandle holder = locks.acquire("a", LONG);
        CompletableFuture<LockHandle> next = locks.acquireAsync("a", LONG);
        try {
            next.get(10, TimeUnit.MILLISECONDS);
        } catch (TimeoutException early) {
            holder.close();
            Thread.sleep(200);
        }
        CompletableFuture<Void> lost = next.get().lost();
        System.out.println("held " + next.get().isHeld());
        next.thenCompose(LockHandle::closeAsync).join();
        System.out.println("given up " + lost.handle((nothing, error) -> lost.isCancelled()).join());
    }

    private static void leaders(LockService locks) throws InterruptedException {
        CompletableFuture<Throwable> failed = new CompletableFuture<>();
        locks.elect("leader", new Election.Listener() {
            @Override
            public void elected(Election election, long term) throws IOException {
                throw new IOException("disk full");
            }

            @Override
            public void failed(Throwable error) {
                failed.complete(error);
            }
        });
        System.out.println("failed " + failed.join().getMessage());
        try (Election election = locks.elect("leader", (same, term) -> {})) {
            System.out.println("leads " + election.awaitLeadership(LONG));
        }
    }
}
