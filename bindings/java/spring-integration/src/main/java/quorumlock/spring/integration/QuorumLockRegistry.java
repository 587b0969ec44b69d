package quorumlock.spring.integration;

import org.springframework.integration.support.locks.ExpirableLockRegistry;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.util.Assert;
import org.springframework.util.ClassUtils;
import quorumlock.LockOptions;
import quorumlock.LockService;
import quorumlock.Mutex;

/**
 * Spring Integration's locks, also for its {@code LockRegistryLeaderInitiator}. Each lock is a {@link Mutex}: it is re-entrant, and
 * renewed until it is unlocked. With Spring Integration 7, this is a {@code LockRegistry<DistributedLock>}, and a lock that you give a TTL
 * of its own expires after that time.
 */
@SuppressWarnings("rawtypes") // The interfaces have no type parameter in version 6.
public final class QuorumLockRegistry implements LockRegistry, ExpirableLockRegistry {
    private static final boolean HAS_DISTRIBUTED_LOCK = ClassUtils.isPresent(
            "org.springframework.integration.support.locks.DistributedLock", QuorumLockRegistry.class.getClassLoader());

    private final LockService locks;
    private final String prefix;
    private final LockOptions options;

    /** The name of a lock is the text of its key. You still close the service yourself. */
    public QuorumLockRegistry(LockService locks) {
        this(locks, "", new LockOptions());
    }

    /** Puts {@code prefix} before each name. The TTL of the options is how long a dead process keeps its locks. */
    public QuorumLockRegistry(LockService locks, String prefix, LockOptions options) {
        Assert.notNull(locks, "locks must not be null");
        Assert.notNull(prefix, "prefix must not be null");
        Assert.notNull(options, "options must not be null");
        this.locks = locks;
        this.prefix = prefix;
        this.options = options;
    }

    /** The key's {@code toString()} must be the same in all processes, as that of a string, a number or a UUID is. */
    @Override
    public Mutex obtain(Object lockKey) {
        Assert.notNull(lockKey, "lockKey must not be null");
        Mutex mutex = locks.mutex(prefix + lockKey, options);
        return HAS_DISTRIBUTED_LOCK ? DistributedMutex.of(mutex) : mutex;
    }

    /** Has no effect, because the registry does not keep the locks that it returns. */
    @Override
    public void expireUnusedOlderThan(long age) {}
}
