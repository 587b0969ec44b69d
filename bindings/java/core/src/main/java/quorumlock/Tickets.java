package quorumlock;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;

/**
 * Waits for the tickets of one service, and frees them. Callers park in Java, so a virtual thread does not pin its carrier.
 * One thread waits in the library and wakes them. It runs no user code, so a callback cannot stall it.
 */
final class Tickets {
    private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

    private final Map<Long, CompletableFuture<Void>> waiting = new ConcurrentHashMap<>();
    private final AtomicLong tags = new AtomicLong();
    /** It has no limit, because the report of a loss must not wait for a callback that blocks. */
    private final ThreadPoolExecutor threads = new ThreadPoolExecutor(0, Integer.MAX_VALUE, 10, TimeUnit.SECONDS,
            new SynchronousQueue<>(), task -> daemon("quorumlock-callback", task), (late, pool) -> late.run());
    private final ScheduledThreadPoolExecutor timer = new ScheduledThreadPoolExecutor(0, task -> daemon("quorumlock-timer", task));
    /** Completes when the service is closed and its work has ended. It may then be freed, and every new ticket is done at once. */
    final CompletableFuture<Void> finished;

    Tickets(long service) {
        timer.setKeepAliveTime(1, TimeUnit.SECONDS);
        finished = start("quorumlock-tickets", () -> {
            long[] tag = new long[1];
            while (Native.qlNextWait(service, -1, tag) == Native.QL_OK) {
                CompletableFuture<Void> done = waiting.remove(tag[0]);
                if (done != null) {
                    done.complete(null);
                }
            }
            threads.shutdown();
            timer.shutdown();
        });
    }

    static Thread daemon(String name, Runnable task) {
        Thread thread = new Thread(null, task, name, 0, false);
        thread.setDaemon(true);
        return thread;
    }

    /** Runs a long task on a thread of its own. */
    static CompletableFuture<Void> start(String name, Runnable task) {
        return CompletableFuture.runAsync(task, run -> daemon(name, run).start());
    }

    /** Returns whether the future is done. An interrupt does not end the wait, and stays set. */
    static boolean awaitUpTo(Duration limit, CompletableFuture<?> future) {
        long end = System.nanoTime() + limit.toNanos();
        boolean interrupted = false;
        while (!future.isDone() && end - System.nanoTime() > 0) {
            try {
                future.get(end - System.nanoTime(), TimeUnit.NANOSECONDS);
            } catch (InterruptedException | ExecutionException | TimeoutException early) {
                interrupted |= early instanceof InterruptedException;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
        return future.isDone();
    }

    void execute(Runnable task) {
        threads.execute(task);
    }

    /** The task must not block. Returns false if the service has finished. */
    boolean later(Duration delay, Runnable task) {
        try {
            timer.schedule(task, delay.toNanos(), TimeUnit.NANOSECONDS);
            return true;
        } catch (RejectedExecutionException finished) {
            return false;
        }
    }

    /** An interrupt does not end the wait, and stays set. */
    <T> T await(long ticket, LongFunction<T> read) {
        submit(ticket, tags.incrementAndGet()).join();
        return readAndFree(ticket, read);
    }

    /** An interrupt ends the wait for stalled servers, and stays set. The ticket still gets its verdict. */
    <T> T awaitBlockEnd(long ticket, LongFunction<T> read) {
        CompletableFuture<Void> done = submit(ticket, tags.incrementAndGet());
        try {
            done.get();
        } catch (InterruptedException interrupt) {
            Native.qlCancel(ticket);
            done.join();
            Thread.currentThread().interrupt();
        } catch (ExecutionException impossible) {
            throw new AssertionError(impossible);
        }
        return readAndFree(ticket, read);
    }

    /** After an interrupt, freeing the ticket cancels an acquire, or releases the lock that came too late. */
    <T> T awaitInterruptibly(LongSupplier start, LongFunction<T> read) throws InterruptedException {
        return readAndFree(awaitTicket(start), read);
    }

    /** Returns a ticket that is done. The caller frees it. */
    long awaitTicket(LongSupplier start) throws InterruptedException {
        if (Thread.interrupted()) {
            throw new InterruptedException();
        }
        long tag = tags.incrementAndGet();
        long ticket = start.getAsLong();
        try {
            submit(ticket, tag).get();
            return ticket;
        } catch (InterruptedException interrupt) {
            waiting.remove(tag);
            Native.qlTicketFree(ticket);
            throw interrupt;
        } catch (ExecutionException impossible) {
            throw new AssertionError(impossible);
        }
    }

    <T> CompletableFuture<T> async(LongSupplier start, LongFunction<T> read) {
        return async(start, read, unwanted -> {});
    }

    /** If the user completes the future first, as cancel() and orTimeout() do, `discard` gets a result that comes too late. */
    <T> CompletableFuture<T> async(LongSupplier start, LongFunction<T> read, Consumer<T> discard) {
        long tag = tags.incrementAndGet();
        long ticket;
        try {
            ticket = start.getAsLong();
        } catch (IllegalArgumentException | LockException refused) {
            return CompletableFuture.failedFuture(refused);
        }
        CompletableFuture<T> result = new CompletableFuture<>();
        CompletableFuture<Void> done = submit(ticket, tag);
        result.whenComplete((value, error) -> done.complete(null));
        done.thenRunAsync(() -> {
            try {
                waiting.remove(tag);
                T value = readAndFree(ticket, it -> result.isDone() ? null : read.apply(it));
                if (!result.complete(value) && value != null) {
                    discard.accept(value);
                }
            } catch (RuntimeException | Error error) {
                result.completeExceptionally(error);
            }
        }, done == DONE ? Runnable::run : threads);
        return result;
    }

    static <T> T readAndFree(long ticket, LongFunction<T> read) {
        try {
            return read.apply(ticket);
        } finally {
            Native.qlTicketFree(ticket);
        }
    }

    private CompletableFuture<Void> submit(long ticket, long tag) {
        CompletableFuture<Void> done = new CompletableFuture<>();
        waiting.put(tag, done);
        if (Native.qlSubmit(Pointer.allocated(ticket), tag) == 0) {
            return done;
        }
        waiting.remove(tag);
        return DONE;
    }
}
