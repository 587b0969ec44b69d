package quorumlock.spring.integration;

import java.time.Duration;
import org.springframework.integration.support.locks.DistributedLock;
import quorumlock.Mutex;

/** A mutex as Spring Integration 7 wants it. Version 6 has no such interface, and cannot load this class. */
final class DistributedMutex extends Mutex implements DistributedLock {
    private DistributedMutex(Mutex mutex) {
        super(mutex);
    }

    /** With the constructor in its code, the JVM would load this class to verify the caller. */
    static Mutex of(Mutex mutex) {
        return new DistributedMutex(mutex);
    }

    @Override
    public void lock(Duration ttl) {
        lockFor(ttl);
    }

    @Override
    public boolean tryLock(Duration wait, Duration ttl) throws InterruptedException {
        return tryLockFor(wait, ttl);
    }
}
