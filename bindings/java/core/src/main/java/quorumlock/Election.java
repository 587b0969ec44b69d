package quorumlock;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A candidate in a leader election. At most one leads at a time. After a loss, it is a candidate again.
 *
 * <p>If the listener throws or the servers refuse this process, it logs the error, gives up its term, and rejoins after a growing
 * pause. But if your program waits for such an error, the election ends with it. It does so while a thread is in
 * {@link #awaitLeadership}, or if the listener overrides {@link Listener#failed}.
 */
public final class Election implements AutoCloseable {
    /** What a leader does. */
    @FunctionalInterface
    public interface Listener {
        /**
         * This process leads now. The method has a thread of its own, which is interrupted when the term ends. It may block or
         * loop until then. Returning does not end the term, but throwing does.
         */
        void elected(Election election, long term) throws Exception;

        /**
         * The term was lost, or given up because its work threw. This process is a candidate again when both methods have returned.
         * Resigning is not a loss.
         */
        default void lost() {}

        /** This process no longer takes part. If you override this, the first error ends the election, so exit or elect anew. */
        default void failed(Throwable error) {
            Connection.LOG.log(Level.ERROR, "this process has left an election", error);
        }
    }

    private static final Duration PATIENCE = Duration.ofSeconds(10);

    private final Connection connection;
    private final Tickets tickets;
    private final Pointer pointer;
    private final Listener listener;
    private final Thread follower = Tickets.daemon("quorumlock-election", this::follow);
    /** Completes when the leader's work must stop for good, with the error if there is one. */
    private final CompletableFuture<Throwable> ended = new CompletableFuture<>();
    private final CompletableFuture<Void> resigned = new CompletableFuture<>();
    /** Completes at the start of the next term, and when the election ends. */
    private volatile CompletableFuture<Void> change = new CompletableFuture<>();
    /** Completes at the next event, and when the election ends. */
    private volatile CompletableFuture<Boolean> next = new CompletableFuture<>();
    private final AtomicInteger awaiting = new AtomicInteger();
    private volatile Thread leader;
    private volatile CompletableFuture<Void> work = CompletableFuture.completedFuture(null);

    Election(Connection connection, long election, Listener listener) {
        this.connection = connection;
        this.tickets = connection.tickets;
        this.pointer = new Pointer(election);
        this.listener = listener;
        try {
            Tickets.readAndFree(Pointer.allocated(Native.qlAwaitElection(election)),
                    first -> Native.qlResult(first) == Native.QL_INVALID_ARGUMENT ? Results.check(first) : null);
        } catch (RuntimeException | Error refused) {
            Native.qlElectionFree(election);
            throw refused;
        }
        connection.elections.add(this);
        follower.start();
    }

    /** Whether this process leads. It reads the clock, so ask before each step that only the leader may take. */
    public boolean isLeader() {
        return !ended.isDone() && pointer.use(Native::qlLeads, 0) == 1;
    }

    /** The fencing token of the current term. 0: this process does not lead. */
    public long term() {
        return ended.isDone() ? 0 : pointer.use(Native::qlTerm, 0L);
    }

    /**
     * Waits until this process leads. Returns false after {@code wait}, or when the election or its service is closed. If the
     * election fails meanwhile or has ended with an error, it throws that error.
     */
    public boolean awaitLeadership(Duration wait) throws InterruptedException {
        long nanos = TimeUnit.NANOSECONDS.convert(Arguments.given("wait", wait));
        awaiting.incrementAndGet();
        try {
            return awaitTerm(nanos);
        } finally {
            awaiting.decrementAndGet();
        }
    }

    private boolean awaitTerm(long nanos) throws InterruptedException {
        long start = System.nanoTime();
        for (CompletableFuture<Void> changed = change; !isLeader(); changed = change) {
            if (ended.isDone()) {
                Throwable error = ended.join();
                if (error == null) {
                    return false;
                }
                throw error instanceof RuntimeException plain ? plain : new CompletionException(error);
            }
            try {
                changed.get(Math.max(0, nanos) - (System.nanoTime() - start), TimeUnit.NANOSECONDS);
            } catch (TimeoutException | ExecutionException over) {
                return isLeader();
            }
        }
        return true;
    }

    /**
     * Makes {@link #isLeader()} false and interrupts the leader's work. When that has returned, the process resigns, and another can
     * lead at once. This method waits for that, but for 10 s at most, and not if the listener calls it.
     */
    @Override
    public void close() {
        end(null);
        Thread caller = Thread.currentThread();
        // The wait has a limit because the listener may be in System.exit(), which waits for the hook that calls this.
        if (caller != leader && caller != follower && !Tickets.awaitUpTo(PATIENCE, resigned)) {
            Connection.LOG.log(Level.WARNING, "a closed election has not resigned yet: its listener still runs, or the servers are slow");
        }
    }

    /** After the service was closed: completes when this process has resigned, or at once if that would wait for running work. */
    CompletableFuture<Void> resignedIfIdle() {
        return work.isDone() && Thread.currentThread() != follower ? resigned : CompletableFuture.completedFuture(null);
    }

    private void follow() {
        while (!ended.isDone()) {
            try {
                followTerms();
                end(null);
            } catch (RuntimeException | Error error) {
                fail(error instanceof CompletionException wrapper ? wrapper.getCause() : error);
            }
            stopWork();
        }
        tickets.await(pointer.use(Native::qlResign, 0L), Native::qlResult);
        pointer.end(Native::qlElectionFree);
        connection.elections.remove(this);
        resigned.complete(null);
        if (ended.join() != null) {
            listener.failed(ended.join());
        }
    }

    private void followTerms() {
        while (awaitEvent()) {
            long[] term = new long[1];
            int event = pointer.use(election -> Native.qlNextElectionEvent(election, term), 0);
            if (event == Native.QL_ELECTED) {
                work = CompletableFuture.runAsync(() -> lead(term[0]), task -> {
                    leader = Tickets.daemon("quorumlock-leader", task);
                    leader.start();
                });
                signal();
            } else if (event == Native.QL_TERM_LOST) {
                leader.interrupt();
                listener.lost();
                work.join();
            }
        }
    }

    private void stopWork() {
        if (leader != null) {
            leader.interrupt();
            work.exceptionally(unlogged -> null).join();
        }
    }

    private boolean awaitEvent() {
        next = tickets.async(() -> pointer.use(Native::qlAwaitElection, 0L), ticket -> {
            int code = Native.qlResult(ticket);
            if (code != Native.QL_CLOSED) {
                Results.check(ticket);
            }
            return code == Native.QL_OK;
        });
        if (ended.isDone()) {
            next.complete(false);
        }
        return next.join() && !ended.isDone();
    }

    private void lead(long term) {
        try {
            listener.elected(this, term);
        } catch (Exception | Error error) {
            // After the term, the interrupt or a missing lock makes the work fail in many ways.
            if (isLeader()) {
                fail(error);
            } else if (!(error instanceof InterruptedException)) {
                Connection.LOG.log(Level.WARNING, "a leader's work failed after its term", error);
            }
        }
    }

    private void fail(Throwable error) {
        if (awaiting.get() > 0 || handlesFailure() || pointer.use(Native::qlStandAgain, 0) == 0) {
            end(error);
        } else {
            Connection.LOG.log(Level.ERROR, "a candidate has failed, and stands again after a pause", error);
        }
    }

    private boolean handlesFailure() {
        try {
            return listener.getClass().getMethod("failed", Throwable.class).getDeclaringClass() != Listener.class;
        } catch (NoSuchMethodException hidden) {
            return false;
        }
    }

    private void end(Throwable error) {
        ended.complete(error);
        next.complete(false);
        signal();
    }

    private synchronized void signal() {
        CompletableFuture<Void> last = change;
        change = new CompletableFuture<>();
        last.complete(null);
    }
}
