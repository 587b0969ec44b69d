package quorumlock;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.LongUnaryOperator;
import java.util.function.ToLongBiFunction;

/**
 * The connections to the servers. Open one for your application, and share it between all threads.
 *
 * <pre>{@code
 * try (LockService locks = LockService.open("redis://a,redis://b,redis://c");
 *         LockHandle lock = locks.acquire("orders:42", Duration.ofSeconds(5))) {
 *     ship(order, lock.fence());
 * }
 * }</pre>
 *
 * <p>A failed operation throws a {@link LockException}, and bad input an {@link IllegalArgumentException}. An asynchronous form
 * reports both through its future. Its callbacks may block. It spends up to 2 ms on the calling thread to read a fast reply.
 */
public final class LockService implements AutoCloseable {
    private final Connection connection;
    private final Pointer service;
    private final Tickets tickets;

    private LockService(Connection connection) {
        this.connection = connection;
        this.service = connection.service;
        this.tickets = connection.tickets;
    }

    /** Opens a service over the servers in the environment variable QUORUMLOCK_NODES. */
    public static LockService open() {
        return open("");
    }

    /**
     * Opens a service over these servers: URIs such as {@code redis://:password@host:6379/0}, separated by commas. It opens its own
     * connections, so it takes no Redis client. It does not wait for the servers.
     */
    public static LockService open(String uris) {
        return open(uris, new ServiceOptions());
    }

    /** The same with options. If {@code uris} is empty, the servers are those in QUORUMLOCK_NODES. */
    public static LockService open(String uris, ServiceOptions options) {
        return new LockService(new Connection(Arguments.text("uris", uris), Arguments.given("options", options)));
    }

    /** Acquires a lock, which is renewed until you close it. Throws CONTENDED if another holder still has it after {@code wait}. */
    public LockHandle acquire(String name, Duration wait) throws InterruptedException {
        return acquire(name, wait, new LockOptions());
    }

    /** The same with options, which can also make it a reader's lock or a semaphore. */
    public LockHandle acquire(String name, Duration wait, LockOptions options) throws InterruptedException {
        return tickets.awaitInterruptibly(() -> start(name, wait, options), handle(options));
    }

    /** The asynchronous form of {@link #acquire(String, Duration)}. */
    public CompletableFuture<LockHandle> acquireAsync(String name, Duration wait) {
        return acquireAsync(name, wait, new LockOptions());
    }

    /**
     * The same with options. Cancelling this very future, or its {@code orTimeout()}, ends the wait and leaves no lock behind. Nor does
     * a lock stay that arrives after the stages on this future have timed out. But a timeout also skips a later stage that would close
     * the handle, so prefer {@link #withLockAsync}.
     */
    public CompletableFuture<LockHandle> acquireAsync(String name, Duration wait, LockOptions options) {
        return offer(wait, options, (rest, own) -> start(name, rest, own), this::handle, Function.identity());
    }

    /**
     * Acquires a lock, calls {@code work}, and releases the lock when the stage that it returned completes. The result is that of the
     * work. If the work succeeds although the lock was lost, the result is the error LOST.
     *
     * <p>Cancelling the result, or its {@code orTimeout()}, ends the wait. Work that has begun keeps its lock. So put a timeout on the
     * result, and not on the work's own stage, which it would complete while the work still runs.
     */
    public <T> CompletableFuture<T> withLockAsync(String name, Duration wait, Function<LockHandle, ? extends CompletionStage<T>> work) {
        return withLockAsync(name, wait, new LockOptions(), work);
    }

    /** The same with options. */
    public <T> CompletableFuture<T> withLockAsync(String name, Duration wait, LockOptions options,
            Function<LockHandle, ? extends CompletionStage<T>> work) {
        return Block.run(tickets.async(() -> {
            Arguments.given("work", work);
            return start(name, wait, options);
        }, handle(options), LockHandle::free), work);
    }

    /** Asks the servers once. The result is empty if the lock is taken. An outage is an exception. */
    public Optional<LockHandle> tryAcquire(String name) {
        return tryAcquire(name, new LockOptions());
    }

    /** The same with options. */
    public Optional<LockHandle> tryAcquire(String name, LockOptions options) {
        return tickets.await(start(name, Duration.ZERO, options), unlessTaken(options, new Receipt()));
    }

    /** The asynchronous form of {@link #tryAcquire(String)}. */
    public CompletableFuture<Optional<LockHandle>> tryAcquireAsync(String name) {
        return tryAcquireAsync(name, new LockOptions());
    }

    /** The same with options. */
    public CompletableFuture<Optional<LockHandle>> tryAcquireAsync(String name, LockOptions options) {
        return offer(Duration.ZERO, options, (rest, own) -> start(name, rest, own), this::unlessTaken, lock -> lock.orElse(null));
    }

    /** Acquires 1 to 100 locks, all or none, as one handle. Callers that name them in another order don't deadlock. */
    public LockHandle acquireAll(List<String> names, Duration wait, LockOptions options) throws InterruptedException {
        return tickets.awaitInterruptibly(() -> startAll(names, wait, options), handle(options));
    }

    /** The asynchronous form of {@link #acquireAll}. */
    public CompletableFuture<LockHandle> acquireAllAsync(List<String> names, Duration wait, LockOptions options) {
        List<String> all = names == null ? null : new ArrayList<>(names);
        return offer(wait, options, (rest, own) -> startAll(all, rest, own), this::handle, Function.identity());
    }

    /** Takes over the lock of {@link LockHandle#handOver()}. Only the TTL, the label and the options of renewal apply. */
    public LockHandle adopt(String handover, LockOptions options) {
        Arguments.given("options", options);
        return call(it -> Native.qlAdopt(it, Arguments.text("handover", handover), options.numbers, options.texts), handle(options));
    }

    /** Returns a {@link java.util.concurrent.locks.Lock}. This does not lock it, or ask the servers. */
    public Mutex mutex(String name) {
        return mutex(name, new LockOptions());
    }

    /** The same with options. */
    public Mutex mutex(String name, LockOptions options) {
        return new Mutex(connection, name, Arguments.given("options", options).copy());
    }

    /** Returns a {@link java.util.concurrent.locks.ReadWriteLock}. Its write lock is {@link #mutex(String)}. */
    public ReadWriteMutex readWriteMutex(String name) {
        return readWriteMutex(name, new LockOptions());
    }

    /** The same with options. */
    public ReadWriteMutex readWriteMutex(String name, LockOptions options) {
        LockOptions own = Arguments.given("options", options).copy();
        return new ReadWriteMutex(mutex(name, own.shared(true)), mutex(name, own.shared(false)));
    }

    /** Takes part in an election until you close the result. A leader that dies is replaced after 10 s. */
    public Election elect(String name, Election.Listener listener) {
        return elect(name, 0, listener);
    }

    /** The same, but a leader that dies is replaced after {@code ttl}. */
    public Election elect(String name, Duration ttl, Election.Listener listener) {
        return elect(name, Arguments.time("ttl", ttl), listener);
    }

    private Election elect(String name, long ttl, Election.Listener listener) {
        Arguments.given("listener", listener);
        return new Election(connection, service.start(it -> Native.qlElect(it, name(name), ttl)), listener);
    }

    /** Finds out who leads, without taking part. Given the {@code previous} result, it waits for a change. At first, pass null. */
    public Inspection observeLeader(String name, Inspection previous) throws InterruptedException {
        byte[] known = previous == null ? null : Arguments.text("previous", previous.holder().orElse(""));
        return tickets.awaitInterruptibly(() -> service.start(it -> Native.qlObserveLeader(it, name(name), known)), Results::inspection);
    }

    /**
     * Runs a job on this thread, once per period on all machines together. It is skipped if a successful run was invoked less than
     * five sixths of a period ago. While another machine runs it, this call waits, to take over if that run fails.
     *
     * <p>The run ends when the job returns. If the job starts a future, for example through an {@code @Async} method, {@code join()}
     * it in the job. Otherwise the run counts as a success at once, and the work continues without the lock.
     */
    public <E extends Exception> Run once(String name, Duration period, Job<E> job) throws E, InterruptedException {
        return once(name, period, new JobOptions(), job);
    }

    /** The same with options. */
    public <E extends Exception> Run once(String name, Duration period, JobOptions options, Job<E> job) throws E, InterruptedException {
        Arguments.given("options", options);
        Arguments.given("job", job);
        long turn = tickets.awaitTicket(() -> service.start(
                it -> Native.qlOnce(it, name(name), Arguments.time("period", period), options.numbers, options.texts)));
        try {
            if (Native.qlMustRun(turn) == 0) {
                return Results.run(turn, false);
            }
            LockHandle lock = new LockHandle(tickets, Native.qlJobLock(turn), false, new Receipt());
            try {
                job.run(lock);
            } catch (Exception | Error failure) {
                tickets.await(Native.qlEndJob(turn, 0), Native::qlResult);
                throw failure;
            } finally {
                lock.free();
            }
            return tickets.await(Native.qlEndJob(turn, 1), ticket -> Results.run(ticket, true));
        } finally {
            Native.qlTicketFree(turn);
        }
    }

    /** Reads the last runs of a job. */
    public JobHistory jobHistory(String name) {
        return call(it -> Native.qlJobHistory(it, name(name)), Results::history);
    }

    /** Asks the servers who holds a lock. */
    public Inspection inspect(String name) {
        return call(it -> Native.qlInspect(it, name(name)), Results::inspection);
    }

    /** Asks the servers how many slots of a semaphore are in use. */
    public Inspection inspect(String name, int slots) {
        return call(it -> Native.qlInspectSlots(it, name(name), slots), Results::inspection);
    }

    /** Extends a lock by its owner token, for example one that another process has detached. */
    public void extend(String name, String token, Duration ttl) {
        call(it -> Native.qlExtendToken(it, name(name), Arguments.text("token", token), Arguments.time("ttl", ttl)), Results::check);
    }

    /** Releases a lock by its owner token. */
    public void release(String name, String token) {
        call(it -> Native.qlReleaseToken(it, name(name), Arguments.text("token", token)), Results::check);
    }

    /** Takes a lock away from its holder, whose token {@link #inspect(String)} shows. The log says that {@code by} did it. */
    public void breakLock(String name, String token, String by) {
        call(it -> Native.qlBreakLock(it, name(name), Arguments.text("token", token), Arguments.text("by", by)), Results::check);
    }

    /** Returns the state of every server. */
    public List<Node> nodes() {
        return call(Native::qlNodes, Results::nodes);
    }

    /** Replaces the password of all servers. Locks stay held. See also {@link ServiceOptions#passwordProvider}. */
    public void setPassword(String password) {
        setPassword(password, "");
    }

    /** Replaces the password of the server that {@link #nodes()} calls {@code node}. */
    public void setPassword(String password, String node) {
        call(it -> Native.qlSetPassword(it, Arguments.text("password", password), Arguments.text("node", node)), Results::check);
    }

    /** Takes a snapshot of the metrics. It does not ask the servers. */
    public List<Metric> metrics() {
        return call(Native::qlReadMetrics, Results::metrics);
    }

    /**
     * For a framework that begins to stop. From now on, a {@link #once} that would only stand by for another caller's run throws
     * CLOSED. A job that nobody else runs is not affected. The Spring Boot starter calls it for you.
     */
    public void endStandbys() {
        service.use(it -> {
            Native.qlEndStandbys(it);
            return null;
        }, null);
    }

    /**
     * For a framework that is about to close what your work needs, such as a database. Waits for the locks that are held now, and then
     * once more for those that were taken meanwhile. It ignores elections, and refuses no call. The Spring Boot starter calls it for you.
     *
     * @throws LockException TIMED_OUT if some of these locks are still held after {@code timeout}, or CLOSED
     */
    public void awaitReleases(Duration timeout) {
        call(it -> Native.qlAwaitReleases(it, Arguments.time("timeout", timeout)), Results::check);
    }

    /**
     * Stops the service, and waits until your program has released all its locks. Call it last, after your work has finished: new and
     * waiting acquires fail with CLOSED, also those of running work. Leaders are interrupted, and keep their lock only until their
     * listener returns. Any other held lock stays held and renewed, so release your own locks first. An interrupt does not end the
     * wait, and stays set.
     *
     * @throws LockException TIMED_OUT, which names the locks that are still held after {@code timeout}, and takes none away. Also if
     *     too few servers confirm the releases.
     */
    public void shutdown(Duration timeout) {
        connection.shutdown(Arguments.time("timeout", timeout));
    }

    /**
     * Fails open and new operations with CLOSED. A lock that you still have stays held, renewed and usable until you release it or the
     * process exits. This method names such locks in a warning, and does not wait for them. The service's threads stop after the last one.
     */
    @Override
    public void close() {
        connection.close(Native::qlClose);
    }

    /**
     * Like {@link #close()}, but it warns only of the locks that are left after 5 s. This is for a framework
     * that destroys the service while its pools may still run your code. The Spring Boot starter calls it for you.
     */
    public void closeForHost() {
        connection.close(Native::qlCloseForHost);
    }

    /**
     * Like {@link #close()}, but it releases all locks at once, even if your code still uses them. Call it only when that work has
     * stopped for good, as at the end of a test.
     */
    public void closeNow() {
        connection.close(Native::qlCloseNow);
    }

    private <T> T call(LongUnaryOperator operation, LongFunction<T> read) {
        return tickets.await(service.start(operation), read);
    }

    private long start(String name, Duration wait, LockOptions options) {
        long[] numbers = Arguments.given("options", options).waiting(wait);
        return service.start(it -> Native.qlAcquireN(it, name(name), numbers, options.texts));
    }

    private long startAll(List<String> names, Duration wait, LockOptions options) {
        long[] numbers = Arguments.given("options", options).waiting(wait);
        byte[][] all = Arguments.given("names", names).stream().map(name -> Arguments.text("names", name)).toArray(byte[][]::new);
        return service.start(it -> Native.qlAcquireAll(it, all, numbers, options.texts));
    }

    private <T> CompletableFuture<T> offer(Duration wait, LockOptions options, ToLongBiFunction<Duration, LockOptions> start,
            BiFunction<LockOptions, Receipt, LongFunction<T>> read, Function<T, LockHandle> lockIn) {
        LockOptions own = options == null ? null : options.copy();
        return new Offer<>(tickets, wait, (rest, receipt) -> tickets.async(() -> start.applyAsLong(rest, own), read.apply(own, receipt),
                late -> Optional.ofNullable(lockIn.apply(late)).ifPresent(LockHandle::free)), lockIn).future;
    }

    private LongFunction<LockHandle> handle(LockOptions options) {
        return handle(options, new Receipt());
    }

    private LongFunction<LockHandle> handle(LockOptions options, Receipt receipt) {
        return ticket -> {
            long lock = Native.qlTakeLock(ticket);
            if (lock == 0) {
                Results.check(ticket);
            }
            return new LockHandle(tickets, lock, options.numbers[Native.ACQUIRE_RENEW] != Native.QL_RENEW_OFF, receipt);
        };
    }

    private LongFunction<Optional<LockHandle>> unlessTaken(LockOptions options, Receipt receipt) {
        LongFunction<LockHandle> handle = handle(options, receipt);
        return ticket -> Native.qlResult(ticket) == Native.QL_CONTENDED ? Optional.empty() : Optional.of(handle.apply(ticket));
    }

    private static byte[] name(String name) {
        return Arguments.text("name", name);
    }
}
