package quorumlock;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;

/**
 * A re-entrant lock that excludes all threads in all processes. It is renewed until its thread unlocks it. All mutexes of a service
 * with the same name are the same lock, so you need not keep the object.
 *
 * <p>Unlike a local lock, it can be lost. A loss ends all of the thread's holds: the last {@link #unlock()} that is still due
 * throws a {@link LockException} with the code LOST. So does each attempt to lock it again before that. Once
 * {@link #isHeldByCurrentThread()} or {@link #getHoldCount()} has shown the loss, the thread need not unlock, and can lock it anew.
 * Nor need it unlock a lock without renewal that has expired.
 */
public class Mutex implements Lock {
    private static final Duration FOREVER = ChronoUnit.FOREVER.getDuration();
    /** The servers order the holders, but Java's memory model cannot see that. Each lock and unlock updates this. */
    private static final AtomicInteger ORDER = new AtomicInteger();

    private final Connection connection;
    private final String name;
    private final byte[] bytes;
    private final LockOptions options;
    private final int shared;

    Mutex(Connection connection, String name, LockOptions options) {
        this.connection = connection;
        this.name = name;
        this.bytes = Arguments.text("name", name);
        this.options = options;
        this.shared = (int) options.numbers[Native.ACQUIRE_SHARED];
    }

    /** For an adapter that adds an interface of a framework. */
    protected Mutex(Mutex same) {
        this(same.connection, same.name, same.options);
    }

    /**
     * Waits until this thread has the lock, also while the servers are down.
     *
     * @throws LockException LOST if this thread had the lock and has lost it, WOULD_DEADLOCK if a reader wants to write, or an
     *     error of the set-up
     */
    @Override
    public void lock() {
        lockWith(options);
    }

    /**
     * Like {@link #lock()}, but the lock is not renewed: it expires after {@code ttl}. If this thread has it already, it lasts at
     * least that long from now.
     */
    public void lockFor(Duration ttl) {
        lockWith(options.lease(ttl));
        extendIfNested(ttl);
    }

    /** Like {@link #lock()}, but an interrupt ends the wait. */
    @Override
    public void lockInterruptibly() throws InterruptedException {
        boolean locked = false;
        while (!locked) {
            locked = connection.tickets.awaitInterruptibly(() -> enter(FOREVER, options), ticket -> entered(ticket, true));
        }
    }

    /**
     * Returns false if the lock is taken. In an outage, it retries for the outageGrace.
     *
     * @throws LockException NO_QUORUM if too few servers reply, or LOST if this thread had the lock and has lost it
     */
    @Override
    public boolean tryLock() {
        return connection.tickets.await(enter(Duration.ZERO, options), ticket -> entered(ticket, false));
    }

    /**
     * Like {@link #tryLock()}, but waits while the lock is taken. Any time but zero is a deadline that also holds in an outage. With a
     * negative time, the servers are asked once.
     *
     * <p>It waits for the whole time, and may take 10 ms longer. False can also mean that the servers have not replied yet, so use
     * {@link #tryLock()} instead of a time near one round trip. A reader that asks for the write lock gets false at once, because it
     * would wait for itself.
     */
    @Override
    public boolean tryLock(long time, TimeUnit unit) throws InterruptedException {
        Duration wait = Duration.ofNanos(Arguments.given("unit", unit).toNanos(time));
        return connection.tickets.awaitInterruptibly(() -> enter(wait, options), ticket -> entered(ticket, false));
    }

    /** Like {@link #lockFor}, but returns false if the lock is still taken after {@code wait}. */
    public boolean tryLockFor(Duration wait, Duration ttl) throws InterruptedException {
        Duration limit = Arguments.given("wait", wait);
        boolean locked = connection.tickets.awaitInterruptibly(() -> enter(limit, options.lease(ttl)), ticket -> entered(ticket, false));
        if (locked) {
            extendIfNested(ttl);
        }
        return locked;
    }

    /**
     * Ends one hold. The last one releases the lock, as {@link LockHandle#close} does.
     *
     * @throws IllegalMonitorStateException if this thread has not locked it
     * @throws LockException LOST if another client may have held the lock meanwhile
     */
    @Override
    public void unlock() {
        ORDER.incrementAndGet();
        connection.tickets.awaitBlockEnd(connection.table.start(table -> Native.qlTableLeave(table, bytes, owner(), shared)), ticket -> {
            if (Native.qlResult(ticket) == Native.QL_NOT_HELD) {
                throw notLocked();
            }
            return Results.check(ticket);
        });
    }

    /** Conditions are not supported. */
    @Override
    public Condition newCondition() {
        throw new UnsupportedOperationException("a distributed lock has no conditions");
    }

    /** Whether this thread may act as the holder. It reads the clock, and does not ask the servers. */
    public boolean isHeldByCurrentThread() {
        return getHoldCount() > 0;
    }

    /** The number of this thread's holds. It is 0 after a loss. */
    public int getHoldCount() {
        long lock = ownLock();
        boolean held = lock != 0 && Native.qlHeld(lock) == 1;
        Native.qlLockFree(lock);
        if (lock != 0 && !held) {
            // A thread that is told that it has no hold may never unlock.
            Native.qlTicketFree(connection.table.use(table -> Native.qlTableRelease(table, bytes, owner()), 0L));
        }
        return held ? connection.table.use(table -> (int) Native.qlTableCount(table, bytes, owner(), shared), 0) : 0;
    }

    /** The fencing token of this thread's lock. See {@link LockHandle#fence()}. The thread must have locked it. */
    public long fence() {
        long lock = lockedLock();
        long fence = Native.qlFence(lock);
        Native.qlLockFree(lock);
        return fence;
    }

    /** Completes when this thread's lock is lost. See {@link LockHandle#lost()}. The thread must have locked it. */
    public CompletableFuture<Void> lost() {
        long lock = lockedLock();
        Object hold = List.of(name, owner(), Native.qlTokenAt(lock, 0));
        LossWatch fresh = new LossWatch(connection.tickets);
        LossWatch known = connection.watches.putIfAbsent(hold, fresh);
        if (known != null) {
            Native.qlLockFree(lock);
            return known.future();
        }
        return fresh.follow(Native.qlLost(lock), () -> {
            connection.watches.remove(hold);
            Native.qlLockFree(lock);
        }).future();
    }

    @Override
    public String toString() {
        return "Mutex[" + name + (shared == 1 ? ", for readers]" : "]");
    }

    private void lockWith(LockOptions how) {
        boolean locked = false;
        while (!locked) {
            locked = connection.tickets.await(enter(FOREVER, how), ticket -> entered(ticket, true));
        }
    }

    private void extendIfNested(Duration ttl) {
        if (connection.table.use(table -> Native.qlTableCount(table, bytes, owner(), 0) + Native.qlTableCount(table, bytes, owner(), 1),
                0L) < 2) {
            return;
        }
        long lock = lockedLock();
        try {
            connection.tickets.await(Native.qlExtend(lock, Arguments.time("ttl", ttl)), Results::check);
        } catch (RuntimeException failure) {
            unlock();
            throw failure;
        } finally {
            Native.qlLockFree(lock);
        }
    }

    private long enter(Duration wait, LockOptions how) {
        long[] numbers = how.waiting(wait);
        if (wait.isNegative()) {
            numbers[Native.ACQUIRE_WAIT] = Native.QL_DEADLINE_PASSED;
        }
        return connection.table.start(table -> Native.qlTableEnter(table, bytes, owner(), numbers, how.texts));
    }

    private boolean entered(long ticket, boolean insists) {
        long lock = Native.qlTakeLock(ticket);
        if (lock != 0) {
            Native.qlLockFree(lock);
            ORDER.incrementAndGet();
            return true;
        }
        int code = Native.qlResult(ticket);
        boolean busy = code == Native.QL_CONTENDED || code == Native.QL_TIMED_OUT || code == Native.QL_EXPIRED;
        if (!busy && (insists || code != Native.QL_WOULD_DEADLOCK)) {
            Results.check(ticket);
        }
        return false;
    }

    /** The caller frees it. 0: there is none. */
    private long ownLock() {
        return connection.table.use(table -> Native.qlTableLock(table, bytes, owner()), 0L);
    }

    private long lockedLock() {
        long lock = ownLock();
        if (lock == 0) {
            throw notLocked();
        }
        return lock;
    }

    private IllegalMonitorStateException notLocked() {
        return new IllegalMonitorStateException("this thread has not locked " + name);
    }

    private static long owner() {
        return Thread.currentThread().getId();
    }
}
