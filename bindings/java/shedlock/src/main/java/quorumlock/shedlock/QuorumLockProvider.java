package quorumlock.shedlock;

import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import quorumlock.LockException;
import quorumlock.LockHandle;
import quorumlock.LockOptions;
import quorumlock.LockService;

/**
 * Makes ShedLock, and so {@code @SchedulerLock}, use quorumlock. A lock expires after {@code lockAtMostFor}, unless you choose
 * {@link #renewing()}. Each call outlasts a short outage. If too few servers reply for 10 s, the task does not run, and ShedLock passes
 * the {@link LockException} on. Closing the service does not affect the lock of a running task.
 */
public final class QuorumLockProvider implements ExtensibleLockProvider, AutoCloseable {
    /** What ShedLock's own Redis providers put before a name by default. */
    public static final String DEFAULT_PREFIX = "job-lock:default:";

    private final LockService locks;
    private final String prefix;
    private final boolean renews;
    private final Duration longestTtl;
    private final Set<TaskLock> held = ConcurrentHashMap.newKeySet();

    /** Uses the same keys as ShedLock's Redis providers. You still close the service yourself. */
    public QuorumLockProvider(LockService locks) {
        this(locks, DEFAULT_PREFIX);
    }

    /** Puts {@code prefix} before each name. For ShedLock's environment "prod", pass "job-lock:prod:". */
    public QuorumLockProvider(LockService locks, String prefix) {
        this(locks, prefix, false, Duration.ofHours(24));
    }

    QuorumLockProvider(LockService locks, String prefix, boolean renews, Duration longestTtl) {
        if (locks == null || prefix == null) {
            throw new IllegalArgumentException((locks == null ? "locks" : "prefix") + " must not be null");
        }
        this.locks = locks;
        this.prefix = prefix;
        this.renews = renews;
        this.longestTtl = longestTtl;
    }

    /**
     * Returns a provider that renews a lock for as long as its task runs. {@code lockAtMostFor} then only says how long a dead process
     * keeps the lock, and a task that hangs keeps it forever.
     */
    public QuorumLockProvider renewing() {
        return new QuorumLockProvider(locks, prefix, true, longestTtl);
    }

    @Override
    public Optional<SimpleLock> lock(LockConfiguration task) {
        return acquire(task).map(handle -> {
            TaskLock lock = new TaskLock(locks, handle, longestTtl, held::remove);
            held.add(lock);
            lock.begin(task);
            return new Held(task, lock);
        });
    }

    /**
     * Lets the lock of each task that still runs outlast an exit, until its {@code lockAtMostFor} ends. Such a task can still unlock.
     * Without this call, an exit leaves the lock only for the rest of {@code lockAtLeastFor}.
     */
    @Override
    public void close() {
        held.forEach(TaskLock::keepUntilExpiry);
    }

    private Optional<LockHandle> acquire(LockConfiguration task) {
        LockOptions options = new LockOptions().ttl(TaskLock.atMost(longestTtl, task.getLockAtMostFor())).renew(renews);
        try {
            return Retries.briefly(() -> locks.tryAcquire(prefix + task.getName(), options));
        } catch (IllegalArgumentException error) {
            throw new IllegalArgumentException("check the name and lockAtMostFor of this task: " + error.getMessage(), error);
        }
    }

    private static final class Held extends AbstractSimpleLock {
        private final TaskLock lock;

        Held(LockConfiguration task, TaskLock lock) {
            super(task);
            this.lock = lock;
        }

        @Override
        protected void doUnlock() {
            lock.end();
        }

        @Override
        protected Optional<SimpleLock> doExtend(LockConfiguration task) {
            return lock.extend(task) ? Optional.of(new Held(task, lock)) : Optional.empty();
        }
    }
}
