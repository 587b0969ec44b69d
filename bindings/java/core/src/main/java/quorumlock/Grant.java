package quorumlock;

import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * The future of an acquire, or a stage that depends on it. It shows its {@link Offer} who waits for the lock, and who gets it.
 *
 * <p>A timeout completes only its own stage, whose function is then skipped. So a complete future does not prove that any code ran.
 */
final class Grant<T> extends CompletableFuture<T> {
    private final Offer<?> offer;
    private final List<Grant<?>> stages = new CopyOnWriteArrayList<>();
    private final AtomicInteger timedGetters = new AtomicInteger();
    /** Whether the lock arrives here before any code of the program has seen it. If not, this is an ordinary future. */
    private volatile boolean carries;
    /** This stage will pass the lock to nobody. */
    private volatile boolean idle;
    /** The thread in orTimeout(), whose stage only cancels a timer. */
    private volatile Thread timing;

    Grant(Offer<?> offer, boolean carries) {
        this.offer = offer;
        this.carries = carries;
    }

    boolean end(T value, Throwable error) {
        return error == null ? super.complete(value) : super.completeExceptionally(error);
    }

    boolean ended() {
        return super.isDone();
    }

    /** The other future of applyToEither() ends a stage without calling it. */
    boolean hasEndedStage() {
        return stages.stream().anyMatch(Grant::ended);
    }

    /** Whether code would run, or a thread wake up, if the lock arrived now. */
    boolean awaited() {
        return timedGetters.get() > 0 || hasStrangers()
                || stages.stream().anyMatch(stage -> !stage.idle && !stage.ended() && (!stage.carries || stage.awaited()));
    }

    /** Whether something other than our stages waits: join(), allOf(), or the thenCompose() of another future. */
    boolean hasStrangers() {
        long known = timedGetters.get() + stages.stream().filter(stage -> stage.idle || !stage.ended()).count();
        return getNumberOfDependents() > known || stages.stream().anyMatch(stage -> stage.carries && stage.hasStrangers());
    }

    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        if (!carries) {
            return new CompletableFuture<>();
        }
        Grant<U> stage = new Grant<>(offer, false);
        stage.idle = timing == Thread.currentThread();
        offer.receipt.unseen.incrementAndGet();
        if (!ended()) {
            stages.add(stage);
        }
        if (!stage.idle) {
            offer.receipt.watched = true;
            ask();
        }
        return stage;
    }

    // Callers that give up

    @Override
    public boolean complete(T value) {
        leave();
        return left(super.complete(value));
    }

    @Override
    public boolean completeExceptionally(Throwable error) {
        Objects.requireNonNull(error);
        leave();
        return left(super.completeExceptionally(error));
    }

    @Override
    public boolean cancel(boolean mayInterrupt) {
        leave();
        return left(super.cancel(mayInterrupt));
    }

    @Override
    public CompletableFuture<T> orTimeout(long timeout, TimeUnit unit) {
        return timed(() -> super.orTimeout(timeout, unit));
    }

    @Override
    public CompletableFuture<T> completeOnTimeout(T value, long timeout, TimeUnit unit) {
        return timed(() -> super.completeOnTimeout(value, timeout, unit));
    }

    // Callers that ask

    @Override
    public boolean isDone() {
        ask();
        return ended() && taken(true);
    }

    @Override
    public T getNow(T otherwise) {
        return isDone() ? join() : otherwise;
    }

    /** Overrides the method of Java 19. */
    public T resultNow() {
        if (!isDone() || isCompletedExceptionally()) {
            throw new IllegalStateException("the acquire has no result");
        }
        return join();
    }

    @Override
    public T join() {
        ask();
        return taken(super.join());
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        ask();
        try {
            return taken(super.get());
        } catch (InterruptedException early) {
            offer.leave();
            throw early;
        }
    }

    @Override
    public T get(long timeout, TimeUnit unit) throws InterruptedException, ExecutionException, TimeoutException {
        timedGetters.incrementAndGet();
        try {
            ask();
            return taken(super.get(timeout, unit));
        } catch (InterruptedException | TimeoutException early) {
            offer.leave();
            throw early;
        } finally {
            timedGetters.decrementAndGet();
        }
    }

    /** Other futures call this before they depend on this one. */
    @Override
    public CompletableFuture<T> toCompletableFuture() {
        return exposed(this);
    }

    @Override
    public CompletionStage<T> minimalCompletionStage() {
        return exposed(super.minimalCompletionStage());
    }

    // Stages that only pass the lock on

    @Override
    public CompletableFuture<T> copy() {
        return carrier(super.copy());
    }

    @Override
    public CompletableFuture<T> exceptionally(Function<Throwable, ? extends T> code) {
        return carrier(super.exceptionally(code));
    }

    @Override
    public CompletableFuture<T> exceptionallyCompose(Function<Throwable, ? extends CompletionStage<T>> code) {
        return carrier(super.exceptionallyCompose(code));
    }

    // Stages that run code

    @Override
    public <U> CompletableFuture<U> thenApply(Function<? super T, ? extends U> code) {
        return seen(super.thenApply(function(code)));
    }

    @Override
    public <U> CompletableFuture<U> thenApplyAsync(Function<? super T, ? extends U> code) {
        return seen(super.thenApplyAsync(function(code)));
    }

    @Override
    public <U> CompletableFuture<U> thenApplyAsync(Function<? super T, ? extends U> code, Executor executor) {
        return seen(super.thenApplyAsync(function(code), executor));
    }

    @Override
    public <U> CompletableFuture<U> thenCompose(Function<? super T, ? extends CompletionStage<U>> code) {
        return seen(super.thenCompose(function(code)));
    }

    @Override
    public <U> CompletableFuture<U> thenComposeAsync(Function<? super T, ? extends CompletionStage<U>> code) {
        return seen(super.thenComposeAsync(function(code)));
    }

    @Override
    public <U> CompletableFuture<U> thenComposeAsync(Function<? super T, ? extends CompletionStage<U>> code, Executor executor) {
        return seen(super.thenComposeAsync(function(code), executor));
    }

    @Override
    public CompletableFuture<Void> thenAccept(Consumer<? super T> code) {
        return seen(super.thenAccept(consumer(code)));
    }

    @Override
    public CompletableFuture<Void> thenAcceptAsync(Consumer<? super T> code) {
        return seen(super.thenAcceptAsync(consumer(code)));
    }

    @Override
    public CompletableFuture<Void> thenAcceptAsync(Consumer<? super T> code, Executor executor) {
        return seen(super.thenAcceptAsync(consumer(code), executor));
    }

    @Override
    public CompletableFuture<Void> thenRun(Runnable code) {
        return seen(super.thenRun(runnable(code)));
    }

    @Override
    public CompletableFuture<Void> thenRunAsync(Runnable code) {
        return seen(super.thenRunAsync(runnable(code)));
    }

    @Override
    public CompletableFuture<Void> thenRunAsync(Runnable code, Executor executor) {
        return seen(super.thenRunAsync(runnable(code), executor));
    }

    @Override
    public <U> CompletableFuture<U> handle(BiFunction<? super T, Throwable, ? extends U> code) {
        return seen(super.handle(handler(code)));
    }

    @Override
    public <U> CompletableFuture<U> handleAsync(BiFunction<? super T, Throwable, ? extends U> code) {
        return seen(super.handleAsync(handler(code)));
    }

    @Override
    public <U> CompletableFuture<U> handleAsync(BiFunction<? super T, Throwable, ? extends U> code, Executor executor) {
        return seen(super.handleAsync(handler(code), executor));
    }

    @Override
    public CompletableFuture<T> whenComplete(BiConsumer<? super T, ? super Throwable> code) {
        return seen(super.whenComplete(timing == Thread.currentThread() ? code : observer(code)));
    }

    @Override
    public CompletableFuture<T> whenCompleteAsync(BiConsumer<? super T, ? super Throwable> code) {
        return seen(super.whenCompleteAsync(observer(code)));
    }

    @Override
    public CompletableFuture<T> whenCompleteAsync(BiConsumer<? super T, ? super Throwable> code, Executor executor) {
        return seen(super.whenCompleteAsync(observer(code), executor));
    }

    private <U> Function<T, U> function(Function<? super T, ? extends U> code) {
        Objects.requireNonNull(code);
        return value -> code.apply(taken(value));
    }

    private Consumer<T> consumer(Consumer<? super T> code) {
        Objects.requireNonNull(code);
        return value -> code.accept(taken(value));
    }

    private Runnable runnable(Runnable code) {
        Objects.requireNonNull(code);
        return () -> taken(code).run();
    }

    private <U> BiFunction<T, Throwable, U> handler(BiFunction<? super T, Throwable, ? extends U> code) {
        Objects.requireNonNull(code);
        return (value, error) -> code.apply(taken(value), error);
    }

    private BiConsumer<T, Throwable> observer(BiConsumer<? super T, ? super Throwable> code) {
        Objects.requireNonNull(code);
        return (value, error) -> code.accept(taken(value), error);
    }

    private void ask() {
        if (carries && !ended()) {
            offer.resume();
        }
    }

    private <V> V taken(V value) {
        if (carries) {
            offer.take();
        }
        return value;
    }

    private <S> S exposed(S stage) {
        if (carries) {
            offer.receipt.unseen.incrementAndGet();
        }
        ask();
        return stage;
    }

    private <U> CompletableFuture<U> seen(CompletableFuture<U> stage) {
        if (carries) {
            offer.receipt.unseen.decrementAndGet();
        }
        return stage;
    }

    private CompletableFuture<T> carrier(CompletableFuture<T> stage) {
        if (stage instanceof Grant<T> ours) {
            ours.carries = true;
        }
        return seen(stage);
    }

    private synchronized CompletableFuture<T> timed(Runnable arm) {
        timing = Thread.currentThread();
        try {
            arm.run();
            return this;
        } finally {
            timing = null;
        }
    }

    /** This comes before the completion, which runs the program's code. */
    private void leave() {
        if (!ended()) {
            idle = true;
            offer.leave();
        }
    }

    private boolean left(boolean result) {
        offer.cancelIfEnded();
        return result;
    }
}
