package quorumlock;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * Passes the lock of an asynchronous acquire to its future, unless all who waited for it have given up.
 *
 * <p>Such a lock is released at once. The program may still have the future, so that stays open. If somebody asks it again, the
 * acquire starts anew, with the rest of its wait.
 */
final class Offer<T> {
    /** allOf() and anyOf() don't call the future, so they are found by looking. */
    private static final Duration LOOK_EVERY = Duration.ofMillis(100);
    /** A caller that passes its future to allOf() has done so by then. */
    private static final Duration SET_UP = Duration.ofMillis(500);

    final Receipt receipt = new Receipt();
    final Grant<T> future = new Grant<>(this, true);

    private final Tickets tickets;
    private final Duration wait;
    private final BiFunction<Duration, Receipt, CompletableFuture<T>> acquire;
    private final Function<T, LockHandle> lockIn;
    private final long started = System.nanoTime();
    private final AtomicBoolean resting = new AtomicBoolean();
    private volatile CompletableFuture<T> attempt;
    private volatile boolean somebodyLeft;
    private volatile boolean resumed;
    private volatile boolean delivered;

    /** `lockIn` returns null for a result without a lock. */
    Offer(Tickets tickets, Duration wait, BiFunction<Duration, Receipt, CompletableFuture<T>> acquire, Function<T, LockHandle> lockIn) {
        this.tickets = tickets;
        this.wait = wait;
        this.acquire = acquire;
        this.lockIn = lockIn;
        start(wait);
    }

    /** Somebody asks for the result. */
    void resume() {
        if (resting.compareAndSet(true, false) && !future.ended()) {
            somebodyLeft = false;
            resumed = true;
            Duration rest = wait.minus(age());
            start(rest.isNegative() ? Duration.ZERO : rest);
        }
    }

    /** Code of the program runs because there is a result. */
    void take() {
        if (delivered) {
            receipt.taken = true;
        }
    }

    void leave() {
        somebodyLeft = true;
        receipt.watched = true;
    }

    /** Ends the wait if the program has completed the future itself. */
    void cancelIfEnded() {
        if (future.ended()) {
            attempt.cancel(false);
        }
    }

    private Duration age() {
        return Duration.ofNanos(System.nanoTime() - started);
    }

    private void start(Duration rest) {
        CompletableFuture<T> next = acquire.apply(rest, receipt);
        attempt = next;
        cancelIfEnded();
        next.whenComplete(this::arrive);
    }

    private void arrive(T result, Throwable error) {
        LockHandle lock = error == null ? lockIn.apply(result) : null;
        if (lock == null) {
            future.end(result, error);
        } else if ((somebodyLeft || !resumed && future.hasEndedStage()) && !future.awaited()) {
            lock.free();
            resting.set(true);
            look(new WeakReference<>(this));
        } else {
            if (future.hasStrangers()) {
                receipt.taken = true;
            } else if (age().compareTo(SET_UP) > 0) {
                receipt.watched = true;
            }
            delivered = true;
            if (!future.end(result, null)) {
                lock.free();
            }
        }
    }

    private static void look(Reference<Offer<?>> reference) {
        Offer<?> offer = reference.get();
        if (offer != null && offer.resting.get() && !offer.future.ended()
                && (offer.future.awaited() || !offer.tickets.later(LOOK_EVERY, () -> look(reference)))) {
            offer.tickets.execute(offer::resume);
        }
    }
}
