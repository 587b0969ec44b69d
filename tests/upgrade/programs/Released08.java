import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import quorumlock.LockHandle;
import quorumlock.LockService;
import quorumlock.shedlock.QuorumLockProvider;

/** What a program of version 0.8.0 relies on when it closes and exits. */
public class Released08 {
    private static final Duration LONG = Duration.ofMinutes(1);

    public static void main(String[] arguments) throws Exception {
        LockService locks = LockService.open();
        LockHandle bare = locks.acquire("bare", LONG);
        CompletableFuture<LockHandle> began = new CompletableFuture<>();
        CompletableFuture<String> work = new CompletableFuture<>();
        CompletableFuture<String> result = locks.withLockAsync("stage", LONG, lock -> {
            began.complete(lock);
            return work;
        });
        began.join();
        QuorumLockProvider provider = new QuorumLockProvider(locks, "").renewing();
        SimpleLock late = task(provider, "late", Duration.ZERO);
        task(provider, "cut", Duration.ZERO);
        task(provider, "least", Duration.ofMinutes(10));
        locks.close();
        System.out.println("held " + bare.isHeld() + " " + began.join().isHeld());
        work.complete("paid");
        System.out.println(result.join());
        late.unlock();

        LockService hosted = LockService.open();
        LockHandle handle = hosted.acquire("hosted", LONG);
        hosted.acquire("claimed", LONG).keepUntilExpiry();
        hosted.closeForHost();
        System.out.println("held " + handle.isHeld());
    }

    private static SimpleLock task(QuorumLockProvider provider, String name, Duration atLeast) {
        return provider.lock(new LockConfiguration(Instant.now(), name, Duration.ofHours(1), atLeast)).orElseThrow();
    }
}
