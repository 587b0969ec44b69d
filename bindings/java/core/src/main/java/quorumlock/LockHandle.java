package quorumlock;

import java.lang.System.Logger.Level;
import java.lang.ref.Cleaner;
import java.lang.ref.Reference;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.LongFunction;

/**
 * A lock that you hold. It belongs to no thread, so any thread may use and close it.
 *
 * <p>A distributed lock can be lost. Check {@link #isHeld()} before each step that needs it, and send {@link #fence()} with your
 * writes. The blocking methods wait for one reply of the servers, and an interrupt does not end them. Garbage collection never
 * ends a lock that your code has received.
 */
public final class LockHandle implements AutoCloseable {
    private static final Cleaner CLEANER = Cleaner.create();

    private final Tickets tickets;
    private final Pointer pointer;
    private final Cleaner.Cleanable cleanable;
    private final AtomicReference<LossWatch> watch = new AtomicReference<>();
    private volatile List<Part> parts;

    /** One of several names or permits. */
    private record Part(String name, String token, long fence, int slot) {}

    LockHandle(Tickets tickets, long lock, boolean renewed, Receipt receipt) {
        this.tickets = tickets;
        pointer = new Pointer(lock);
        parts = parts(lock);
        cleanable = CLEANER.register(this, forget(tickets, pointer, renewed, receipt, watch));
    }

    /** The work under a forgotten lock may still run, so the lock stays as it is. Only its memory must be freed in the end. */
    private static Runnable forget(Tickets tickets, Pointer pointer, boolean renewed, Receipt receipt, AtomicReference<LossWatch> watch) {
        return () -> pointer.end(lock -> {
            if (renewed && Native.qlHeld(lock) == 1) {
                String handle = "the handle of the lock " + Native.qlResourceAt(lock, 0);
                if (receipt.missed()) {
                    Connection.LOG.log(Level.WARNING, handle + " reached no code, so the lock expires; use withLockAsync()");
                    Native.qlLockAbandon(lock);
                    return;
                }
                Connection.LOG.log(Level.WARNING, handle + " was dropped without close(), so the lock stays held; use try-with-resources");
            }
            // With a second ticket, freeing could overtake the report of the loss, and cancel it.
            LossWatch own = watch.get() != null ? watch.get() : new LossWatch(tickets).follow(Native.qlLost(lock), () -> {});
            own.future().whenComplete((lost, givenUp) -> Native.qlLockFree(lock));
        });
    }

    private static List<Part> parts(long lock) {
        return Results.list(i -> {
            String name = Native.qlResourceAt(lock, i);
            return name == null ? null : new Part(name, Native.qlTokenAt(lock, i), Native.qlFenceAt(lock, i), Native.qlSlotAt(lock, i));
        }, Function.identity());
    }

    /** The name of the lock, or the first of several. A slot has a name of its own, such as "{crawler}:3". */
    public String name() {
        return parts.get(0).name();
    }

    /** The name of each lock, if you acquired several at once. */
    public List<String> names() {
        return parts.stream().map(Part::name).toList();
    }

    /** The fencing token: every new holder gets a larger number than the one before. 0: there is none. */
    public long fence() {
        return parts.get(0).fence();
    }

    /** The fencing token of each lock, in the order of {@link #names()}. */
    public List<Long> fences() {
        return parts.stream().map(Part::fence).toList();
    }

    /** The owner token, with which another process can extend or release the lock. */
    public String token() {
        return parts.get(0).token();
    }

    /** The owner token of each lock, in the order of {@link #names()}. */
    public List<String> tokens() {
        return parts.stream().map(Part::token).toList();
    }

    /** The slot of each permit of a semaphore, counted from 0. Empty for an ordinary lock. */
    public List<Integer> slots() {
        return parts.stream().map(Part::slot).filter(slot -> slot >= 0).toList();
    }

    /** Whether you may act as the holder. It reads the clock, and does not ask the servers. */
    public boolean isHeld() {
        return use(Native::qlHeld, 0) == 1;
    }

    /** For how long {@link #isHeld()} stays true unless the lock is extended. */
    public Duration remaining() {
        return Duration.ofMillis(use(Native::qlRemaining, 0L));
    }

    /** How many servers are known to hold the lock. */
    public int votes() {
        return use(Native::qlVotes, 0);
    }

    /**
     * Completes when the lock is lost, even if all servers hang. It is cancelled if you give the lock up before that. So
     * {@code lock.lost().thenRun(Thread.currentThread()::interrupt)} interrupts your work only after a loss.
     * Its stages run on the service's threads, so a busy common pool cannot delay them.
     */
    public CompletableFuture<Void> lost() {
        if (!use(lock -> true, false)) {
            return new LossWatch(tickets).follow(0, () -> {}).future();
        }
        if (watch.get() == null && watch.compareAndSet(null, new LossWatch(tickets))) {
            watch.get().follow(use(Native::qlLost, 0L), () -> {});
        }
        return watch.get().future();
    }

    /** Keeps the lock for {@code ttl} from now. It never shortens it. A renewed lock does not need this. */
    public void extend(Duration ttl) {
        tickets.await(startExtending(ttl), Results::check);
    }

    /** The asynchronous form of {@link #extend}. */
    public CompletableFuture<Void> extendAsync(Duration ttl) {
        return tickets.async(() -> startExtending(ttl), Results::check);
    }

    /**
     * Turns a writer's lock into a reader's, and lets no other writer in between. Finish your writes first. Afterwards the tokens
     * are the reader's.
     */
    public void downgrade() {
        tickets.await(start(Native::qlDowngrade), this::downgraded);
    }

    /** The asynchronous form of {@link #downgrade}. */
    public CompletableFuture<Void> downgradeAsync() {
        return tickets.async(() -> start(Native::qlDowngrade), this::downgraded);
    }

    /** Releases the lock. Unlike {@link #close()}, it throws if too few servers reply, and NOT_HELD if the lock was gone before. */
    public void release() {
        tickets.await(start(Native::qlRelease), this::givenUp);
    }

    /** The asynchronous form of {@link #release}. */
    public CompletableFuture<Void> releaseAsync() {
        return tickets.async(() -> start(Native::qlRelease), this::givenUp);
    }

    /**
     * Gives the lock up now, and lets the servers keep it for {@code delay}, even if this process exits. The delay may be shorter or
     * longer than the TTL, up to 24 hours. With zero or less, this is {@link #release()}.
     */
    public void releaseAfter(Duration delay) {
        tickets.await(startReleasingAfter(delay), this::givenUp);
    }

    /** The asynchronous form of {@link #releaseAfter}. */
    public CompletableFuture<Void> releaseAfterAsync(Duration delay) {
        return tickets.async(() -> startReleasingAfter(delay), this::givenUp);
    }

    /**
     * Says that work runs under this lock until you give it up. You need not call this, because every lock outlasts
     * {@link LockService#close()}.
     *
     * @throws LockException CLOSED if the lock has ended and its service is closed, so the work must not start
     */
    public void beginWork() {
        Integer code = use(Native::qlBeginBlock, null);
        if (code == null) {
            throw notHeld();
        }
        if (code != Native.QL_OK) {
            throw new LockException(ErrorCode.CLOSED, name() + ": the service is closed");
        }
    }

    /** From now on, neither closing the service nor exiting releases this lock. It expires, unless you release it yourself. */
    public void keepUntilExpiry() {
        use(lock -> {
            Native.qlKeepUntilExpiry(lock);
            return null;
        }, null);
    }

    /**
     * If an exit or {@link LockService#closeNow()} releases this lock within {@code time} from now, the servers keep it for the rest of
     * that time. Where {@link #releaseAfter} would refuse that, it stays until it expires. Your own release is not affected.
     */
    public void keepAtExit(Duration time) {
        long given = Arguments.time("time", time);
        use(lock -> {
            Native.qlKeepAtExit(lock, given);
            return null;
        }, null);
    }

    /** Gives the lock up without releasing it. It expires with its TTL, unless its token releases it. */
    public void detach() {
        use(Native::qlTryDetach, 0);
        free();
    }

    /** Detaches the lock, and returns a text for {@link LockService#adopt} in another process. Treat it as a secret. */
    public String handOver() {
        String text = use(Native::qlTryHandOver, null);
        if (text == null) {
            throw notHeld();
        }
        free();
        return text;
    }

    /**
     * Releases the lock, and waits for the servers' replies. If the servers are disconnected, or stall while this thread is interrupted,
     * the release continues in the background. It does nothing if you have given the lock up before.
     *
     * @throws LockException LOST if another client may have held the lock meanwhile, or CLOSED if the service was closed
     */
    @Override
    public void close() {
        long ticket = use(Native::qlEndBlock, 0L);
        free();
        if (ticket != 0) {
            tickets.awaitBlockEnd(ticket, Results::check);
        }
    }

    /** The asynchronous form of {@link #close}. */
    public CompletableFuture<Void> closeAsync() {
        long ticket = use(Native::qlEndBlock, 0L);
        free();
        return ticket == 0 ? CompletableFuture.completedFuture(null) : tickets.async(() -> ticket, Results::check);
    }

    /** Leaves out the owner token, which is a secret. */
    @Override
    public String toString() {
        return "LockHandle[" + String.join(", ", names()) + ", fence " + fence() + (isHeld() ? ", held]" : ", not held]");
    }

    void free() {
        pointer.end(Native::qlLockFree);
        cleanable.clean();
    }

    private long startExtending(Duration ttl) {
        return start(lock -> Native.qlExtend(lock, Arguments.time("ttl", ttl)));
    }

    private long startReleasingAfter(Duration delay) {
        return start(lock -> Native.qlReleaseAfter(lock, Arguments.time("delay", delay)));
    }

    private Void downgraded(long ticket) {
        parts = use(LockHandle::parts, parts);
        return Results.check(ticket);
    }

    private Void givenUp(long ticket) {
        int code = Native.qlResult(ticket);
        if (code != Native.QL_INVALID_ARGUMENT && code != Native.QL_UNSUPPORTED) {
            free();
        }
        return Results.check(ticket);
    }

    private long start(LongFunction<Long> operation) {
        Long ticket = use(operation, null);
        if (ticket == null) {
            throw notHeld();
        }
        return ticket;
    }

    private LockException notHeld() {
        return new LockException(ErrorCode.NOT_HELD, name() + ": this handle has given the lock up");
    }

    private <T> T use(LongFunction<T> call, T afterwards) {
        try {
            return pointer.use(call, afterwards);
        } finally {
            Reference.reachabilityFence(this);
        }
    }
}
